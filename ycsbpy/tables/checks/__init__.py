"""Checks for missing records before a run, after a load, and after a measured phase."""
