"""Judges new runs against old ones. ``compare``, baselines, sweeps and histories only choose the sides."""
