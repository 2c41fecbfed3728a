"""Turns the statements and values of a scenario into what the engine sends."""
