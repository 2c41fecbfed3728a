"""A store, TiKV in the small: replicas of Regions on one key-value engine, served over TiKV's own gRPC service."""
