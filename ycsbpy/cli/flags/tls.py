"""The options ``--ca``, ``--cert`` and ``--key`` of commands that connect to PD over HTTP."""

from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.config.tls import find_tls_file_error
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

_EXISTING_FILE_TYPE = click.Path(exists=True, dir_okay=False, path_type=Path)


def tls_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the TLS options to a command, which receives ``tls`` as ``TlsFiles`` or None. Raises ``UsageError`` for
    invalid combinations or files."""

    @click.option("--ca", type=_EXISTING_FILE_TYPE, metavar="PEM", help="CA certificate of the cluster; turns on TLS.")
    @click.option("--cert", type=_EXISTING_FILE_TYPE, metavar="PEM", help="Client certificate, if PD requires one.")
    @click.option("--key", type=_EXISTING_FILE_TYPE, metavar="PEM", help="Private key of the client certificate.")
    @wraps(command)
    def with_tls(*arguments: Any, ca: Path | None, cert: Path | None, key: Path | None, **others: Any) -> None:
        from ycsbpy.config.tls import TlsFiles

        if (cert is None) != (key is None):
            raise UsageError("--cert and --key: give both the certificate and its key, or neither")
        if cert is not None and ca is None:
            raise UsageError("--cert: a client certificate needs TLS; give --ca too")
        if ca is not None and (wrong := find_tls_file_error(ca, cert, key)) is not None:
            raise UsageError(f"--{wrong[0]}: {wrong[1]}")
        command(*arguments, tls=None if ca is None else TlsFiles(ca, cert, key), **others)

    return with_tls
