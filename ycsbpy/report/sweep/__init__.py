"""Analyses a parameter sweep: groups its runs by configuration, compares the groups, and picks the best."""
