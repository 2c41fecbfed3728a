"""TiDB's side of a job. What its driver needs is in ``drivers/servers/sql/tidb``."""
