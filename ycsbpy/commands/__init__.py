"""Implements the commands other than load and run, independently of the command-line interface."""
