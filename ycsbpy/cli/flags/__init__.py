"""Flags that several commands share, with their value types, environment variables, help and typo hints."""
