"""Gives each run of a sweep its table: the user's if that fits and keeps its size, and otherwise one that the sweep
loads and later drops."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.commands.drop import drop
from ycsbpy.config.property_class import Section
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.experiment.plan import checksum
from ycsbpy.jobs.bench import verdict
from ycsbpy.jobs.database import database_of
from ycsbpy.jobs.described_job import LoadComplete, resumed_job
from ycsbpy.jobs.existing_table import ask, is_empty, stored_description
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.measure.mistakes import MistakeError, mistakes_among
from ycsbpy.ops import Phase
from ycsbpy.report.sweep_state import OwnTable
from ycsbpy.scenario.model_identity import CHECKSUM, IDENTITIES
from ycsbpy.tables.description import Description, is_explicit
from ycsbpy.tables.which_life import life_of
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.given_table import with_default_table
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.experiment.folder import Folder
    from ycsbpy.experiment.plan import Case, Plan
    from ycsbpy.jobs.job import Say
    from ycsbpy.report.document import Document

__all__ = ["Tables"]

_PLACE = ("tikv.pd", "tikv.type", "tikv.apiversion", "tikv.keyspace", "tikv.cf", "table")
_KEEP_THE_SIZE = {"READ", "UPDATE", "SCAN", "READ_MODIFY_WRITE", "BATCH_READ", "BATCH_UPDATE"}
_ALSO_FOR_LOADS = ("presplit", "giveupafter", "core_workload_insertion")
_LOADERS = "64"
_SWEEP = "the sweep"


class Tables:
    """The tables of a sweep. Variants with the same ``key`` share one."""

    def __init__(self, plan: Plan, folder: Folder, perform: Callable[[Job], Awaitable[Document]], say: Say) -> None:
        self._options = plan.options
        self._folder, self._state = folder, folder.state
        self._perform, self._say = perform, say
        self.key = {case: checksum(_records(case.config), _place(case)) for case in plan.cases}
        self.users = {key: case for case, key in self.key.items()}
        """One variant for each table."""
        self._runs = plan.runs
        self._told: set[str] = set()
        records = [_records(case.config) for case in plan.cases]
        self._are_alike = all(each == records[0] for each in records)

    def check(self, case: Case, config: Config) -> None:
        """Raise ``UsageError`` if neither the variant nor the user's table says how many records there are, or
        if the sweep would have to replace tables that it has not loaded."""
        self._check_deletes(case, config)
        has_to_create = _own_tables(config) and case.job.workload.needs_load and not self._state.tables
        if has_to_create and not self._like_users_table(case.database, config)[1]:
            _check_names_are_free(case.database, config)
        if not config.integer("recordcount") and case.job.workload.operation_names(Phase.LOAD):
            config, fits = self._like_users_table(case.database, config)
            if not fits:
                Job.of("load", case.database, _for_load(config))

    def _check_deletes(self, case: Case, config: Config) -> None:
        """Refuse runs after oltp's test ``delete`` on the user's tables. Missing rows would make those runs faster."""
        if case.identity is not IDENTITIES["oltp"] or self._options.reload == "never":
            return
        *earlier, _ = (
            run.case for run in self._runs if run.case.identity is case.identity and run.case.address == case.address
        )
        if not any("delete" in each.job.workload.operation_names(Phase.RUN) for each in earlier):
            return
        if not case.job.workload.needs_load or self._like_users_table(case.database, config)[1]:
            raise UsageError(
                "the test delete would remove rows that later runs need, and a sweep does not reload your tables; "
                "run delete once and last, let the sweep load its own tables, or accept this with --reload never"
            )

    async def drop_earlier(self, config_of: Callable[[Case], Config]) -> None:
        """Drop the tables that an earlier release has loaded for these variants. No variant has their keys, because
        keys change with the properties that a driver has."""
        if not self._folder.has_same_variants:
            return
        for key in sorted(self._state.tables.keys() - self.users.keys()):
            for case in self.users.values():
                own = self._at(config_of(case), self._state.tables[key])
                if case.has_tables and await asyncio.to_thread(stored_description, case.database, own) is not None:
                    await self._drop(case, own)
            del self._state.tables[key]

    async def prepared(self, case: Case, config: Config) -> Config:
        """Return the configuration of a run with its table, which is loaded. Raises ``YcsbpyError``."""
        if _own_tables(config) and not case.job.workload.needs_load:  # they are an application's
            return config
        database, key = case.database, self.key[case]
        grows = _may_change_size(case)
        spoils = self._options.reload == "always" or (grows and self._options.reload == "changed")
        config, fits = await asyncio.to_thread(self._like_users_table, database, config)
        if fits and (_own_tables(config) or not (spoils or grows)):  # a scenario's own tables can exist only once
            if key not in self._told:
                self._told.add(key)
                self._say(_using_line(config))
                if self._options.reload == "always":
                    self._say("warning: --reload always has no effect on tables that you have loaded; drop them first")
            return config
        if key not in self._state.tables and await asyncio.to_thread(_has_loaded_unnamed, database, config):
            if spoils or not fits:
                self._say("the scenario's tables can exist only once, so your load is repeated")
                await self._perform_load(Job.of("load", database, _for_load(config)))
            return config
        if self._keeps_its_table(config):
            await self._load_class_table(case, config)
            return config
        table = self._state.tables.get(key)
        if table and (table.state == "changed" or await asyncio.to_thread(is_empty, database, self._at(config, table))):
            await self.drop(case, config)
        if key not in self._state.tables or self._state.tables[key].state == "loading":
            await self._free_names(case)
            if key not in self._state.tables and _own_tables(config):
                await asyncio.to_thread(_check_names_are_free, database, config)
            await self._load(case, config)
        return self._at(config, self._mark(key, "changed" if spoils else "ready"))

    async def _free_names(self, case: Case) -> None:
        """Drop the tables of other variants whose names this variant's load needs."""
        for other in self.users.values():
            if self.key[other] != self.key[case] and _may_share_names(other, case) and other.address == case.address:
                await self.drop(other, other.config)

    async def drop(self, case: Case, config: Config) -> None:
        """Drop the table that the sweep made for a variant, if there is one. Raises ``YcsbpyError``."""
        if (key := self.key[case]) in self._state.tables:
            await self._drop(case, self._at(config, self._mark(key, "changed")))
            self.forget(case)

    async def _drop(self, case: Case, own: Config) -> None:
        if self._keeps_its_table(own):  # an earlier release has noted a table that it never made
            return
        table = make_workload(own, 0).table  # a class may add a suffix to the name
        own = with_default_table(own, table, _SWEEP)
        self._say(f"dropping {_tables_text(case.database, own, table)}")
        has_any_keys = not isinstance(case.job.workload, CoreWorkload)
        dropped = await asyncio.to_thread(drop, case.database, own, all_keys=has_any_keys, say=self._say)
        for remark in str(dropped).splitlines()[1:]:
            self._say(remark)

    def forget(self, case: Case) -> None:
        """The table of this variant is gone."""
        if self._state.tables.pop(self.key[case], None):
            self._folder.save()

    def _keeps_its_table(self, config: Config) -> bool:
        """Whether the workload is a class that ignores the sweep's name for a table. Its table is the user's."""
        named = self._at(config, OwnTable(0, "loading"))
        return named.text("table") not in make_workload(named, 0).table

    async def _load_class_table(self, case: Case, config: Config) -> None:
        """Such a table cannot be replaced, so each run gets its records by writing them again."""
        workload = case.job.workload
        name = f"{type(workload).__name__} keeps its own table {printable(workload.table)}"
        if name not in self._told:
            self._told.add(name)
            self._say(f"{name}, which the sweep does not drop")
        if workload.operation_names(Phase.LOAD):
            await self._perform_load(Job.of("load", case.database, _for_load(config)))

    def _like_users_table(self, database: str, config: Config) -> tuple[Config, bool]:
        """Take what the user has not set from the table that ``run`` would use, and say whether that table fits. If
        the records vary, no variant uses it: an old table would compete with new ones."""
        stored = stored_description(database, config)
        if stored is None or not stored.applies_to(config):
            fits = stored is None and (config.was_set("table") or config.boolean("ignoremanifest"))
            fits = fits and not _own_tables(config)  # they may be those that this sweep has loaded
        else:
            values = {**stored.properties, **stored.of_load}
            given = config.everything()
            values |= {name: given[name] for name in given if is_explicit(config, name)}
            config = stored.taken(config, values, "")
            wanted = Description.of(config)
            unknown = [name for name in stored.unknown_parameters(config) if not is_explicit(config, name)]
            known = {name: text for name, text in wanted.properties.items() if name not in unknown}
            fits = (
                known == {**stored.properties, **stored.subset_for(config)}
                and stored.of_load.items() <= wanted.of_load.items()
            )
            fits = fits and not config.was_set("presplit")
        return config, fits and self._are_alike and not is_empty(database, config)

    async def _load(self, case: Case, config: Config) -> None:
        database, key = case.database, self.key[case]
        can_resume = key in self._state.tables and case.job.follows_properties and not config.boolean("ignoremanifest")
        if key not in self._state.tables:
            self._state.loads += 1
            self._state.tables[key] = OwnTable(self._state.loads, "loading")
        config = _for_load(self._at(config, self._mark(key, "loading")))
        if not case.job.workload.operation_names(Phase.LOAD):
            return
        if can_resume:
            try:
                with suppress(LoadComplete):
                    await self._perform_load(await asyncio.to_thread(resumed_job, database, config))
            except UsageError as error:  # the table is the sweep's own, so it need not ask
                self._say(f"its load cannot be continued, so it begins again ({error})")
                await self._drop(case, config)
            else:
                return
        await self._perform_load(Job.of("load", database, config))

    async def _perform_load(self, job: Job) -> None:
        records = phase_plans(job, load_first=False)[-1].count or 0
        self._say(f"loading {records:,} records into {_tables_text(job.database, job.config, job.workload.table)}")
        document = await self._perform(job)
        if mistakes := mistakes_among(document.headlines):
            raise MistakeError(mistakes, job.config.files)
        if (error := verdict(document)) is not None:
            raise type(error)(f"its table was not loaded: {error}")

    def _mark(self, key: str, state: str) -> OwnTable:
        """Note what will happen to a table before it does, in case the sweep is killed."""
        table = self._state.tables[key] = OwnTable(self._state.tables[key].number, state)
        self._folder.save()
        return table

    def _at(self, config: Config, table: OwnTable) -> Config:
        return with_default_table(config, self._state.table_name(table), _SWEEP)


def _may_change_size(case: Case) -> bool:
    """Whether a run may add or remove records. A user's scenario is assumed to do so."""
    operations = set(case.job.workload.operation_names(Phase.RUN))
    if case.identity is IDENTITIES["oltp"]:  # its other tests insert each row that they delete
        return bool(operations & {"insert", "delete"})
    return not operations <= _KEEP_THE_SIZE


def _own_tables(config: Config) -> set[str]:
    """The tables that the statements of a scenario name, whatever ``table`` is."""
    return set(life_of(config).tables)


def _has_unnamed_tables(database: str, config: Config) -> bool:
    """Whether a scenario's schema may create tables, although it has no ``tables=``."""
    life = life_of(config)
    return life.has_schema and not life.tables and database_of(database, config).capabilities.own_tables is not None


def _has_loaded_unnamed(database: str, config: Config) -> bool:
    if not _has_unnamed_tables(database, config):
        return False
    return ask(database, config, None, lambda _, table: life_of(config).has_loaded_unnamed(table), False)


def _may_share_names(first: Case, second: Case) -> bool:
    """Whether the loads of two variants cannot exist at the same time."""
    if _own_tables(first.config) & _own_tables(second.config):
        return True
    return all(_has_unnamed_tables(case.database, case.config) for case in (first, second))


def _check_names_are_free(database: str, config: Config) -> None:
    """Raise ``UsageError`` if the tables of a scenario exist, since the sweep cannot give its own ones other names."""
    if existing := ask(database, config, None, lambda _, table: life_of(config).loaded_tables_text(table), ""):
        raise UsageError(
            f"the sweep has to load data of its own, and does not replace {existing} of your load; run ycsbpy drop "
            "with this scenario first, or use another database"
        )


def _tables_text(database: str, config: Config, table: str) -> str:
    """Name what holds the records. For a scenario with tables of its own, ``table`` only names the metadata."""
    if _own_tables(config) or _has_unnamed_tables(database, config):
        return "the scenario's tables"
    return f"the table {printable(table)}"


def _using_line(config: Config) -> str:
    if names := sorted(_own_tables(config)):
        return f"using your {printable(', '.join(names), 400)}; each run finds the changes of those before it"
    return f"using your table {printable(config.text('table'))}"


def _place(case: Case) -> list[object]:
    return [*map(case.config.value, _PLACE), *case.server]


def _records(config: Config) -> tuple[object, ...]:
    """All that decides what a load writes."""
    return Description.of(config), config.value("presplit"), config.everything().get(CHECKSUM)


def _for_load(config: Config) -> Config:
    """A load is not measured, and has none of the run's limits."""
    of_runs = (name for name, entry in config.properties.items() if entry.section in (Section.RUN, Section.MEASUREMENT))
    config = config.without(*(name for name in of_runs if not name.startswith(_ALSO_FOR_LOADS)))
    return config.with_value("threadcount", _LOADERS, _SWEEP).with_value("diagnosis", "false", _SWEEP)
