"""Code shared by the SQL databases. ``driver`` runs the YCSB operations, ``catalog`` manages tables, and ``dialect``
defines the interface that each database implements."""
