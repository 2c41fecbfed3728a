"""Generates the reference documentation for the command line, the Python API and the configuration properties."""
