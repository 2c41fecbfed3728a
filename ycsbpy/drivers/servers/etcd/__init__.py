"""etcd, on grpcio."""
