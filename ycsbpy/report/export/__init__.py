"""Writes results in the formats of go-ycsb, Java YCSB, HdrHistogram, JUnit and Prometheus, and formats comparisons."""
