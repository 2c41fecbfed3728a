"""Defines ``Job``: the settings, workload and output files of one load or run."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field, fields, replace
from datetime import UTC, datetime
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from ycsbpy.config.no_effect_warnings import NoEffectWarning
from ycsbpy.config.origins import Origin
from ycsbpy.config.outputs import OutputSettings
from ycsbpy.config.properties import PROPERTY_TABLE, names_with_role
from ycsbpy.config.property_class import AUTO_CLIENTS, Role
from ycsbpy.config.settings import Command, RunSettings, WorkloadSettings
from ycsbpy.drivers.registry import declared_database
from ycsbpy.errors import UsageError
from ycsbpy.jobs.journal import PartialResultsJournal
from ycsbpy.measure.objectives import Objective, PeriodObjective, parse_slos, resolve_slo_operations
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.ops import OpKind, Phase
from ycsbpy.report.document import Document, environment
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.originals import name_distributions
from ycsbpy.workload.registry import ConfigWithWorkload, make_workload, settings_of
from ycsbpy.workload.table_override import warnings_if_table_option_ignored
from ycsbpy.workload.user_errors import check_draw_method

if TYPE_CHECKING:
    from collections.abc import Awaitable, Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.baseline import Baseline
    from ycsbpy.jobs.during_plan import DuringPlan
    from ycsbpy.jobs.ingest_batches import IngestBatches
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.facts import JobFacts
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.storage.overwrite_checks import PathWithDescription
    from ycsbpy.runner.phase_runner import CapacitySearchFunction, PhaseWatcher
    from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

Notify = Callable[[str], None]
"""A callback that shows a status message to the user."""

JobExecutor = Callable[..., Coroutine[Any, Any, "Document"]]
"""A function that runs a job, in this process or on workers. It takes the arguments of ``run_job_async``."""

_RECORD_FORMAT_NAMES = {"table", "insertstart", "insertcount", "fieldnames", *names_with_role(Role.KEYS, Role.RECORDS)}
_get_record_format_settings = attrgetter(*_RECORD_FORMAT_NAMES & {each.name for each in fields(WorkloadSettings)})
_CONFIG_DERIVED_JOB_FIELDS = ("config", "settings", "seed", "adapter", "outputs", "warnings")
_SEED_BITS = 53
"""The size of a random seed. Tools like jq round larger numbers in JSON."""


@dataclass(frozen=True, slots=True)
class IncompleteJobConfig:
    """A job's incomplete configuration, with the callbacks that complete it once the database is connected.

    - ``user_supplied_config``: the properties that the user has set.
    - ``complete_from_database``: adds the properties that the load stored in the database, such as ``recordcount``.
    - ``build_job``: builds the final job from the completed configuration.
    """

    user_supplied_config: Config
    complete_from_database: Callable[[Driver | SyncDriver, BenchmarkTable, Config], Awaitable[Config]]
    build_job: Callable[[Config], Job]
    error_if_still_incomplete: UsageError | None = None
    """The error to raise if required properties, such as ``recordcount``, cannot be read from the database. ``None`` if
    the user has set them all."""


@dataclass(frozen=True, slots=True)
class Job:
    """The immutable specification of one load or run.

    - ``driver``: an open driver passed by a library user. If ``None``, the configuration selects the driver.
    - ``warnings``: messages about settings that are valid but probably unintended.
    - ``needs_existing_data``: whether the job verifies data that were written earlier. Such a job raises
      ``ClusterError`` rather than fall back to a new, temporary database.
    - ``baseline``: the earlier reports to compare the result with.
    - ``json_file``, ``html_file``, ``junit_file``: where to save the report.
    """

    command: Command
    database: str
    config: Config
    settings: RunSettings
    seed: int
    adapter: WorkloadAdapter
    driver: DriverBase | None = None
    outputs: OutputSettings = field(default_factory=OutputSettings)
    warnings: tuple[str, ...] = ()
    slos: tuple[Objective, ...] = ()
    needs_existing_data: bool = False
    watchers: tuple[PhaseWatcher, ...] = ()
    """The command's own watchers, which run closest to the clients. ``jobs/participants.py`` lists all."""
    capacity_search: CapacitySearchFunction | None = None
    """A search for the highest throughput that meets the SLOs. If set, its trials replace the single measured phase."""
    during: DuringPlan | None = None
    """The commands to run during the measured phase."""
    json_file: str = ""
    html_file: str = ""
    junit_file: str = ""
    recovery_journal: PartialResultsJournal = field(default_factory=PartialResultsJournal)
    baseline: Baseline | None = None
    preload_record_count: int | None = None
    """The number of records to insert before a run is measured.

    ``None`` selects the default: load all records if the database was started for this job, and none otherwise.
    """
    extra_input_files: tuple[PathWithDescription, ...] = ()
    """Input files that the configuration does not name, such as a trace."""
    config_to_complete_from_db: IncompleteJobConfig | None = None
    on_config_completed: Callable[[Job], None] = lambda _: None
    """A callback that receives the final job, if that takes settings from the database."""
    skipped_records: MissingRecordRanges = field(default_factory=MissingRecordRanges)
    """The records that a verification skips, because their inserts were never acknowledged."""
    reads_per_batch: int = 1
    """How many reads a verification sends together; see ``PhasePlan.reads_per_batch``."""
    ingest_method: IngestMethod | None = None
    """How a load with ``--ingest`` writes its records. It is chosen once the database is connected."""

    @classmethod
    def from_config(
        cls,
        command: Command,
        database: str,
        config: Config,
        *,
        driver: DriverBase | None = None,
        workload: Workload | None = None,
        paced: bool = False,
    ) -> Job:
        """Build a job from a configuration, choosing a random seed if none is set.

        Set ``paced`` if the caller will choose target rates later, as a capacity search does. Raises ``UsageError`` for
        invalid settings.
        """
        if config.text("history"):
            from ycsbpy.history.recorder import config_for_linearizability_check

            config = config_for_linearizability_check(config)
        if isinstance(config, ConfigWithWorkload):
            config = config.with_load_or_run_defaults(command)
        if command == "load" and config.value("shard") is not None:
            config = config.without("deleteproportion")  # shards refuse it, but it is meant for the run
        slos = parse_slos(config)
        if command == "run" and not config.was_set("allowerrors") and any(one.name == "errors" for one in slos):
            config = config.with_value("allowerrors", "100%", "the SLO for errors")  # the SLO is the limit
        settings = RunSettings.from_config(config, command, paced=paced)
        is_auto = config.value("threadcount") == AUTO_CLIENTS
        if settings.clients < settings.shard.count and not is_auto:
            config = _ensure_thread_for_each_shard(config, settings.shard.count)
            settings = replace(settings, clients=settings.shard.count)
        seed = secrets.randbits(_SEED_BITS) if settings.seed is None else settings.seed
        is_object = workload is not None
        if workload is None:
            workload = make_workload(config, seed)
            workload = adapt(workload).workload_for_run() if command == "run" else workload
        else:
            check_draw_method(type(workload))
        if is_auto:
            from ycsbpy.jobs.auto_clients import max_auto_clients

            settings = replace(settings, clients=max_auto_clients(config, settings, workload))
        phase = Phase.LOAD if command == "load" else Phase.RUN
        names = workload.operation_names(phase)
        if not names:
            lacks = "operation to run; in a scenario, write @NAME.operation above a function, with a weight above 0"
            if command == "load":
                lacks = "load step; run it without a load"
            raise UsageError(f"this workload has no {lacks}")
        if command == "run":  # a load may share its file with a run
            slos = resolve_slo_operations(slos, names)
        outputs = OutputSettings.from_config(config)
        workload_warnings = (*workload.warnings, *warnings_if_table_option_ignored(workload, config))
        warnings = dict.fromkeys((*config.warnings, *settings.warnings, *workload_warnings, *outputs.warnings))
        job = cls(
            command=command,
            database=database,
            config=config,
            settings=settings,
            seed=seed,
            adapter=adapt(workload, is_ready_made=is_object),
            driver=driver,
            outputs=outputs,
            warnings=tuple(warnings),
            slos=slos,
        )
        if job.ingests:
            from ycsbpy.jobs.ingest_batches import IngestBatches

            # Use the default batch size and clients until the server is known. The checks and the driver need them.
            return job.with_ingest_batches(IngestBatches(), can_batch=job.declared_database.batches)
        return job

    def with_ingest_batches(self, batches: IngestBatches, *, can_batch: bool) -> Job:
        """Return the ingest with these batches and clients, unless the user has chosen others."""
        from ycsbpy.jobs.ingest_batches import config_with_batches

        if (core := self.adapter.core) is None or not self.adapter.can_be_ingested:
            return self  # it will be refused
        config = config_with_batches(self.config, core.settings, batches, can_batch=can_batch)
        settings = replace(
            self.settings, batch_size=config.integer("batch.size"), clients=config.integer("threadcount")
        )
        adapter = adapt(core.from_config(config, self.seed))
        return replace(self, config=config, settings=settings, adapter=adapter)

    def with_resolved_config(self, config: Config) -> Job:
        """Rebuild the job with a ``config`` that has been completed from the table's stored metadata.

        Raises ``UsageError`` if the completed settings are invalid.
        """
        deferred, job = self.config_to_complete_from_db, replace(self, config_to_complete_from_db=None)
        assert deferred is not None
        if config != deferred.user_supplied_config or deferred.error_if_still_incomplete is not None:
            new = deferred.build_job(config)
            job = replace(job, **{name: getattr(new, name) for name in _CONFIG_DERIVED_JOB_FIELDS})
        self.on_config_completed(job)
        return job

    @property
    def workload(self) -> Workload:
        return self.adapter.workload

    @property
    def can_remake_workload(self) -> bool:
        """Whether ``config`` is enough to create the workload again."""
        return self.adapter.ready_made is None

    @property
    def whole_phase_slos(self) -> tuple[Objective, ...]:
        """The SLOs that name no period."""
        return tuple(slo for slo in self.slos if not isinstance(slo, PeriodObjective))

    @property
    def database_config(self) -> Config:
        """The configuration for the driver and its checks, with the table that the workload uses."""
        if self.workload.table == self.config.text("table"):
            return self.config
        return self.config.with_value("table", self.workload.table, type(self.workload).__name__)

    @property
    def has_auto_clients(self) -> bool:
        """Whether clients start on demand. ``settings.clients`` is then their limit."""
        return self.config.value("threadcount") == AUTO_CLIENTS

    @property
    def declared_database(self) -> Database:
        """What is known about the database before a driver is chosen."""
        return declared_database(self.database, self.driver)

    @property
    def drops_table(self) -> bool:
        """Whether this is a load that drops the table first (``dropdata``), on a database that supports that."""
        config = self.config
        if config.is_through_link and self.declared_database.traits.link_ignores_dropdata:
            return False
        return self.command == "load" and config.boolean("dropdata") and not config.properties["dropdata"].ignored

    @property
    def loads_table(self) -> bool:
        """Whether this is a load, or a replay that first loads the records of its trace."""
        return self.command == "load" or bool(self.preload_record_count)

    @property
    def should_pre_split_table(self) -> bool:
        """Whether this is a load that pre-splits its table."""
        return self.command == "load" and self.settings.pre_split != 1

    @property
    def measured_phase(self) -> Phase:
        return Phase.LOAD if self.command == "load" else Phase.RUN

    @property
    def ingests(self) -> bool:
        """Whether this is a load with ``--ingest``."""
        return self.command == "load" and self.config.boolean("load.ingest")

    @property
    def loads_by_key_ranges(self) -> bool:
        """Whether this is an ingest that sends files or sorts its records."""
        return self.ingest_method in (IngestMethod.FILES, IngestMethod.KEY_ORDER)

    @property
    def expects_all_records_to_exist(self) -> bool:
        """Whether every record that a run reads must exist: no operation deletes records, and they do not expire."""
        return self.command == "run" and self.workload.finds_all and not self.config.integer("tikv.ttl")

    @property
    def may_write(self) -> bool:
        reads = {OpKind.READ.name, OpKind.BATCH_READ.name, OpKind.SCAN.name}
        if self.loads_table:
            return True
        return any(name not in reads for name in self.workload.operation_names(Phase.RUN))

    @property
    def config_matches_workload(self) -> bool:
        """Whether ``config`` matches the table name, record count and record format that the workload really uses.

        This can be false for a custom ``Workload``, which may ignore ``config``. Values that do not match are never
        saved as table metadata, because they would mislead later runs.
        """
        if not self.can_remake_workload and (own := settings_of(self.workload)):
            named = WorkloadSettings.from_config(self.config)
            return self.workload.describes_table and _get_record_format_settings(own) == _get_record_format_settings(
                named
            )
        return self.workload.describes_table and self.workload.table == self.config.text("table")

    def non_default_properties(self) -> dict[str, str]:
        """Return the non-default properties that affect this job.

        This excludes ``operationcount`` in a timed run, and a scenario's TiKV-only settings on other databases.
        """
        chosen = self.config.non_default()
        if self.command == "run" and self.settings.max_operations is None:
            chosen.pop("operationcount", None)
        for name in self.adapter.properties_ignored_by_database(self.database, self.driver):
            chosen.pop(name, None)
        return chosen

    def properties_for_display(self, *, include_defaults: bool = False) -> dict[str, str]:
        """Return the settings to show to the user.

        Settings with default values are omitted unless ``include_defaults`` is set. The command, the seed and the
        compatibility mode (``profile``) are always included. The batches and clients that an ingest chooses are not,
        because they depend on the server; its result has them.
        """
        shown = self.config.everything() if include_defaults else self.non_default_properties()
        for name in ("batch.size", "threadcount"):
            if self.config.origin(name) is Origin.INGEST:
                shown.pop(name, None)
        return {**shown, "command": self.command, "profile": self.config.text("profile"), "seed": str(self.seed)}

    def build_report(
        self,
        phases: Iterable[Summary],
        *,
        cluster: Mapping[str, str] | None = None,
        driver: Mapping[str, str] | None = None,
        warnings: Iterable[str] = (),
        facts: JobFacts | None = None,
        events: Iterable[ClusterEvent] = (),
    ) -> Document:
        """Build the job's report from the summaries of its phases. It has only facts, until ``conclude`` reads it."""
        context = environment(self.config.secret_names())
        if not self.can_remake_workload:  # then the properties do not say what was measured
            context["workload_class"] = type(self.workload).__name__
        context |= self.adapter.list_parameters(self.config)
        settings = settings_of(self.workload)
        if settings and (original := name_distributions(settings, self.command, self.config)):
            context["distributions"] = original
        warnings = tuple(warnings)
        for warning in (*self.warnings, *warnings):
            if isinstance(warning, NoEffectWarning):
                context.setdefault("unused_settings", {}).update(warning.reasons)
        added = (entry for name, entry in self.config.properties.items() if name not in PROPERTY_TABLE)
        if names := [entry.name for entry in added if not entry.affects_result]:  # a reader may lack the driver
            context["not_affecting"] = " ".join(names)
        return Document(
            command=self.command,
            database=str(self.database),
            profile=self.config.text("profile"),
            seed=self.seed,
            config=self.non_default_properties(),
            everything=self.config.everything(),
            cluster=cluster or {},
            driver=driver or {},
            phases=tuple(phases),
            warnings=warnings,
            events=tuple(events),
            environment=context,
            written_at=datetime.now(UTC).isoformat(timespec="seconds"),
            _facts=facts,
        )


def _ensure_thread_for_each_shard(config: Config, shards: int) -> Config:
    """Increase ``threadcount`` to the number of shards. A shard without a client would never run its operations."""
    if config.was_set("threadcount"):
        reason = f"each of the {shards} shards needs a client, so there are {shards}"
        config = config.with_warning(str(config.error("threadcount", reason)))
    return config.with_value("threadcount", str(shards), "--shard")
