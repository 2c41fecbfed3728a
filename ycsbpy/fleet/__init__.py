"""Runs a job on several local processes or Dask workers, and merges the results of its shards."""
