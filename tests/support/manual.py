"""Prepares the manual's examples for the tests that run them."""

import re


def join_lines(text):
    """Join each command that backslashes continue into one line."""
    return re.sub(r" \\\n +", " ", text)
