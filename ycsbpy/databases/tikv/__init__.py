"""TiKV support: the PD and store clients, the three drivers, and the TiKV-specific steps of a job."""
