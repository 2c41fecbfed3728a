"""Runs the phases of a benchmark: schedules operations, runs the clients, and collects their results."""
