"""Combines the runs of a sweep into variants, compares them, and picks the best."""
