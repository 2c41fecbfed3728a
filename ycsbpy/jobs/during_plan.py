"""The settings of a run that measures what operations on the database cost (``--during``)."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config import Rank
from ycsbpy.config.config import is_endless, to_property_text
from ycsbpy.config.values import parse_duration
from ycsbpy.errors import UsageError
from ycsbpy.measure.impacts import DEFAULT_STEADY_S
from ycsbpy.measure.objectives import parse_slos
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from ycsbpy.config import Config

Action = str | Callable[[], object]
"""A shell command, or a function without arguments."""

_FLAG = "--during"
_DEFAULT_TIME_LIMIT = "24h"
_DEFAULT_GIVE_UP_S = 600.0


@dataclass(frozen=True, slots=True)
class DuringPlan:
    """The commands to run under load, and the length of the steady periods around them.

    These are no properties, so that no file, variable or stored setting can make ycsbpy run a command.
    """

    actions: tuple[Action, ...]
    steady_s: float = DEFAULT_STEADY_S
    waits_for_pd: bool = True
    give_up_after_s: float = 0.0
    """How long an operation may go without a success once a command has returned; 0 for no limit."""

    def with_patience(self, config: Config) -> DuringPlan:
        """Return the plan with the user's ``giveupafter``, or with a default if the run has no time limit either."""
        if config.was_set("giveupafter"):
            return replace(self, give_up_after_s=config.number("giveupafter"))
        return self if _has_time_limit(config) else replace(self, give_up_after_s=_DEFAULT_GIVE_UP_S)

    def configure(self, config: Config) -> Config:
        """Return the properties of a run that lasts until its commands are measured. Raises ``UsageError``."""
        for name, reason in (("stages", "the periods need one rate"), ("shard", "use --workers instead")):
            if config.value(name):
                raise config.error(name, f"cannot be combined with {_FLAG}; {reason}")
        if config.rank("operationcount") > Rank.FILE and config.integer("operationcount"):
            raise config.error("operationcount", f"cannot be combined with {_FLAG}; --duration sets a time limit")
        limit_s, needed_s = config.number("maxexecutiontime"), (len(self.actions) + 1) * (self.steady_s + 1)
        if is_endless(config):
            raise config.error("maxexecutiontime", f"cannot be combined with {_FLAG}, which ends the run; leave it out")
        if not _has_time_limit(config):
            config = config.with_value("maxexecutiontime", _DEFAULT_TIME_LIMIT, _FLAG)
        elif limit_s <= needed_s:
            reason = f"is the time limit for {_FLAG}, whose steady periods alone need {format_seconds(needed_s)}"
            raise config.error("maxexecutiontime", f"{reason}; raise --duration, or lower --steady")
        limited = {slo.name.lower() for slo in parse_slos(config)}
        if "during.errors" in limited and "errors" not in limited and not config.was_set("allowerrors"):
            # The SLO allows errors, but only in its period.
            others = [f"{name}<=0%" for name in ("before.errors", "after.errors") if name not in limited]
            config = config.with_value("slo", ",".join([*config.items("slo"), *others]), _FLAG)
            config = config.with_value("allowerrors", "100%", _FLAG)
        return config.with_value("operationcount", "0", _FLAG).with_value("giveupafter", "0", _FLAG)


def _has_time_limit(config: Config) -> bool:
    return bool(config.number("maxexecutiontime")) and not config.is_example("maxexecutiontime")


def plan_during(during: object, steady: object) -> DuringPlan | None:
    """Check the user's commands and steady time. Return ``None`` if there is no command. Raises ``UsageError``."""
    actions = tuple(during) if isinstance(during, list | tuple) else () if during is None else (during,)
    for action in actions:
        if not (action.strip() if isinstance(action, str) else callable(action)):
            given = "an empty one" if isinstance(action, str) else type(action).__name__  # a list may have secrets
            raise UsageError(f"{_FLAG}: needs a command or a function, not {given}")
    if steady is None:
        return DuringPlan(actions) if actions else None
    if not actions:
        raise UsageError(f"--steady: needs {_FLAG} COMMAND")
    try:
        steady_s = parse_duration(to_property_text(steady))
    except ValueError as error:
        raise UsageError(f"--steady: {error}") from None
    if steady_s < 1:
        raise UsageError("--steady: must be at least 1s")
    return DuringPlan(actions, steady_s)
