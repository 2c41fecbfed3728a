"""``--check-writes``: inserts numbered records beside a run, and reads them back to find what a failover has lost."""
