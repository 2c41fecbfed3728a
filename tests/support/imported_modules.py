"""Runs the ``ycsbpy`` command in a new process, and tells which modules it has imported."""

import json
import subprocess
import sys
from typing import NamedTuple

NOT_IN_A_PLAIN_RUN = (
    *(
        "ycsbpy.scenario.config",
        "ycsbpy.scenario.definition",
        "ycsbpy.scenario.script",
        "ycsbpy.tables.lifecycle.scenario",
    ),
    *(
        "ycsbpy.fleet.worker_pool",
        "ycsbpy.report.page",
        "ycsbpy.report.export.junit",
        "ycsbpy.jobs.baseline",
        "ycsbpy.experiment",
        "ycsbpy.drivers.memory",
        "ycsbpy.runner.coroutines",
        "ycsbpy.runner.threads",
        "ycsbpy.databases.tikv.txn",
        "ycsbpy.tables.progress.checkpointer",
    ),
    *(
        "ycsbpy.databases.sql.schema.scenario_tables",
        "ycsbpy.workload.trace",
        "ycsbpy.minicluster",
        "rich",
        "tornado",
        "sqlite3",
        "cloudpickle",
        "xopen",
    ),
)

_PROGRAM = """
import atexit, json, sys
from ycsbpy.cli.entry import main

in_phases = []
atexit.register(lambda: print(json.dumps([sorted(sys.modules), in_phases])))
if sys.argv.pop(1) == "True":
    from ycsbpy.runner.phases import _BenchmarkPhaseExecutor

    async def run(phase, run=_BenchmarkPhaseExecutor.run):
        before = set(sys.modules)
        summary = await run(phase)
        in_phases.append(sorted(sys.modules.keys() - before))
        return summary

    _BenchmarkPhaseExecutor.run = run
main()
"""


class Imported(NamedTuple):
    modules: list[str]
    in_phases: list[list[str]]
    """For each phase, the modules that were imported while it ran."""

    @property
    def ours(self):
        return [name for name in self.modules if name.partition(".")[0] == "ycsbpy"]

    def among(self, *names):
        return [name for name in names if name in self.modules]


def imported_by(*arguments, has_phases=False):
    command = [sys.executable, "-c", _PROGRAM, str(has_phases), *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=240)
    assert done.returncode == 0, done.stderr
    return Imported(*json.loads(done.stdout.splitlines()[-1]))
