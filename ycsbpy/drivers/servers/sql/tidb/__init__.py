"""What only TiDB needs. TiDB speaks MySQL's protocol, so ``mysql`` has its driver and calls these modules."""
