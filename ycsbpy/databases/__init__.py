"""The database implementations, one subpackage each. Nothing here is public.

The code that runs benchmarks does not import these subpackages. It looks up a database by name in
``ycsbpy.drivers.registry``.
"""
