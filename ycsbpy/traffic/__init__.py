"""Turns a server's log into a scenario: ``ycsbpy import``.

``log_files`` cuts a file into whole records, and a reader in ``*_logs`` finds their statements. ``shapes`` removes the
values from each, and ``mix`` counts and samples the transactions. ``importer`` writes the two files, of which
``recording`` reads the values again in a run.
"""
