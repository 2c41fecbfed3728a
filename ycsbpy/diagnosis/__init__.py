"""Finds the bottleneck of a benchmark phase from client and server metrics."""
