"""Defines ``Participant``: one feature's part in a job. ``jobs/participants.py`` lists them in their order."""

from __future__ import annotations

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, NamedTuple, Protocol, runtime_checkable

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments


class Participant:
    """One feature's part in a job, with its own state. All hooks are optional.

    A job calls each hook of all participants in their order, and leaves them in reverse order.
    """

    acts_in_parent = False
    """Whether the parent of workers, which runs no clients, calls the ``surround_`` hooks too."""

    def __init__(self, running: RunningJob) -> None:
        self.running = running

    async def admit(self, stack: AsyncExitStack) -> None:
        """Check the job against the server, without writing. Monitoring that is left on ``stack`` lasts for the job.

        What ``--force`` overrides goes through ``refuse_unless_forced``, so that one error names all such refusals.
        """

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        """Prepare the admitted job's phases, and finish after them. The job may have been stopped at either time."""
        yield

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run the measured phase, or one step of a capacity search, and attach facts to its summary."""
        return await run(request)


class DatabaseParticipants(NamedTuple):
    """A database's participants, by their place among the others."""

    guards: Sequence[Participant] = ()
    events: Sequence[Participant] = ()
    table_layout: Sequence[Participant] = ()
    settling: Sequence[Participant] = ()
    metrics: Sequence[Participant] = ()


@runtime_checkable
class HasParticipants(Protocol):
    """A ``Database`` with steps of its own in a job."""

    def list_participants(self, running: RunningJob) -> DatabaseParticipants: ...
