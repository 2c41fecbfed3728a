"""What a load says about the table that it leaves."""

from __future__ import annotations

import json
from contextlib import asynccontextmanager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, NoReturn

import pytest
import reportkit

import ycsbpy
from ycsbpy.config import load_config, make_config
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError, NoClusterError
from ycsbpy.jobs import table_queries
from ycsbpy.jobs.finalize import with_resume_advice
from ycsbpy.jobs.job import Job
from ycsbpy.measure.count_types import ErrorCount
from ycsbpy.ops import Outcome, Result
from ycsbpy.tables.metadata.manifest import fill_config_from_dataset_manifest, properties_that_define_dataset

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path


class Failing(MemoryDriver):
    """Its connection works, but no read succeeds."""

    needs_tikv = True

    async def read(self, table: str, key: bytes, fields: object) -> Result:
        return Result(Outcome.FAILED, error="not_leader")


def test_a_description_that_cannot_be_read_is_not_taken_for_a_missing_one(monkeypatch: pytest.MonkeyPatch) -> None:
    @asynccontextmanager
    async def connected(*_: object, **__: object) -> AsyncIterator[MemoryDriver]:
        yield Failing(MemoryTables(["field0"]))

    monkeypatch.setattr(table_queries, "connect_driver", connected)
    with pytest.raises(ClusterError, match="cannot be read: not_leader"):
        table_queries.fetch_table_config("tikv", make_config({"recordcount": "100"}))
    monkeypatch.setattr(
        "ycsbpy.databases.tikv.database.TikvDatabase.find_or_start_cluster", lambda *_, **__: nullcontext()
    )
    with pytest.raises(ClusterError, match="cannot be read: not_leader"):
        ycsbpy.run("workloada", driver=Failing())
    with pytest.raises(ClusterError, match="cannot be read: not_leader"):
        ycsbpy.load("workloada", driver=Failing(), resume=True)


@pytest.mark.parametrize("error", [ClusterError("no PD responds"), NoClusterError("no --pd given")])
def test_only_without_a_cluster_there_is_no_table(monkeypatch: pytest.MonkeyPatch, error: ClusterError) -> None:
    """If PD does not answer, the table may well have a description."""

    def connected(*_: object, **__: object) -> NoReturn:
        raise error

    monkeypatch.setattr(table_queries, "connect_driver", connected)
    config = make_config({"recordcount": "100"})
    with nullcontext() if isinstance(error, NoClusterError) else pytest.raises(ClusterError, match="no PD responds"):
        assert table_queries.fetch_table_config("tikv", config) == config


def test_workers_may_reach_a_cluster_that_this_machine_cannot(monkeypatch: pytest.MonkeyPatch) -> None:
    def connected(*_: object, **__: object) -> NoReturn:
        raise ClusterError("no PD responds")

    monkeypatch.setattr(table_queries, "connect_driver", connected)
    [warning] = table_queries.fetch_table_config("tikv", make_config({"recordcount": "100"}), on_workers=True).warnings
    assert "(no PD responds), so set recordcount as for the load" in warning


def test_a_description_by_a_later_version_is_not_passed_over_in_silence() -> None:
    config = fill_config_from_dataset_manifest(make_config({"recordcount": "100"}), '{"records": 1000000}')
    assert config.warnings == (
        "this version cannot read the manifest of the table usertable, so set recordcount as for the load",
    )
    assert fill_config_from_dataset_manifest(make_config(), "").warnings == ()


def test_a_file_that_uses_a_part_of_the_table(tmp_path: Path) -> None:
    stored = {**properties_that_define_dataset(make_config({"recordcount": "1000000"})), "allrecords": 1_000_000}
    own = tmp_path / "own"
    own.write_text("recordcount=1000\n")
    config = fill_config_from_dataset_manifest(load_config([str(own)]), json.dumps(stored))
    assert config.integer("recordcount") == 1000
    part = "only the first 1,000 of 1,000,000 records of the table usertable are used"
    assert config.warnings == (f"{part} ({own}:1: recordcount)",)
    assert (
        fill_config_from_dataset_manifest(load_config(["workloada"]), json.dumps(stored)).integer("recordcount")
        == 1_000_000
    )
    assert not fill_config_from_dataset_manifest(
        load_config(overrides=["recordcount=1000"]), json.dumps(stored)
    ).warnings


@pytest.mark.parametrize(
    ("database", "kind", "missing", "is_said"),
    [
        ("tikv", "given", 5, True),
        ("tikv", "given", 0, False),
        ("tikv", "embedded", 5, False),
        ("memory", "none", 5, False),
    ],
)
def test_only_a_load_that_can_continue_says_so(database: str, kind: str, missing: int, *, is_said: bool) -> None:
    job = Job.from_config("load", database, make_config({"recordcount": "100"}))
    document = reportkit.document()
    accounting = replace(document.phases[0].accounting, planned=100, ok=100 - missing)
    phase = replace(document.phases[0], accounting=accounting)
    document = replace(
        document, phases=(phase,), cluster={"kind": kind}, warnings=(), everything=job.config.everything()
    )
    assert any("--resume" in text for text in with_resume_advice(job, document).warnings) == is_said

    rejected = replace(phase, errors=(ErrorCount("add", "FAILED", "dup_entry", 5, is_mistake=True),))
    warnings = with_resume_advice(job, replace(document, phases=(rejected,))).warnings
    assert any("remove the error's cause" in text for text in warnings) == is_said
