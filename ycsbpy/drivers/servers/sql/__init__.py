"""The drivers for SQL databases. ``driver`` and ``catalog`` do the work; ``mysql`` and ``postgres`` add a library and a
``dialect`` each. The table is go-ycsb's: the primary key ``YCSB_KEY VARCHAR(64)``, and a ``VARCHAR`` for each field."""
