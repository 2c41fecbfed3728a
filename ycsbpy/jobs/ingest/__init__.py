"""``load --ingest``: fills an empty table in the quickest way that its database has.

``method`` refuses what only an ordinary load does, and chooses among files, key order and plain batches. ``key_order``
sorts the records, and ``hint`` names ``--ingest`` during a long ordinary load. TiKV's files are in
``databases/tikv/ingest``.
"""
