"""Distinguishes a scenario script's keys from an application's keys in the same table.

The script is run against an in-memory database to collect example keys. A real key counts as the script's if it has the
same prefix as an example, such as ``order/``.
"""

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from ycsbpy.ops import Phase
from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.scenario.simulation import DryRunSimulator

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ycsbpy.scenario.config import ScenarioConfig

_DRY_RUN_CALLS_PER_FUNCTION = 100
_MAX_DISTINCT_KEY_PREFIXES = 32
_MAX_REGEX_CHAR_CLASS_SIZE = 4
_WORD_PATTERN = re.compile(rb"[A-Za-z_.-]*")
_KEY_PREFIX_PATTERN = re.compile(rb"[A-Za-z_.-]{2,}[/:]")
_PRINTABLE_NON_DIGITS_PATTERN = re.compile(rb"[ -/:-~]+")  # printable, but no digits


def make_scenario_key_matcher(config: ScenarioConfig, *, load_only: bool = False) -> Callable[[bytes], bool] | None:
    """Return a predicate that matches keys like those that a scenario script writes.

    Return ``None`` if the keys have no recognisable prefixes, as with random tokens. With ``load_only``, consider only
    the keys of the initial data load.
    """
    kinds = defaultdict(list)
    for key in _sample_keys(config, load_only=load_only):
        kinds[_extract_key_prefix(key)].append(key)
    if not kinds or len(kinds) > _MAX_DISTINCT_KEY_PREFIXES:
        return None
    patterns = [_common_prefix_regex(keys) for keys in kinds.values()]
    if None in patterns:
        return None
    if isinstance(config.source, ScenarioSourceFile):  # a rare branch may write keys such as b"refund/%d"
        literals = re.findall(rb"""\bb["'](%s)""" % _KEY_PREFIX_PATTERN.pattern, config.source.source)
        patterns += map(re.escape, literals)
    matches = re.compile(b"|".join(filter(None, patterns)), re.DOTALL).match
    return lambda key: matches(key) is not None


def _sample_keys(config: ScenarioConfig, *, load_only: bool) -> set[bytes]:
    scenario = config.scenario
    dry_run = DryRunSimulator(scenario, config, 0)
    done = [*map(dry_run.simulate_hook, scenario.schema_steps.values())]
    for step, numbers in config.assign_records_to_load_steps():
        done += dry_run.simulate(step, Phase.LOAD, range(min(_DRY_RUN_CALLS_PER_FUNCTION, len(numbers))))
    done += map(dry_run.simulate_hook, scenario._after_load_steps.values())  # noqa: SLF001  hidden from users
    if not load_only:
        done += map(dry_run.simulate_hook, scenario._before_run_hooks_that_write)  # noqa: SLF001  hidden from users
        for step in scenario.operations.values():
            done += dry_run.simulate(step, Phase.RUN, range(_DRY_RUN_CALLS_PER_FUNCTION))
    return {key for operation in done for key in operation.written_values_by_key}


def _extract_key_prefix(key: bytes) -> bytes:
    """Return the prefix by which similar keys are grouped, such as ``order/`` for ``order/17``. If the key does not
    start with a word and a separator, return its first byte."""
    word = _KEY_PREFIX_PATTERN.match(key)
    return word[0] if word else key[:1]


def _common_prefix_regex(keys: Collection[bytes]) -> bytes | None:
    """Return a regular expression for the common prefix of the keys.

    Return ``None`` if the prefix is empty or just a digit, because that would match unrelated keys too.
    """
    if word := _KEY_PREFIX_PATTERN.match(min(keys)):
        return re.escape(word[0])
    start = _leading_word(min(keys)) or min(keys)[:1]
    while not max(keys).startswith(start):
        start = start[:-1]
    if not start or start.isdigit():
        return None
    if all(key[len(start) : len(start) + 1].isdigit() for key in keys):
        return re.escape(start) + b"[0-9]"
    if not any(key.isascii() and key.decode().isprintable() for key in keys):
        # A binary number can consist of printable bytes. Its layout then distinguishes the key from text.
        return re.escape(start) + rb"(?:.*[^ -~]|%s)" % _regex_for_binary_keys([key[len(start) :] for key in keys])
    return re.escape(start)


def _regex_for_binary_keys(keys: Collection[bytes]) -> bytes:
    """Return a regular expression that matches binary keys with the same layout as the sample ``keys``.

    For example, if all samples have 9 bytes and start with ``I`` or ``D``, a matching key must too.
    """
    expression = b""
    for column in zip(*keys, strict=False):  # as far as the shortest key goes
        values = bytes(sorted(set(column)))
        is_tag = len(values) <= _MAX_REGEX_CHAR_CLASS_SIZE and _PRINTABLE_NON_DIGITS_PATTERN.fullmatch(values)
        expression += b"[%s]" % re.escape(values) if is_tag else b"."
    have_one_length = len(set(map(len, keys))) == 1
    return expression + rb"\Z" if have_one_length else expression


def _leading_word(key: bytes) -> bytes:
    found = _WORD_PATTERN.match(key)
    return found[0] if found else b""
