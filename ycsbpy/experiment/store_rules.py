"""Decides which variants of a sweep get a store of their own, and refuses what such stores cannot do."""

import os
import re
import sys
from typing import TYPE_CHECKING

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.properties import PROPERTY_TABLE
from ycsbpy.config.variable_expansion import find_references
from ycsbpy.drivers.abilities import BuiltFromSource
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import UsageError
from ycsbpy.jobs.job_files import measurement_output_files
from ycsbpy.measure.store_info import is_on_this_machine
from ycsbpy.scenario.workers_property import WORKERS_PROPERTY, workers_setting

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.config import Config
    from ycsbpy.jobs.job import Job

DATA_VARIABLE, PORT_VARIABLE = "SWEEP_DATA", "SWEEP_PORT"
_STAND_INS = {DATA_VARIABLE: "/SWEEP_DATA", PORT_VARIABLE: "1"}
"""The values with which the plan is validated. Nothing connects to them."""
_DEFAULT_SECONDS_OF_TURNS = "3"
_MIN_SECONDS_OF_TURNS = 0.2
_SOURCE = "--interleave"


def env_var_name(setting: str) -> str:
    """Return the environment variable in which a user's command gets a varied setting."""
    return "SWEEP_" + re.sub(r"[^A-Z0-9]", "_", setting.removeprefix("env.").upper())


def store_variables(varied: Iterable[str], *, has_server: bool) -> dict[str, str]:
    """Return the variables that the sweep sets for each run, with stand-ins. Those of the user keep their meaning."""
    taken = sorted(_STAND_INS.keys() & {*os.environ, *map(env_var_name, varied)})
    if has_server and taken:
        raise UsageError(f"--server sets {taken[0]} itself, but you have exported or varied it; use another name")
    if has_server and sys.platform != "linux":
        raise UsageError("--server needs Linux")
    return {name: text for name, text in _STAND_INS.items() if name not in taken}


def has_own_store(job: Job, *, has_server: bool) -> bool:
    """Return whether each run has a new store. Raises ``UsageError`` if the variables do not lead the client to one."""
    templates = job.config._templates()  # noqa: SLF001  ours
    of_driver = (text for name, text in templates.items() if name not in PROPERTY_TABLE or name == "tikv.pd")
    variables = {variable for text in of_driver for variable in find_references(text)}
    if has_server:
        if PORT_VARIABLE not in variables or not _leads_only_to_own_port(job):
            raise UsageError(f"--server: the database's only address must be 127.0.0.1:${{{PORT_VARIABLE}}}")
        return True
    if not templates:
        return False
    database = make_database(job.database, job.config)
    is_embedded = isinstance(database, BuiltFromSource) or not database.is_out_of_process
    if not is_embedded or PORT_VARIABLE in variables or DATA_VARIABLE not in variables:
        reason = f"needs --server, or an embedded store in ${{{DATA_VARIABLE}}}"
        raise job.config.error(next(iter(templates)), reason)
    return True


def _leads_only_to_own_port(job: Job) -> bool:
    if (address := make_database(job.database, job.config).server_address()) is None:  # such as a binding
        return True
    addresses = address.split(",")
    ports = {each.rpartition(":")[2] for each in addresses}
    return ports == {_STAND_INS[PORT_VARIABLE]} and all(map(is_on_this_machine, addresses))


def config_for_turns(config: Config) -> Config:
    """Return the settings of an interleaved side, which is timed and watches no server. Raises ``UsageError``."""
    for name in ("target", "stages", "slo", "check.writes"):
        if not config.is_default(name):
            raise config.error(name, "cannot be set with --interleave, which runs each side as fast as it can")
    if workers_setting(config) is not None:
        if config.was_set(WORKERS_PROPERTY) and workers_setting(config) != "1":
            raise config.error(WORKERS_PROPERTY, "must be 1 with --interleave")
        config = config.with_value(WORKERS_PROPERTY, "1", _SOURCE)
    if not config.number("maxexecutiontime"):
        config = config.with_value("maxexecutiontime", _DEFAULT_SECONDS_OF_TURNS, _SOURCE)
    if config.number("maxexecutiontime") < _MIN_SECONDS_OF_TURNS:
        raise config.error("maxexecutiontime", f"must be at least {_MIN_SECONDS_OF_TURNS} s with --interleave")
    for name, text in (("operationcount", "0"), ("diagnosis", "false"), ("events", "false")):
        changed = config.with_value(name, text, _SOURCE)
        if config.was_set(name) and not config.is_example(name) and changed.value(name) != config.value(name):
            changed = changed.with_warning(no_effect_warning(name, f"--interleave sets it to {text}"))
        config = changed
    return config


def check_can_interleave(job: Job, *, has_own_store: bool) -> None:
    """Raise ``UsageError`` if a variant's store must not be suspended, or it has outputs for measurements."""
    if not has_own_store:
        raise UsageError(
            f"--interleave suspends only stores that the sweep starts; write --server, or use ${{{DATA_VARIABLE}}}"
        )
    if measurement_output_files(job) or job.outputs.metrics:
        raise UsageError(
            "--interleave: its runs pause between turns, so they write no measurements; remove the outputs"
        )
