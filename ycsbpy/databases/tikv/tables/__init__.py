"""Splits a table's key range before a load, and deletes it and reclaims its space afterwards."""
