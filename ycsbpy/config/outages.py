"""How long a load or a run waits for a database that has stopped responding."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

_LOAD_RETRY_DELAYS_S = (0.05, 0.1, 0.2, 0.4, 0.8)
_MAX_OUTAGE_WHILE_LOADING_S = 600.0


def retry_delays_for_load(config: Config) -> tuple[float, ...]:
    """Return the backoff delays, in seconds, for retrying inserts after a transient error in a load.

    If there are more retries than delays, the last delay is reused.

    Returns an empty tuple, which disables this backoff, in go-ycsb compatibility mode or if the user has set YCSB's
    ``core_workload_insertion_retry_limit``.
    """
    if config.as_go_ycsb or config.was_set("core_workload_insertion_retry_limit"):
        return ()
    if config.was_set("core_workload_insertion_retry_interval"):
        return (config.number("core_workload_insertion_retry_interval"),)
    return _LOAD_RETRY_DELAYS_S


def outage_timeout_s_for_load(config: Config) -> float:
    """Return how many seconds a load waits for a database that has stopped responding; 0 for no limit."""
    if retry_delays_for_load(config) and not config.was_set("giveupafter"):
        return _MAX_OUTAGE_WHILE_LOADING_S
    return config.number("giveupafter")


def stops_on_permanent_errors(config: Config) -> bool:
    """Whether a load that gets only permanent errors stops early. It does unless the user has chosen a policy."""
    allowed = config.allowed_errors()
    policies = ("giveupafter", "core_workload_insertion_retry_limit", "core_workload_insertion_retry_interval")
    return not (config.as_go_ycsb or allowed.count or allowed.percent or any(map(config.was_set, policies)))


def outage_timeout_s_for_run(config: Config, *, is_timed: bool) -> float:
    """Return how many seconds a run waits for an unresponsive database before aborting; 0 for no limit.

    The limit is the property ``giveupafter``. Unless the user sets it, there is no limit in two cases:

    - in go-ycsb compatibility mode;
    - if a timed run allows 100% errors, because such a run may be meant to measure an outage.
    """
    allows_outage = config.as_go_ycsb or (is_timed and config.allowed_errors().percent == 100)
    return 0.0 if allows_outage and not config.was_set("giveupafter") else config.number("giveupafter")
