"""Finds stored reports, guards against overwriting files, and journals unfinished runs."""
