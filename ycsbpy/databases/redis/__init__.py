"""The driver for Redis and Redis Cluster, built on hiredis."""
