"""Parsers for trace files, one module per format. ``reader`` detects the format."""
