"""``load --ingest``: sends each Region's records to its stores as one sorted file, instead of through Raft's log.

``checks`` refuses what cannot be done safely, and ``key_ranges`` divides the table. ``loader`` sends the ranges with
``sst_client``, which is the only code that ingests. ``phase`` reports the progress and the result.
"""
