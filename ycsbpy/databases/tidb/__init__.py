"""TiDB-specific code. TiDB uses MySQL's protocol, so its driver is in the ``mysql`` package."""
