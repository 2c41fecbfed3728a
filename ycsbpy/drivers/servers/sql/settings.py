"""How to reach an SQL server, and the shape of the table. ``mysql.*`` and ``pg.*`` have the same properties."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from ycsbpy.config.lengths import read_length_histogram
from ycsbpy.config.property_class import Property, Section, Tool
from ycsbpy.config.values import Kind
from ycsbpy.drivers.servers.settings import timeout_property
from ycsbpy.drivers.servers.tls import tls_context

if TYPE_CHECKING:
    from ssl import SSLContext

    from ycsbpy.config import Config

__all__ = ["KEY", "KEY_LENGTH", "NOTES", "Login", "check_names", "login_properties", "value_length"]

KEY, KEY_LENGTH = "YCSB_KEY", 64
NOTES = "ycsbpy_notes"
"""The table with the notes about all others."""

_NAME_BYTES = 63
"""PostgreSQL silently cuts longer names, so two tables could become one."""
_TLS_FILES = {
    "sslrootcert": "File with the certificates of the authorities that are trusted.",
    "sslcert": "File with the client's certificate.",
    "sslkey": "File with the key of the client's certificate.",
}


def login_properties(prefix: str, port: int, *, go_has_tls: bool) -> tuple[Property, ...]:
    go, section = (Tool.GO,), Section.DRIVER
    return (
        Property(f"{prefix}.host", Kind.TEXT, "127.0.0.1", "The server's name or address.", section, go, minimum=1),
        Property(f"{prefix}.port", Kind.INT, str(port), "The server's port.", section, go, minimum=1, maximum=65535),
        Property(f"{prefix}.user", Kind.TEXT, "root", "The user.", section, go, minimum=1),
        Property(f"{prefix}.password", Kind.TEXT, "", "The user's password.", section, go),
        Property(f"{prefix}.db", Kind.TEXT, "test", "The database, which must exist.", section, go, minimum=1),
        Property(
            f"{prefix}.sslmode",
            Kind.CHOICE,
            "disable",
            "Whether to use TLS. verify-ca checks who signed the server's certificate, and verify-full also its name. "
            f"require checks nothing, unless {prefix}.sslrootcert is set; then it is verify-ca.",
            section,
            go if go_has_tls else (),
            choices=("disable", "require", "verify-ca", "verify-full"),
        ),
        *(Property(f"{prefix}.{name}", Kind.PATH, None, meaning) for name, meaning in _TLS_FILES.items()),
        timeout_property(prefix),
    )


@dataclass(frozen=True, slots=True)
class Login:
    host: str
    port: int
    user: str
    password: str = field(repr=False)
    database: str
    tls: SSLContext | None
    seconds: float

    @classmethod
    def from_config(cls, config: Config, prefix: str) -> Login:
        """Raises ``PropertyError``."""
        database = config.text(f"{prefix}.db")
        if "?" in database and "=" in database:  # go-ycsb pastes the name into an address
            reason = f"options after the name are those of Go's library; for TLS, set {prefix}.sslmode"
            raise config.error(f"{prefix}.db", reason)
        return cls(
            host=config.text(f"{prefix}.host").removeprefix("[").removesuffix("]"),
            port=config.integer(f"{prefix}.port"),
            user=config.text(f"{prefix}.user"),
            password=config.text(f"{prefix}.password"),
            database=database,
            tls=_tls(config, prefix),
            seconds=config.number(f"{prefix}.timeout"),
        )


def _tls(config: Config, prefix: str) -> SSLContext | None:
    mode = config.text(f"{prefix}.sslmode")
    ca, cert, key = (f"{prefix}.{name}" for name in _TLS_FILES)
    if mode == "disable":
        for name in (ca, cert, key):
            if config.value(name):
                raise config.error(name, f"needs TLS; add -p {prefix}.sslmode=verify-full")
        return None
    check: Literal["nothing", "issuer", "name"] = "nothing"
    if mode == "verify-full":
        check = "name"
    elif mode == "verify-ca" or config.value(ca):
        check = "issuer"
    return tls_context(config, ca=ca, cert=cert, key=key, check=check)


def check_names(config: Config) -> None:
    """Raise ``PropertyError`` if the table or its fields cannot have their names in SQL."""
    last_field = f"{config.text('fieldnameprefix')}{config.integer('fieldcount') - 1}"
    for name, text in (("table", config.text("table")), ("fieldnameprefix", last_field)):
        if not text.isprintable():
            raise config.error(name, "a name in SQL must be printable text")
        if len(text.encode()) > _NAME_BYTES:
            raise config.error(name, f"a name in SQL has at most {_NAME_BYTES} bytes")
    if config.text("table").lower() == NOTES:
        raise config.error("table", "has the descriptions of all tables; take another name")


def value_length(config: Config) -> int:
    """The length that the column of a field needs."""
    if config.text("fieldlengthdistribution") == "histogram":
        return read_length_histogram(Path(config.text("fieldlengthhistogram")).expanduser()).longest
    return max(1, config.integer("fieldlength"))
