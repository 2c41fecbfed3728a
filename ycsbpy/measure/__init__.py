"""Collects latencies and operation counts into per-second windows and mergeable summaries."""
