"""Whole experiments: ``ycsbpy sweep`` runs a job for each combination of some values."""
