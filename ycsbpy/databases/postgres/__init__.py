"""The driver for PostgreSQL and CockroachDB."""
