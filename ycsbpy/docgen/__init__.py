"""Generators of the pages that are made from the code: commands, the Python interface and properties."""
