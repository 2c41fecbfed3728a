"""Finds outages in a time line, and measures the downtime and the periods before, during and after a disruption."""
