"""The client of PD and TiKV, and the drivers that are built on it."""
