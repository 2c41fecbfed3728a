"""A job's admission, which makes all checks that need the server. Every job passes it, whatever its command or
workload, and nothing is written here."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.force import collect_refusals, has_refusal, refuse_unless_forced
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.offline_checks import check_driver_supports_job, to_job_to_validate
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.runner.driver_calls import get_custom_operation_handlers
from ycsbpy.runner.phases import check_clients_connect
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.jobs.running_job import RunningJob


async def admit_job(running: RunningJob, participants: Sequence[Participant], stack: AsyncExitStack) -> None:
    """Let each participant check the job against the live server. One error names all checks that ``--force`` would
    override.

    The participants' monitoring stops the job if it endangers the server, for example by filling a disk. It lasts until
    ``stack`` closes.
    """
    job, driver = running.job, running.driver
    running.workload = job.workload
    running.intent = to_job_to_validate(job, running.warn, is_new=running.is_database_new)
    check_driver_supports_job(job, driver, running.intent)
    get_custom_operation_handlers(driver, job.workload, job.measured_phase)
    if running.intent.resumes_load:
        running.side_effects_of_force.append("skips the checks of --resume")
    async with collect_refusals(running.side_effects_of_force):
        for participant in participants:
            await participant.admit(stack)


class AllServersUp(Participant):
    """Refuses a job if a server is down, because the result would pass for that of the whole cluster."""

    async def admit(self, stack: AsyncExitStack) -> None:
        running = self.running
        if running.intent.verifies_data or running.intent.resumes_load:
            return
        if servers := await running.database.find_unavailable_servers():
            danger = f"the cluster is degraded: {format_truncated_list(servers)}"
            advice = "start each server that is down, or remove it"
            running.report_problem(refuse_unless_forced(running.job.config, danger, advice, ClusterError))


class ServerChecks(Participant):
    """Refuses a job that the server's settings or the user's rights do not allow."""

    async def admit(self, stack: AsyncExitStack) -> None:
        await self.running.database.check_server_can_run_job(self.running.intent)


class ClientConnections(Participant):
    """Checks that the server accepts one connection for every client, before a load changes the table.

    The check is skipped if several processes share the load. A round-robin load balancer would count one process's test
    connections along with the others' real ones, and could then spread the real ones unevenly.
    """

    async def admit(self, stack: AsyncExitStack) -> None:
        if self.running.job.settings.shard.is_unsharded and not has_refusal():
            await check_clients_can_connect(self.running)


async def check_clients_can_connect(running: RunningJob) -> None:
    if running.table is not None and running.database.has_server:
        plan = phase_plans(running.job, load_first=False)[-1]
        await check_clients_connect(plan, running.job.workload, running.driver, running.stop, running.notify)
