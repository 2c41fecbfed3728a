"""High-level actions on a table: read its properties and record range, resume its load, analyze it, drop it."""
