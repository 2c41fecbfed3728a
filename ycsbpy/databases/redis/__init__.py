"""Redis and Redis Cluster, on hiredis."""
