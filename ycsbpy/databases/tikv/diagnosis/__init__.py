"""Reads the metrics of TiKV's stores during a phase, and finds its bottleneck from them."""
