"""The report of ``ycsbpy chaos`` contains the results of its checks."""

from __future__ import annotations

from dataclasses import replace

import reportkit

from ycsbpy.conclusion.report import conclude
from ycsbpy.config.values import AllowedErrors
from ycsbpy.databases.tikv.chaos import run_consistency_checks
from ycsbpy.errors import ClusterError, DataIntegrityError, UsageError
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.facts import Limits, with_facts
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.formatting.details import format_report_footer
from ycsbpy.report.page.run_report import render_run_report


def fails_with(error: Exception) -> str:
    raise error


def test_what_was_proven_and_what_was_not() -> None:
    checks = (
        lambda: fails_with(ClusterError("a store is missing")),
        lambda: "nothing is lost",
        lambda: fails_with(DataIntegrityError("a record is old")),
    )
    run = reportkit.document()
    document = run_consistency_checks(
        checks, replace(run, events=(*run.events, ClusterEvent(0, "fault", "chaos: kill store 1")))
    )
    assert document.exit_code == 3
    assert str(document.headlines[0]) == "Not proven: a record is old"
    assert "Not proven: a store is missing" in map(str, document.headlines)
    assert ("Proven", "after 1 fault, nothing is lost") in format_report_footer(document)
    assert from_json(to_json(document)).proofs == ("after 1 fault, nothing is lost",)
    assert render_run_report(document).count("Proven: after 1 fault, nothing is lost") == 1
    assert run_consistency_checks(checks[:2], reportkit.document()).exit_code == 4


def test_the_page_begins_with_the_verdict_and_does_not_contradict_it() -> None:
    run = reportkit.document()
    at_ns = run.phases[0].started_wall_ns + 10**9
    kinds = ("fault", "lost", "replicas")
    phase = with_facts(run.phases[0], limits=Limits(allowed_errors=AllowedErrors(percent=100)))
    run = conclude(
        replace(run, phases=(phase,), events=tuple(ClusterEvent(at_ns, kind, f"chaos: {kind}", 1) for kind in kinds))
    )
    assert run.phases[0].recovery.replicas_missing
    page = render_run_report(run_consistency_checks([lambda: "the replicas are complete"], run))
    assert '<h1 class="good">The cluster survived 1 fault' in page
    assert "still missing" not in page
    page = render_run_report(
        run_consistency_checks([lambda: fails_with(ClusterError("no leader")), lambda: "nothing is lost"], run)
    )
    assert '<h1 class="bad">Not proven: no leader' in page
    assert "still missing" in page


def test_a_log_that_could_not_be_written_is_a_failure_of_the_run() -> None:
    document = run_consistency_checks([lambda: fails_with(UsageError("run.acks: it is empty"))], reportkit.document())
    assert (document.exit_code, str(document.headlines[0])) == (1, "Not proven: run.acks: it is empty")


def test_an_interrupted_run_is_not_checked() -> None:
    document = reportkit.document()
    interrupted = replace(document, phases=(replace(document.phases[0], stopped_by="interrupt"),))
    assert run_consistency_checks([lambda: "proven"], interrupted).proofs == ()
