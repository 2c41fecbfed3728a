"""``load --ingest``: sends each Region's records to its stores as one sorted file, instead of through Raft's log.

``checks`` finds out whether files are safe, and ``key_ranges`` sizes the Regions. ``loader`` sends the ranges with
``sst_client``, which is the only code that ingests. ``phase`` reports the progress and the result.
"""
