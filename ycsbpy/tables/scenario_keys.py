"""Tells the keys of a scenario from those of an application in the same table, by how they begin.

A scenario can write any key. So some of its operations are done in memory, and their keys are the examples.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from ycsbpy.ops import Phase
from ycsbpy.scenario.rehearsal import Rehearsal
from ycsbpy.scenario.script import Script

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ycsbpy.scenario.config import ScenarioConfig

__all__ = ["key_pattern"]

_EXAMPLES = 100
_MOST_KINDS = 32
_MOST_TAGS = 4
_WORD = re.compile(rb"[A-Za-z_.-]*")
_WORD_AND_END = re.compile(rb"[A-Za-z_.-]{2,}[/:]")
_TAGS = re.compile(rb"[ -/:-~]+")  # printable, but no digits


def key_pattern(config: ScenarioConfig, *, of_load: bool = False) -> Callable[[bytes], bool] | None:
    """Return a test whether the scenario of a configuration writes keys like the given one. It is ``None`` if its keys
    begin with anything, as random tokens do. ``of_load`` leaves out its operations."""
    kinds = defaultdict(list)
    for key in _examples(config, of_load=of_load):
        kinds[_kind(key)].append(key)
    if not kinds or len(kinds) > _MOST_KINDS:
        return None
    patterns = [_pattern(keys) for keys in kinds.values()]
    if None in patterns:
        return None
    if isinstance(config.source, Script):  # a rare branch may write keys such as b"refund/%d"
        literals = re.findall(rb"""\bb["'](%s)""" % _WORD_AND_END.pattern, config.source.source)
        patterns += map(re.escape, literals)
    matches = re.compile(b"|".join(filter(None, patterns)), re.DOTALL).match
    return lambda key: matches(key) is not None


def _examples(config: ScenarioConfig, *, of_load: bool) -> set[bytes]:
    scenario = config.scenario
    rehearsal = Rehearsal(scenario, config, 0)
    done = [*map(rehearsal.perform_once, scenario.schema_steps.values())]
    for step, numbers in config.numbered_steps():
        done += rehearsal.perform(step, Phase.LOAD, range(min(_EXAMPLES, len(numbers))))
    done += map(rehearsal.perform_once, scenario._after_load_steps.values())  # noqa: SLF001  hidden from users
    if not of_load:
        done += map(rehearsal.perform_once, scenario._resets)  # noqa: SLF001  hidden from users
        for step in scenario.operations.values():
            done += rehearsal.perform(step, Phase.RUN, range(_EXAMPLES))
    return {key for operation in done for key in operation.written}


def _kind(key: bytes) -> bytes:
    """Keys of one kind begin with the same word and separator, or else with the same byte."""
    word = _WORD_AND_END.match(key)
    return word[0] if word else key[:1]


def _pattern(keys: Collection[bytes]) -> bytes | None:
    """An expression for the beginning of keys of one kind; ``None`` if they begin with a number."""
    if word := _WORD_AND_END.match(min(keys)):
        return re.escape(word[0])
    start = _word(min(keys)) or min(keys)[:1]
    while not max(keys).startswith(start):
        start = start[:-1]
    if not start or start.isdigit():
        return None
    if all(key[len(start) : len(start) + 1].isdigit() for key in keys):
        return re.escape(start) + b"[0-9]"
    if not any(key.isascii() and key.decode().isprintable() for key in keys):
        # The bytes of a binary number can all be printable. Such a key is told from a text by its layout.
        return re.escape(start) + rb"(?:.*[^ -~]|%s)" % _layout([key[len(start) :] for key in keys])
    return re.escape(start)


def _layout(keys: Collection[bytes]) -> bytes:
    """An expression for the length of binary keys, and for their tags. A tag is a letter or a sign at a fixed place,
    such as the ``I`` or ``D`` behind the number of an inode."""
    expression = b""
    for column in zip(*keys, strict=False):  # as far as the shortest key goes
        values = bytes(sorted(set(column)))
        is_tag = len(values) <= _MOST_TAGS and _TAGS.fullmatch(values)
        expression += b"[%s]" % re.escape(values) if is_tag else b"."
    have_one_length = len(set(map(len, keys))) == 1
    return expression + rb"\Z" if have_one_length else expression


def _word(key: bytes) -> bytes:
    found = _WORD.match(key)
    return found[0] if found else b""
