"""Measures how well a phase has kept up with its target rate, and each stage of a rate that changes."""
