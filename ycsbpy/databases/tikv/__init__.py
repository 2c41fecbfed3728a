"""TiKV: the client of PD and the stores, the three drivers, and TiKV's side of a job (``database``)."""
