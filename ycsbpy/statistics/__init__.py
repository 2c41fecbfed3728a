"""Statistical methods for finding a database's maximum throughput, and for comparing benchmark results.

They use no clock, network or other part of ycsbpy.
"""
