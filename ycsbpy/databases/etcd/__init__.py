"""The etcd driver, built on grpcio."""
