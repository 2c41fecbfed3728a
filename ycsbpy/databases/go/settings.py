"""Decides what a binding is given: go-ycsb's properties, field names and values, and never a needless ``dropdata``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from ycsbpy.config.values import format_value
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import UsageError
from ycsbpy.workload.registry import declared_fields, settings_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.jobs.job import Job

_DYNAMODB_DELETES_BEFORE_LOAD = "dynamodb.ensure.clean.table"
_DYNAMODB_DELETES_AFTER_RUN = "dynamodb.delete.after.run.stage"
_DEFAULT_CLOSE_TIMEOUT_S = 600.0


@dataclass(frozen=True, slots=True, kw_only=True)
class BindingSettings:
    """How one job uses a binding. A timeout of ``None`` means no limit."""

    properties: Mapping[str, str]
    table: str
    fields: Sequence[str]
    clients: int
    makes_letters: bool
    """Whether the values are random, and so may be turned into letters."""
    values_have_key: bool
    are_empty_reads_misses: bool
    call_timeout_s: float | None
    close_timeout_s: float | None
    """The limit for each step after the last operation, in which a store may flush or analyze all its data."""

    @classmethod
    def from_job(cls, job: Job) -> Self:
        config, workload = job.config, job.workload
        core, declared = settings_of(workload), declared_fields(workload)
        fields = (declared and declared.names) or (core.fieldnames if core else field_names(config))
        clients = job.settings.shard.operations_in_shard(job.settings.clients)
        is_checked = bool(core and core.dataintegrity)
        timeout_s = config.number("giveupafter") or None
        sizes = {
            "threadcount": clients,
            "fieldcount": len(fields),
            "fieldlength": core.fieldlength if core else config.integer("fieldlength"),
        }
        return cls(
            properties=_properties_for_binding(job) | {name: str(size) for name, size in sizes.items()},
            table=workload.table,
            fields=fields,
            clients=clients,
            makes_letters=workload.native_source is not None and not is_checked and not job.outputs.history,
            values_have_key=is_checked,
            are_empty_reads_misses=bool(is_checked or job.needs_existing_data or job.outputs.history),
            call_timeout_s=timeout_s,
            close_timeout_s=timeout_s if config.was_set("giveupafter") else _DEFAULT_CLOSE_TIMEOUT_S,
        )


def _properties_for_binding(job: Job) -> dict[str, str]:
    config = job.config
    values = {name: config.value(name) for name in config.properties if config.was_set(name)}
    given = {name: format_value(value) for name, value in values.items() if value is not None}
    given["table"] = job.workload.table
    given["command"] = job.command
    given["dotransactions"] = format_value(job.command == "run")
    if config.boolean("dropdata") and not job.drops_table:  # bindings would also delete before a run
        del given["dropdata"]
    if job.needs_existing_data:  # a verification is no run
        given.pop(_DYNAMODB_DELETES_AFTER_RUN, None)
    return given


def check_deletes_nothing_unasked(name: str, job: Job) -> None:
    """Raise ``UsageError`` if the binding would delete data although the user has not asked for it."""
    if job.command != "load" or job.drops_table:
        return
    if name == "elastic":
        raise UsageError("each load on elastic first deletes the index; write -p dropdata=true to allow that")
    if name == "dynamodb" and _DYNAMODB_DELETES_BEFORE_LOAD not in job.config.properties:
        raise UsageError(
            "a load on dynamodb first deletes the table; write -p dropdata=true to allow that, or "
            f"-p {_DYNAMODB_DELETES_BEFORE_LOAD}=false to keep it"
        )
