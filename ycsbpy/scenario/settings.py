"""Reads the transaction and timeout settings for a scripted workload, and warns about settings that the chosen database
ignores. Several are named ``tikv.*``, although other databases use them too."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config import Rank
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.scenario.definition import DEFAULT_TXN_RETRIES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import Database
    from ycsbpy.scenario.definition import Scenario

_SILENTLY_IGNORED_TIKV_SETTINGS = ("tikv.pd",)
_TIKV_SETTINGS_USED_BY_OTHER_DBS = ("tikv.pessimistic",)
"""The properties that, despite their ``tikv.`` prefix, apply to key-value calls on every database."""


class DatabaseCallSettings(NamedTuple):
    """The transaction, retry and timeout settings for a scenario's calls on one database."""

    is_raw_kv_mode: bool
    """Whether a key-value database is used in raw (non-transactional) mode. Code that asks for a transaction still
    runs, but each of its calls takes effect separately."""
    pessimistic: bool
    retries: int
    timeout_s: float
    """The default time limit for a database call or transaction, in seconds. A driver's own timeout takes
    precedence."""
    needs_timestamp_for_each_read: bool

    @classmethod
    def from_config(cls, config: Config, database: Database) -> DatabaseCallSettings:
        has_only_keys = database.supported_query_apis == {"keys"}
        return cls(
            is_raw_kv_mode=has_only_keys and config.text("tikv.type") == "raw",
            pessimistic=config.boolean("tikv.pessimistic"),
            retries=config.integer("txn.retries")
            if has_only_keys or config.was_set("txn.retries")
            else DEFAULT_TXN_RETRIES,
            timeout_s=config.number("tikv.timeout"),
            needs_timestamp_for_each_read=config.boolean("scenario.readtimestamps"),
        )


def scenario_warnings(scenario: Scenario, config: Config, db_name: str, database: Database) -> Iterator[str]:
    settings = DatabaseCallSettings.from_config(config, database)
    if settings.is_raw_kv_mode and scenario.has_transactions:
        yield "tikv.type=raw: the scenario's transactions run as single calls, neither atomic nor isolated"
    if database.needs_tikv or not database.has_server:
        return
    for name in _ignored_tikv_properties(scenario, config, database):
        if not config.is_example(name):
            yield no_effect_warning(name, f"it is for TiKV, not for {db_name}")
    is_pessimistic = settings.pessimistic or any(step.transaction == "pessimistic" for step in scenario.steps)
    if is_pessimistic and not database.traits.supports_pessimistic_locks and not settings.is_raw_kv_mode:
        yield f"{db_name} has no locks: a pessimistic transaction does not wait, but is retried after a conflict"


def tikv_settings_to_omit_from_report(scenario: Scenario, config: Config, database: Database) -> list[str]:
    """Return the names of TiKV properties that the scenario sets by default but the chosen database ignores, so that
    reports can omit them."""
    if database.needs_tikv:
        return []
    unused = _ignored_tikv_properties(scenario, config, database) if database.has_server else ()
    # It only indicates that there are transactions.
    implied = ["tikv.type"] if "tikv.type" not in scenario.properties else []
    return [name for name in (*unused, *implied) if config.is_example(name)]


def _ignored_tikv_properties(scenario: Scenario, config: Config, database: Database) -> Iterator[str]:
    """Yield the TiKV properties that are set but that this database ignores."""
    honoured = {*_SILENTLY_IGNORED_TIKV_SETTINGS}
    if "keys" in database.supported_query_apis and not scenario._has_tables:  # noqa: SLF001  ours
        honoured.update(_TIKV_SETTINGS_USED_BY_OTHER_DBS)
    if database.supported_query_apis == {"keys"}:
        honoured.add("tikv.type")
    for name in config.settings:
        is_for_tikv = name.startswith("tikv.") or name == "scenario.readtimestamps"
        if is_for_tikv and name not in honoured and config.rank(name) >= Rank.FILE:
            yield name
