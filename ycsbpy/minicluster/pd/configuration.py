"""PD's settings with the names and forms of its HTTP API: durations as in Go, booleans as text.

The fields of ``Schedule`` can be changed. Other settings are only shown, for tools that read them.
"""

import math
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.minicluster.pd.httpjson import plain
from ycsbpy.wording import format_go_duration

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.minicluster.pd.storage import Storage
    from ycsbpy.minicluster.placement.settings import Schedule

type Json = dict[str, Any]


class ConfigurationError(Exception):
    """A setting is unknown or its value is invalid."""


_UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
MAX_DURATION_S = float((1 << 63) // 1_000_000_000)
"""Go's longest: nanoseconds in 63 bits."""
MAX_NUMBER = float(1 << 63)
MAX_BATCH = 100
_PART = re.compile(r"(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)")


def parse_duration(text: str) -> float:
    """``1h30m``, ``10ms`` → seconds. Raises ``ConfigurationError``."""
    parts = _PART.findall(text) if isinstance(text, str) else []
    seconds = sum(float(number) * _UNITS[unit] for number, unit in parts)
    if not parts or "".join(number + unit for number, unit in parts) != text or seconds > MAX_DURATION_S:
        raise ConfigurationError(f"time: invalid duration {text!r}")
    return seconds


def duration_text(seconds: float) -> str:
    """Seconds as Go prints them: ``30m0s``, ``100ms``."""
    return format_go_duration(round(seconds * 1e9))


def _flag(value: Any) -> bool:
    if value in (True, "true"):
        return True
    if value in (False, "false"):
        return False
    raise ConfigurationError(f"{value!r} is neither true nor false")


def _count(value: Any) -> int:
    number = _number(value)
    if number != int(number):
        raise ConfigurationError(f"{value!r} is not a whole number")
    return int(number)


def _number(value: Any) -> float:
    try:
        number = float(value)
    except TypeError, ValueError, OverflowError:
        raise ConfigurationError(f"{value!r} is not a number") from None
    if isinstance(value, bool) or not math.isfinite(number) or not 0 <= number <= MAX_NUMBER:
        raise ConfigurationError(f"{value!r} must be a number of at least 0")
    return number


def _replicas(value: Any) -> int:
    count = _count(value)
    if count < 1:
        raise ConfigurationError("must be an integer of at least 1")
    return count


def _batch(value: Any) -> int:
    count = _count(value)
    if not 1 <= count <= MAX_BATCH:
        raise ConfigurationError(f"invalid batch size which should be an integer between 1 and {MAX_BATCH}")
    return count


def _labels(value: Any) -> tuple[str, ...]:
    if not isinstance(value, str):
        raise ConfigurationError(f"{value!r} is not a text")
    return tuple(label.strip() for label in value.split(",") if label.strip())


def _flag_text(value: bool) -> str:
    return "true" if value else "false"


type _Convert = tuple[Callable[[Any], Any], Callable[[Any], Any]]
_PLAIN_COUNT: _Convert = (_count, int)
_PLAIN_NUMBER: _Convert = (_number, plain)
_FLAG: _Convert = (_flag, _flag_text)
_DURATION: _Convert = (parse_duration, duration_text)

_SETTABLE: dict[str, dict[str, _Convert]] = {
    # section → PD's name → how the value is read and shown
    "schedule": {
        "max-snapshot-count": _PLAIN_COUNT,
        "max-pending-peer-count": _PLAIN_COUNT,
        "patrol-region-interval": _DURATION,
        "max-store-down-time": _DURATION,
        "leader-schedule-limit": _PLAIN_COUNT,
        "region-schedule-limit": _PLAIN_COUNT,
        "replica-schedule-limit": _PLAIN_COUNT,
        "merge-schedule-limit": _PLAIN_COUNT,
        "tolerant-size-ratio": _PLAIN_NUMBER,
        "low-space-ratio": _PLAIN_NUMBER,
        "high-space-ratio": _PLAIN_NUMBER,
        "enable-remove-down-replica": _FLAG,
        "enable-replace-offline-replica": _FLAG,
        "enable-make-up-replica": _FLAG,
        "enable-remove-extra-replica": _FLAG,
        "enable-location-replacement": _FLAG,
        "enable-joint-consensus": _FLAG,
        "enable-tikv-split-region": _FLAG,
        "halt-scheduling": _FLAG,
    },
    "replication": {
        "max-replicas": (_replicas, int),
        "location-labels": (_labels, ",".join),
    },
}

_FIXED: dict[str, Json] = {
    "schedule": {
        "max-merge-region-size": 54,
        "max-merge-region-keys": 540000,
        "split-merge-interval": "1h0m0s",
        "leader-schedule-policy": "count",
        "hot-region-schedule-limit": 4,
        "hot-region-cache-hits-threshold": 3,
        "region-score-formula-version": "v1",
        "scheduler-max-waiting-operator": 5,
        "store-limit-version": "v1",
    },
    "replication": {
        "strictly-match-label": "false",
        "enable-placement-rules": "true",
        "enable-placement-rules-cache": "false",
        "isolation-level": "",
    },
    "pd-server": {"use-region-storage": "true", "key-type": "raw", "metric-storage": "", "dashboard-address": "none"},
    "log": {"level": "info", "format": "text"},
    "replication-mode": {"replication-mode": "majority"},
}

BALANCE_LEADER_BATCH = "balance-leader-scheduler.batch"
"""Kept with the settings; PD has it in the scheduler's own configuration."""
SCHEDULERS = {"balance-region-scheduler": "balance-region", "balance-leader-scheduler": "balance-leader"}


class Configuration:
    """The current settings. Changes are stored for the next start."""

    def __init__(self, storage: Storage, schedule: Schedule) -> None:
        self._storage = storage
        self._changed: Json = {}
        self.schedule = schedule
        stored = storage.load("config") or {}  # releases before 0.8.0 could store the score formula v2
        self.change({name: value for name, value in stored.items() if not name.endswith("score-formula-version")})

    def change(self, items: Json, section: str = "") -> Schedule:
        """Change several settings atomically and return the new schedule. Their names may include the section. Raises
        ``ConfigurationError``."""
        schedule, changed = self.schedule, dict(self._changed)
        for name, value in _flattened(items, section):
            schedule = replace(schedule, **self._read(name, value))
            changed.pop(name, None)  # a setting has two names, so the order of the changes is stored too
            changed[name] = value
        self._storage.save("config", changed)
        self.schedule, self._changed = schedule, changed
        return schedule

    def _read(self, name: str, value: Any) -> Json:
        if name == BALANCE_LEADER_BATCH:
            return {"balance_leader_batch": _batch(value)}
        section, _, short = name.rpartition(".")
        if short in ("default-add-peer-limit", "default-remove-peer-limit"):
            return {short.removeprefix("default-").replace("-", "_"): _number(value)}
        if short == "paused-schedulers":
            if not isinstance(value, list) or not all(isinstance(each, str) for each in value):
                raise ConfigurationError(f"{value!r} is not a list of schedulers")
            return {"removed_schedulers": frozenset(value)}
        for known, settings in _SETTABLE.items():
            if section in ("", known) and short in settings:
                read, _ = settings[short]
                try:
                    return {_field(short): read(value)}
                except ConfigurationError as error:
                    raise ConfigurationError(f"{short}: {error}") from None
        for known, fixed in _FIXED.items():
            if section in ("", known) and short in fixed:
                if value == fixed[short]:
                    return {}
                raise ConfigurationError(f"config item {short} cannot be changed here")
        raise ConfigurationError(f"config item {name} not found")

    # ---- shown ----

    def section(self, name: str, store_limits: Json | None = None) -> Json:
        """One section, as PD shows it. ``store_limits`` is store id → limits."""
        shown: Json = {
            key: show(getattr(self.schedule, _field(key))) for key, (_, show) in _SETTABLE.get(name, {}).items()
        } | _FIXED.get(name, {})
        if name == "schedule":
            shown["default-store-limit"] = {
                "add-peer": self.schedule.add_peer_limit,
                "remove-peer": self.schedule.remove_peer_limit,
            }
            shown["store-limit"] = store_limits or {}
            shown["schedulers-v2"] = [
                {
                    "type": kind,
                    "args": None,
                    "disable": scheduler in self.schedule.removed_schedulers,
                    "args-payload": "",
                }
                for scheduler, kind in SCHEDULERS.items()
            ]
        return shown

    def everything(self, facts: Json, store_limits: Json) -> Json:
        """All of it; ``facts`` are the top-level items."""
        return facts | {name: self.section(name, store_limits) for name in {**_SETTABLE, **_FIXED}}


def _flattened(items: Json, section: str) -> list[tuple[str, Any]]:
    found: list[tuple[str, Any]] = []
    for name, value in items.items():
        if isinstance(value, dict) and not section and name in {**_SETTABLE, **_FIXED}:
            found += [(f"{name}.{short}", inner) for short, inner in value.items()]
        else:
            found.append((f"{section}.{name}" if section and "." not in name else name, value))
    return found


def _field(name: str) -> str:
    return name.replace("-", "_")
