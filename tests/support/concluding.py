"""Derives the verdict of a single phase, as the end of its job would."""

from dataclasses import replace

from ycsbpy.conclusion.report import conclude
from ycsbpy.measure.facts import CommandFacts, with_facts
from ycsbpy.report.document import Document
from ycsbpy.runner import phases


def report_of(summary, events=(), **fields):
    """Return a report that has only the facts of this phase."""
    return replace(
        Document(summary.phase, "memory", "ycsb", 1, {}, {}, {}, {}, (summary,), events=tuple(events)), **fields
    )


def concluded(summary, events=(), **job_facts):
    return conclude(report_of(summary, events), **job_facts).phases[0]


def with_commands(summary, *commands, steady_s=10, slos=()):
    """Attach the times of commands, as ``--during`` does."""
    titles = tuple(command.title for command in commands)
    return with_facts(summary, commands=CommandFacts(titles, commands, steady_s, tuple(slos), is_cut_short=False))


async def run_phase(*arguments, **options):
    return concluded(await phases.run_phase(*arguments, **options))
