"""PostgreSQL and CockroachDB."""
