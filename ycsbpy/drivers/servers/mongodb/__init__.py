"""MongoDB, on PyMongo."""
