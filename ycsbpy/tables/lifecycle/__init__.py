"""One interface for creating, loading and dropping the data of both YCSB workloads and scenarios."""
