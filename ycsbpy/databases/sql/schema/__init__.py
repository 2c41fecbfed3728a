"""The schema of a scenario: its scripts, the objects that they create, and how those objects are dropped."""
