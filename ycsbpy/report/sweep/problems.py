"""Collects the failures and the caveats of a sweep's runs. Each appears once, however many variants it concerns."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.comparison.caveats import list_caveats, unequal_clients_warning
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.config.values import printable
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem, worst_first
from ycsbpy.report.sweep.comparability import find_equivalent_variants, server_choice
from ycsbpy.report.sweep.short_names import describe_variants
from ycsbpy.report.sweep.variants import SERVER_COLUMN_NAME, named_runs
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.report.sweep.variant_pairs import VariantPair
    from ycsbpy.report.sweep.variants import SweepVariant


def list_problems_of_runs(rows: Sequence[SweepVariant]) -> Iterator[tuple[str, Problem]]:
    """Yield each variant's worst failure, the failed operations of the others, and each kind of warning.

    Each comes after the name of the variants that have it.
    """
    started = [row for row in rows if row.points]
    failed: dict[str, list[SweepVariant]] = {}
    warned: dict[str, dict[str, Problem]] = {}
    for row in rows:
        for failure in worst_first(row.failures)[:1]:
            failed.setdefault(str(failure), []).append(row)
        for warning in (warning for point in row.points for warning in point.warnings):
            warned.setdefault(warning.kind, {})[row.name] = warning
    for alike in failed.values():
        yield describe_variants(alike, rows), worst_first(alike[0].failures)[0]
    if with_errors := [row for row in rows if not row.failures and any(point.errors for point in row.points)]:
        errors = format_count(sum(point.errors for row in with_errors for point in row.points), "operation")
        yield (
            describe_variants(with_errors, started),
            make_problem(ProblemKind.OPERATIONS_FAILED, f"{errors} in all", is_warning=True),
        )
    for found in warned.values():
        (name, first), *_ = found.items()
        whose = describe_variants([row for row in rows if row.name in found], started)
        yield (f"{whose}, for example {name}" if len(set(map(str, found.values()))) > 1 else whose), first


def list_caveats_of_sweep(
    rows: Sequence[SweepVariant], pairs: Sequence[VariantPair], *, is_sweep: bool
) -> Iterator[Problem]:
    """Yield a warning for each difference that makes comparing the runs unfair."""
    runs, varied = [run for row in rows for run in named_runs(row)], rows[0].values
    yield from list_caveats(runs, varied, partial(_name_runs, rows))
    texts = [*_mixed_servers(rows, is_sweep=is_sweep), *_unequal_pairs(pairs)]
    if is_sweep:
        texts += _unplanned_differences(runs, list(varied))
    yield from (make_problem(ProblemKind.UNEQUAL_RUNS, text) for text in texts)
    for reason in dict.fromkeys(find_equivalent_variants(rows).values()):
        yield make_problem(ProblemKind.SAME_WORK, f"{reason}, so the differences between its values are noise")


def _name_runs(rows: Sequence[SweepVariant], chosen: Sequence[Run], among: Sequence[Run]) -> str:
    def variants_of(runs: Sequence[Run]) -> list[SweepVariant]:
        names = {run.file for run in runs}
        return [row for row in rows if row.name in names]

    return describe_variants(variants_of(chosen), variants_of(among)) if chosen else ""


def _mixed_servers(rows: Sequence[SweepVariant], *, is_sweep: bool) -> Iterator[str]:
    """Yield the versions or builds of each server that has had several, although it was to stay the same."""
    groups: dict[object, list[SweepVariant]] = {}
    for row in rows:
        groups.setdefault(server_choice(row.values) if is_sweep else row.name, []).append(row)
    for group in groups.values():
        runs = [point for row in group for point in row.points if point.figures]
        versions = {run.build or run.server_version: run.server_version for run in runs if run.server_version}
        if len(versions) > 1:
            names, listed = describe_variants(group, rows), "; ".join(map(printable, versions.values()))
            yield f"{names}: the runs report several versions of the server, which was not to vary: {listed}"


def _unequal_pairs(pairs: Sequence[VariantPair]) -> Iterator[str]:
    """Yield how the work and the clients of two servers differ, each for the first such row."""
    work = {new.name: one.work_difference for _, new, one in pairs if not (one.conditions and one.obstacles)}
    clients = {
        new.name: unequal_clients_warning([run.client_size for run in (*old.points, *new.points)])
        for old, new, _ in pairs
    }
    for found in (work, clients):
        if texts := [f"{name}: {text}" for name, text in found.items() if text]:
            yield texts[0] + (f" (also {format_count(len(texts) - 1, 'other row')})" if texts[1:] else "")


def _unplanned_differences(runs: Sequence[Run], varied: Sequence[str]) -> Iterator[str]:
    differing = differing_settings([run.settings for run in runs])
    for setting, variables in (
        ("recordcount", ["recordcount"]),
        ("cluster", ["tikv.pd", "database", SERVER_COLUMN_NAME]),
    ):
        if setting in differing and {*variables, "file"}.isdisjoint(varied):
            yield f"they differ in {setting}, which was not to vary"
    if len({run.ycsbpy_build for run in runs} - {""}) > 1:
        yield "several versions of ycsbpy made them; another --out repeats them all"
