"""Code shared by the SQL databases. ``driver`` and ``catalog`` do the work, and each database adds a ``dialect``."""
