"""Converts a scenario's SQL statements and parameters to the form that the native engine sends."""
