"""Runs the bindings of a checkout of go-ycsb, or of a fork, in a worker process."""
