"""The formats of the metadata stored about a table: its manifest, load parts and owned objects."""
