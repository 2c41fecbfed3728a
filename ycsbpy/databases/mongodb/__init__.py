"""The MongoDB driver, built on PyMongo."""
