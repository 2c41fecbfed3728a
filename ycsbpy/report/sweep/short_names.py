"""Names variants for people: databases by their product, long values in short, and groups by what they share."""

import os
import re
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.report.sweep.variants import SERVER_COLUMN_NAME, WORKLOAD_SETTING_NAME, variant_name

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.report.sweep.variants import SweepVariant

_URL_PATTERN = re.compile(r".*?://(.*@)?(?P<place>(?P<address>(?P<host>\[.*?\]|[^:/?]*)[^/?]*)/?(?P<path>.*))")
_MAX_VALUE_CHARS = 32
_CONTEXT_CHARS = 8
"""How much of their common beginning long values keep, before the place where they differ."""
_MAX_VALUES_NAMED = 2


def with_short_names(variants: Sequence[SweepVariant]) -> tuple[SweepVariant, ...]:
    """Return the variants as people see them. Values that differ stay different.

    Databases get names such as ``MariaDB 10.11``, under the setting ``server``. YCSB's workloads are in the order of
    their letters, although a suite runs them in another.
    """
    servers = _name_servers(variants)
    short = {name: _shorten([each.values[name] for each in variants]) for name in variants[0].values}
    if servers:
        short["database"] = servers

    def column(name: str) -> str:
        return SERVER_COLUMN_NAME if name == "database" and servers else name

    if short.get(WORKLOAD_SETTING_NAME, {}).keys() >= set("abcdf"):
        variants = sorted(variants, key=lambda each: each.values[WORKLOAD_SETTING_NAME])
    return tuple(
        replace(
            each,
            values={column(name): short[name][text] for name, text in each.values.items()},
            _side_setting=column(each._side_setting),  # noqa: SLF001  ours
        )
        for each in variants
    )


def describe_variants(chosen: Sequence[SweepVariant], among: Sequence[SweepVariant]) -> str:
    """Name some of the variants without a list: by the values that only they have, or else by their number."""
    names = {each.name for each in chosen}
    others = [each for each in among if each.name not in names]
    if not others:
        return "all variants" if len(names) > 1 else chosen[0].name
    for setting in chosen[0].values:
        values = dict.fromkeys(each.values[setting] for each in chosen)
        if len(values) <= _MAX_VALUES_NAMED and not any(each.values[setting] in values for each in others):
            return " and ".join(variant_name({setting: text}) for text in values)
    shared = dict(item for item in chosen[0].values.items() if all(item in each.values.items() for each in chosen))
    if not any(shared.items() <= each.values.items() for each in others):
        return variant_name(shared)
    return f"{len(names)} of {len(names) + len(others)} variants" + (f" (all {variant_name(shared)})" if shared else "")


def _name_servers(variants: Sequence[SweepVariant]) -> dict[str, str]:
    """Return a name for each value of ``database``: its product and version, or else a part of its URL.

    Empty if neither tells them apart.
    """
    products: dict[str, set[str]] = {}
    for variant in variants:
        found = (run.subject.database for run in variant.points if run.subject and run.figures)
        products.setdefault(variant.values.get("database", ""), set()).update(found)
    if len(products) < 2:
        return {}
    choices = [{url: min(names) for url, names in products.items() if len(names) == 1}]
    matches = [match for url in products if (match := _URL_PATTERN.match(url))]
    choices += [{match.string: match[part] for match in matches} for part in ("host", "address", "path", "place")]
    names = next((each for each in choices if len(set(each.values()) - {""}) == len(products)), {})
    short = _shorten(names.values())
    return {url: short[name] for url, name in names.items()}


def _shorten(values: Collection[str]) -> dict[str, str]:
    """Return a short text for each value. It shows where long values begin to differ, or else has a number."""
    distinct = list(dict.fromkeys(values))
    long = [text for text in distinct if len(text) > _MAX_VALUE_CHARS]
    common = len(os.path.commonprefix(long)) if len(long) > 1 else 0  # noqa: RUF071  they are no paths
    start = common - _CONTEXT_CHARS if common > _MAX_VALUE_CHARS - _CONTEXT_CHARS else 0
    start = min(start, max(map(len, long), default=0) - _MAX_VALUE_CHARS + 1) if start else 0  # fill the space
    short = {text: printable(f"…{text[start:]}" if start else text, _MAX_VALUE_CHARS) for text in long}
    counts = Counter(short.get(text, text) for text in distinct)
    return {
        text: f"{short[text]} ({number})" if text in short and counts[short[text]] > 1 else short.get(text, text)
        for number, text in enumerate(distinct, 1)
    }
