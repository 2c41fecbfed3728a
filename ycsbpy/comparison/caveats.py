"""The reasons to doubt a comparison or a sweep. Each rule looks at all runs, and names those that it concerns."""

from typing import TYPE_CHECKING

from ycsbpy.comparison.periods import period_warnings
from ycsbpy.comparison.run import is_client_limited
from ycsbpy.comparison.settings import (
    INGEST_SETTINGS,
    TLS_PROPERTIES,
    differing_settings,
    differing_values,
    scenarios_with_changed_statements,
)
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.store_info import diff_stores
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, CHECKSUM_PROPERTY
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence

    from ycsbpy.comparison.run import ClientImplementation, ClientSize, Run
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.server_info import DatabaseSetup

    NameRuns = Callable[[Sequence[Run], Sequence[Run]], str]
    """Names some runs among those that a rule looks at; empty for none."""

_MAX_DIFFERENCES_SHOWN = 12
_PLACES_BY_ENGINE = {"native": "in the native engine", "python": "in Python", "mixed": "partly in Python"}


def _list_files(chosen: Sequence[Run], _among: Sequence[Run]) -> str:
    return format_truncated_list(run.file for run in chosen)


def list_caveats(runs: Sequence[Run], varied: Collection[str] = (), name: NameRuns = _list_files) -> Iterator[Problem]:
    """Yield the warnings that hold for any set of runs. The settings in ``varied`` differ on purpose."""
    measured = [run for run in runs if run.figures]
    rules = (
        (ProblemKind.UNEQUAL_RUNS, describe_changed_scenarios(measured, varied, name)),
        (ProblemKind.UNEQUAL_RUNS, _unequal_connections_and_loads(measured, varied, name)),
        (ProblemKind.LIMITED_BY_THE_CLIENT, _limited_clients(measured, name)),
        (ProblemKind.BUSY_MACHINE, _busy_machines(measured, name)),
        (ProblemKind.UNEQUAL_WRITES, _unequal_durability(measured, name)),
        (ProblemKind.UNEQUAL_SERVERS, _unequal_servers(measured)),
        (ProblemKind.DIFFERENT_PATHS, _different_paths(measured, name)),
        (ProblemKind.NOT_A_BENCHMARK, _embedded_stores(runs, name)),
    )
    for kind, texts in rules:
        yield from (make_problem(kind, text) for text in texts)


def list_caveats_of_comparison(old: Sequence[Run], new: Sequence[Run]) -> Iterator[str]:
    """Yield those warnings, and the ones for two sides that should differ in nothing but the build."""
    runs = [*old, *new]
    for run in runs:
        if run.errors and not run.failure:
            yield f"{run.file}: {run.errors:,} of {run.operation_count:,} operations failed"
    yield from _limits_of_metrics(runs)
    yield from period_warnings(runs)
    yield from filter(None, [unequal_clients_warning([run.client_size for run in runs])])
    yield from (problem.text for problem in list_caveats(runs))
    yield from _unequal_settings(runs)
    yield from _unequal_stores(old[-1], new[-1])


def _names(runs: Sequence[Run], applies: Callable[[Run], object], name: NameRuns = _list_files) -> str:
    return name([run for run in runs if applies(run)], runs)


def describe_changed_scenarios(
    runs: Sequence[Run], varied: Collection[str], name: NameRuns = _list_files
) -> Iterator[str]:
    """Yield how releases of ycsbpy have made the runs' statements or tables differ."""
    for scenario in scenarios_with_changed_statements({run.settings.get(CHECKSUM_PROPERTY) for run in runs}):
        yield f"{scenario} sent other statements before ycsbpy 0.7.0, which changes the results; repeat the old runs"
    for scenario, identity in BUILTIN_SCENARIO_VERSIONS.items():
        of_load = {*identity.params_saved_since_first_release, *dict(identity.legacy_parameter_defaults)} - {*varied}
        settings = [run.settings for run in runs if run.settings.get(CHECKSUM_PROPERTY) == identity.script_checksum]
        if names := ", ".join(each for each in differing_settings(settings) if each in of_load):
            yield f"the tables of {scenario} were loaded with different {names}"
    if len({run.has_legacy_redis_writes for run in runs}) > 1:
        yield (
            f"{_names(runs, lambda run: run.has_legacy_redis_writes, name)}: an earlier ycsbpy wrote to Redis with Lua "
            "scripts, and by default on one shared connection; that changes the results, so repeat the old runs"
        )


def _unequal_connections_and_loads(runs: Sequence[Run], varied: Collection[str], name: NameRuns) -> Iterator[str]:
    if len({run.is_table_ingested for run in runs}) > 1 and {*INGEST_SETTINGS}.isdisjoint(varied):
        names = _names(runs, lambda run: run.is_table_ingested, name)
        yield f"only the table of {names} was ingested, so its layout on disk and its caches differ"
    if {"on", "off"} <= {run.tls for run in runs} and {*TLS_PROPERTIES}.isdisjoint(varied):
        names = _names(runs, lambda run: run.tls == "on", name)
        yield f"TLS was on in {names}, and off in other runs; it costs CPU time on the client and the server"


def _limited_clients(runs: Sequence[Run], name: NameRuns) -> Iterator[str]:
    by_name: dict[str, list[Run]] = {}  # the runs of a sweep's variant have one name
    for run in runs:
        by_name.setdefault(run.file, []).append(run)
    if names := _names(runs, lambda run: is_client_limited(by_name[run.file]), name):
        yield f"the client limited {names}: the database may do better; give the client more cores or its own machine"


def _busy_machines(runs: Sequence[Run], name: NameRuns) -> Iterator[str]:
    if names := _names(runs, lambda run: run.limit_rule == "other_programs", name):
        yield f"{names}: the server ran on the client's machine, which had no core left, so it can do better"


def _unequal_durability(runs: Sequence[Run], name: NameRuns) -> Iterator[str]:
    """Yield how writes are acknowledged if that differs, is known for only some runs, or for none of several."""
    writing = [run for run in runs if run.has_writes]
    known = [run.server_settings for run in writing if run.server_settings and run.write_acknowledgement]
    unknown = _names(writing, lambda run: not run.write_acknowledgement, name)
    leaders = {bool(each.only_leader_syncs) for each in known if each.syncs and each.copies > 1}
    if not known:
        if len({run.subject and run.subject.database for run in writing}) > 1:
            yield f"it is not known when a write is acknowledged ({unknown})"
    elif unknown or len({(each.syncs, each.copies) for each in known}) > 1 or len(leaders) > 1:
        groups: dict[str, list[Run]] = {}
        for run in writing:
            groups.setdefault(run.write_acknowledgement or "it is not known when", []).append(run)
        parts = (f"{text} ({name(groups[text], writing)})" for text in sorted(groups))
        yield f"a write is acknowledged {'; '.join(parts)}"


def differing_server_settings(setups: Sequence[DatabaseSetup | None]) -> dict[str, list[str]]:
    """Return the settings that differ between servers, with their values. Only those that report a setting count."""
    settings = []
    for setup in filter(None, setups):
        settings.append({**setup.write_settings, **setup.settings})
        if setup.layout is not None:
            layout = sanitize_for_output(setup.layout)
            settings[-1]["the table's layout"] = f'"{layout}"' if layout else "none named"
    return differing_values(settings)


def _unequal_servers(runs: Sequence[Run]) -> Iterator[str]:
    if settings := differing_server_settings([run.server_settings for run in runs]):
        listed = "; ".join(f"{name} ({', '.join(values)})" for name, values in settings.items())
        yield f"the servers differ in {listed}"


def _different_paths(runs: Sequence[Run], name: NameRuns) -> Iterator[str]:
    """Yield a warning if some runs of a workload used the native engine, and others Python."""
    defining = differing_settings([run.work.settings for run in runs])
    workloads: dict[object, list[Run]] = {}
    for run in runs:
        if run.client_implementation.engine in _PLACES_BY_ENGINE:
            workloads.setdefault(tuple(map(run.work.settings.get, defining)), []).append(run)
    paths: dict[ClientImplementation, list[Run]] = {}
    for group in workloads.values():
        if len({run.client_implementation.engine for run in group}) > 1:
            for run in group:
                paths.setdefault(run.client_implementation, []).append(run)
    phrases = [
        f"{name(group, runs)} ran {_PLACES_BY_ENGINE[engine]}" + (reason and f" (because {reason})")
        for (engine, reason), group in sorted(paths.items(), reverse=True)
    ]
    if phrases:
        yield f"{'; '.join(phrases)}; Python adds more of its own time to each operation"


def _embedded_stores(runs: Sequence[Run], name: NameRuns) -> Iterator[str]:
    if names := _names(runs, lambda run: run.is_embedded, name):
        whose = "" if all(run.is_embedded for run in runs) else f" of {names}"
        yield f"the stores{whose} were embedded ones: this is not a benchmark"


def unequal_clients_warning(runs: Sequence[ClientSize]) -> str:
    """Return a warning if runs differ in their processes, or in the threads or connections for equally many clients."""
    groups = [("processes (--workers)", [run.processes for run in runs])]
    for clients in sorted({run.clients for run in runs}):
        alike = [run for run in runs if run.clients == clients]
        groups.append(("engine threads (native.threads)", [run.threads for run in alike]))
        groups.append(("connections per store (tikv.conncount)", [run.connections for run in alike]))
    for what, counts in groups:
        if len(distinct := dict.fromkeys(filter(None, counts))) > 1:
            return f"the runs had {' and '.join(map(str, distinct))} {what}, so a change may be the client's"
    return ""


def _limits_of_metrics(runs: Sequence[Run]) -> Iterator[str]:
    if runs[0].capacity:
        if names := _names(runs, lambda run: run.capacity and run.capacity.high is None):
            yield f"{names}: the search ended below the cluster's limit, so the capacity may be higher"
        return
    names = _names(runs, lambda run: not run.target or run.has_missed_target)
    if names and any(run.target for run in runs):
        yield f"latencies are not corrected for coordinated omission, because {names} had no target or missed it"
    if names := _names(runs, lambda run: not run.has_time_series):
        yield (
            f"{names}: no histograms for each second, so how steady the run was cannot be computed; "
            "it counts as unsteady, and only large changes show"
        )
    kinds = [set(run.kinds) for run in runs]
    if names := format_truncated_list(sorted(set.union(*kinds) - set.intersection(*kinds))):
        yield f"not in all runs: {names}"


def _unequal_settings(runs: Sequence[Run]) -> Iterator[str]:
    servers = dict.fromkeys(run.server or run.database for run in runs)
    has_other_servers = len(servers) > 1 and any(run.server for run in runs)
    if has_other_servers:
        yield f"the runs differ in the server: {', '.join(servers)}"
    clusters = {run.cluster_id for run in runs}
    names_cluster = not has_other_servers and (len(clusters) > 1 or "" in clusters)  # however it was addressed
    settings = [{**run.settings, "command": "", "cluster": run.cluster_kind if names_cluster else ""} for run in runs]
    for name, values in differing_values(settings).items():
        text = f"the runs differ in {name}: {', '.join(value or 'unset' for value in values)}"
        if all(name in run.unused_settings for run in runs):
            text += f", which has no effect ({runs[0].unused_settings[name]})"
        yield text
    if len({run.machine for run in runs}) > 1:
        yield "the load was generated on different machines"


def _unequal_stores(old: Run, new: Run) -> Iterator[str]:
    found = diff_stores(old.stores, new.stores)
    for name, before, after in found[:_MAX_DIFFERENCES_SHOWN]:
        yield f"the clusters differ in {name}: {before} → {after}"
    if len(found) > _MAX_DIFFERENCES_SHOWN:
        yield f"the clusters also differ in {', '.join(name for name, _, _ in found[_MAX_DIFFERENCES_SHOWN:])}"
