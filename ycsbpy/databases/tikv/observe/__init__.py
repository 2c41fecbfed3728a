"""Reads and checks the state of a TiKV cluster through PD."""
