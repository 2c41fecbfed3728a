"""Finds out what limited a phase, from the figures of the client and the metrics of the stores."""
