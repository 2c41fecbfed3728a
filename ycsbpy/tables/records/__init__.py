"""Checks which benchmark records exist, distinguishes them from an application's data, and finds those lost in a
failover."""
