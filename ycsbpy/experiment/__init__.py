"""Implements ``ycsbpy sweep``, which runs a benchmark for each combination of the varied settings."""
