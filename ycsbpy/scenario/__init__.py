"""Scenarios: the operations of an application, written as Python functions."""
