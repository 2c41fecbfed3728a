"""Fits a binding into a job: refuses what it cannot do, ends the job if it fails, and closes it."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from typing import TYPE_CHECKING

from ycsbpy.config.foreign_properties import ForeignProperty
from ycsbpy.databases.go.checkout import build_library, find_go, registered_names, unknown_binding_message
from ycsbpy.databases.go.driver import GoDriver, describe_binding
from ycsbpy.databases.go.native import GoEngineAdapter
from ycsbpy.databases.go.settings import BindingSettings, check_deletes_nothing_unasked
from ycsbpy.drivers.abilities import PinnedBuild
from ycsbpy.drivers.database import Database, Traits
from ycsbpy.drivers.go_bindings import BindingName
from ycsbpy.errors import ClusterError, NoScansError, NotSupportedError
from ycsbpy.jobs.participant import DatabaseParticipants, Participant
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import OpKind, Phase
from ycsbpy.processes.cpus import usable_cores
from ycsbpy.runner.stop import BINDING_FAILED
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.databases.go.binding import Binding
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob

_GRACE_AFTER_FAILURE_S = 2.0
_BUSY_CORES_FRACTION = 0.8
_FILES_OF_THIS_PROCESS = ("/dev/stdout", "/dev/fd/", "/proc/self/")


class GoDatabase(Database):
    """The database behind a binding of go-ycsb."""

    driver: GoDriver
    traits = Traits(
        needs_isolated_worker=True,
        may_use_pd=True,
        has_fixed_clients=True,
        reports_misses=False,
        classifies_errors=False,
        drops_table_on_open=True,
        needs_letters_as_values=True,
    )

    def set_progress_callback(self, notify: Notify) -> None:
        self.driver.notify = notify

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        """Warn of a misspelt name in a dry run, which builds nothing, and so cannot ask the checkout."""
        name = self.driver.binding_name
        if intent.is_dry_run and name.binding not in registered_names(name.checkout):
            intent.warn(f"it seems that {unknown_binding_message(name.checkout, name.binding)}")

    def create_engine_adapter(self) -> GoEngineAdapter:
        return GoEngineAdapter(self.driver.binding)

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        config, driver = job.config, self.driver
        if job.command == "run" and config.boolean("check.writes"):
            raise config.error("check.writes", "needs a table of its own, which a binding of go-ycsb cannot create")
        if job.workload.own_calls(driver, job.measured_phase):
            raise NotSupportedError(f"{driver.name}: a binding of go-ycsb cannot run a workload with calls of its own")
        check_deletes_nothing_unasked(driver.binding_name.binding, job)
        for file in (job.outputs.raw_file.removesuffix("/dev/stdout"), job.outputs.history):
            if file.startswith(_FILES_OF_THIS_PROCESS):
                raise NotSupportedError(f"{file}: is another file in the binding's process; name a file or a FIFO")
        find_go()
        if job.command == "run" and job.workload.appends_from and job.settings.insert_from_found:
            warn(
                "inserts begin at recordcount as in go-ycsb, so they may overwrite those of an earlier run "
                "(insertfrom=recordcount hides this)"
            )
        driver.settings = BindingSettings.from_job(job)

    def describe_address(self) -> str:
        shown = self.config.everything()
        names = [name for name, entry in self.config.properties.items() if isinstance(entry, ForeignProperty)]
        passed = " ".join(f"{name}={shown[name]}" for name in names)
        return f"binding in {self.driver.binding_name.checkout}" + (f", which gets {passed}" if passed else "")

    @asynccontextmanager
    async def pin_build(self, notify: Notify) -> AsyncIterator[PinnedBuild]:
        name = self.driver.binding_name
        # A sweep has pinned one build for all its runs.
        async with nullcontext(name.build) if name.build else build_library(name.checkout, notify) as build:
            pinned = BindingName(name, name.checkout, build)
            yield PinnedBuild(pinned, {"name": str(name), **describe_binding(pinned)})

    def list_participants(self, running: RunningJob) -> DatabaseParticipants:
        return DatabaseParticipants(guards=[_BindingGuard(running, self.driver)])


class _BindingGuard(Participant):
    """Stops the job if the binding fails, and closes the binding at the end."""

    def __init__(self, running: RunningJob, driver: GoDriver) -> None:
        super().__init__(running)
        self._driver = driver

    async def admit(self, stack: AsyncExitStack) -> None:
        running, binding = self.running, self._driver.binding
        assert binding is not None
        workload = running.job.workload
        declares_kinds = workload.operation_names(Phase.RUN) != workload.kind_names
        if OpKind.SCAN.name in running.intent.operations and declares_kinds and not binding.can_scan:
            raise NoScansError(f"{self._driver.name} has no method Scan, and this workload has scans")
        binding.on_failure = lambda cause: _stop_after_failure(running, cause)
        if binding.failure:
            raise ClusterError(binding.failure)
        stack.callback(_warn_if_cores_were_busy, running)
        stack.push_async_callback(_close, running, binding)


def _stop_after_failure(running: RunningJob, cause: str) -> None:
    running.report_problem(make_problem(ProblemKind.BINDING_FAILED, cause))
    if not running.stop.reason:
        running.stop.request(BINDING_FAILED)
    asyncio.get_running_loop().call_later(_GRACE_AFTER_FAILURE_S, running.stop.request)  # other calls may hang now


async def _close(running: RunningJob, binding: Binding) -> None:
    """Close the binding, patiently unless a stop is forced. A failure is an error, because writes may be lost."""
    stop = running.stop
    analyzes = running.job.command == "load" and running.has_run_measured_phase and not stop.reason
    finishing = asyncio.create_task(binding.finish(analyzes=analyzes, warn=running.warn))
    with stop.listening(lambda: stop.forced and finishing.cancel()):
        await asyncio.wait([finishing])
    errors = [None if finishing.cancelled() else finishing.exception()]
    try:
        await binding.close_in_a_hurry()
    except ClusterError as error:
        errors.append(error)
    for failure in filter(None, errors):
        text = f"{failure}; the store may have lost writes"
        running.problems.append(make_problem(ProblemKind.BINDING_FAILED, text))


def _warn_if_cores_were_busy(running: RunningJob) -> None:
    cores = usable_cores()
    for phase in running.phase_summaries[-1:]:
        if phase.seconds >= 1 and phase.cpu_ns > _BUSY_CORES_FRACTION * cores * phase.elapsed_ns:
            running.warn(
                f"the binding kept this machine's {format_count(cores, 'core')} busy; unless the database is "
                "embedded, the client has limited the result"
            )
