"""Looks up and recognises numbered records, and finds those that a failover has lost."""
