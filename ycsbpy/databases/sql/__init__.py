"""What the SQL databases share. ``driver`` and ``catalog`` do the work, and each database adds a ``dialect``."""
