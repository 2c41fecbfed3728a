"""What only TiDB needs. TiDB speaks MySQL's protocol, so its driver is in the folder ``mysql``."""
