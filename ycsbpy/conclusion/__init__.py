"""Derives a result's problems, exit code and diagnosis from the facts that its job has collected."""
