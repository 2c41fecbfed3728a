"""Prints lines that can quote users, files, drivers and servers: without secrets and without escape sequences."""

from __future__ import annotations

import click

__all__ = ["say", "show"]


def say(text: str) -> None:
    """Print a message on standard error."""
    from ycsbpy.config.masking import safe_text

    click.echo(safe_text(text), err=True)


def show(text: str) -> None:
    """Print a result, which can have keys and values, on standard output."""
    from ycsbpy.config.masking import safe_data

    click.echo(safe_data(text))
