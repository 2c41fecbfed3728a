"""Says which property somebody meant by a name that does not exist."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy.errors import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config.property_class import Property

__all__ = ["hint_for"]

_OTHER_WORDS = {
    "threadcount": ("thread", "clients", "concurrency", "numthreads"),
    "recordcount": ("records", "rows", "rowcount"),
    "operationcount": ("operations", "ops", "opcount"),
    "target": ("rate", "qps", "throughput"),
    "maxexecutiontime": ("time", "runtime", "seconds"),
    "fieldlength": ("valuesize", "fieldsize"),
    "updateproportion": ("writeproportion",),
    "requestdistribution": ("distribution",),
    "tikv.pd": ("endpoint", "endpoints", "address", "addresses", "host", "hosts", "pdaddr", "pdaddress"),
    "tikv.cf": ("columnfamily",),
    "tikv.type": ("mode",),
    "tikv.conncount": ("connections",),
}
_SEPARATOR = re.compile(r"[._-]")


def hint_for(name: str, table: Mapping[str, Property]) -> str:
    """``'; did you mean "…"?'``, or an empty string. Names of flags and usual words for a property come before
    similar spellings."""
    known = [entry for entry in table.values() if not entry.name.endswith(".*")]
    effective = [entry for entry in known if not entry.ignored]
    meanings = {word: meant for meant, words in _OTHER_WORDS.items() for word in words}
    meanings |= {_plain(entry.flag): entry.name for entry in effective if entry.flag}
    meanings |= {_plain(entry.name.removeprefix("tikv.")): entry.name for entry in effective}
    meanings |= {_plain(entry.name): entry.name for entry in effective}
    name = name.lower()
    spellings = [name, name.removeprefix("tikv.")]
    if name.startswith(("tikv.", "pd.")):  # tikv.pd.addresses, tikv.tls.ca
        spellings += [f"tikv.{word}" for word in _SEPARATOR.split(name)]
    for spelling in map(_plain, spellings):
        if spelling in meanings:
            return f'; did you mean "{meanings[spelling]}"?'
    return did_you_mean(name, [entry.name for entry in known])


def _plain(name: str) -> str:
    return _SEPARATOR.sub("", name)
