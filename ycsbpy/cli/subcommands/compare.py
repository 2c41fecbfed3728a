"""The command ``ycsbpy compare``."""

from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.flags.options import (
    FILE_NAME_TYPE,
    add_html_report_option,
    fail_inconclusive_option,
    junit_option,
    markdown_option,
    output_file_option,
    regression_threshold_option,
)
from ycsbpy.cli.terminal import echo
from ycsbpy.commands import compare_reports
from ycsbpy.errors import UsageError
from ycsbpy.report.export.comparison_formats import format_comparison_text
from ycsbpy.report.storage.file_messages import files_written_message
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


class _MultiFileCommand(click.Command):
    """A click command that accepts several files after ``--old`` and ``--new``."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, list(_repeat_flag_before_each_file(args)))


def _repeat_flag_before_each_file(arguments: Sequence[str]) -> Iterator[str]:
    """Rewrite ``--old a b`` as ``--old a --old b``, and likewise for ``--new``."""
    flag, is_first = "", False
    for argument in arguments:
        if argument.startswith("-"):
            flag, is_first = argument if argument in ("--old", "--new") else "", True
        elif flag and not is_first:
            yield flag
        else:
            is_first = False
        yield argument


@click.command(cls=_MultiFileCommand)
@click.argument("files", nargs=-1, metavar="[OLD.json NEW.json]", type=FILE_NAME_TYPE)
@click.option(
    "--old", multiple=True, metavar="FILE…", help="Reports of the old build, or their folder.", type=FILE_NAME_TYPE
)
@click.option(
    "--new", multiple=True, metavar="FILE…", help="Reports of the new build, or their folder.", type=FILE_NAME_TYPE
)
@click.option(
    "--last",
    type=click.IntRange(1),
    metavar="N",
    help="Use only the N latest old reports of each workload. [default: all]",
)
@regression_threshold_option
@fail_inconclusive_option
@markdown_option
@output_file_option("JSON", "--json", "json_file", text="Write the result as JSON.")
@junit_option
@add_html_report_option
def compare(files: tuple[str, ...], old: tuple[str, ...], new: tuple[str, ...], markdown: bool, **rest: Any) -> None:
    """Compare new runs with old ones to detect regressions and improvements.

    The files are written by run --json or capacity --json. Runs of the same build differ too, so compare several runs
    of each build, and alternate between them.

    \b
    ycsbpy compare old.json new.json
    ycsbpy compare --old a*.json --new b*.json --fail-on 'rate -40%'
    """
    if len(files) == 2 and not old and not new:
        old, new = files[:1], files[1:]
    elif files or not old or not new:
        raise UsageError("name two files, or the files of each side: --old A.json B.json --new C.json D.json")
    comparison = compare_reports.compare(old, new, **rest)
    stdout_is_data = "/dev/stdout" in (rest["json_file"], rest["junit_file"], rest["html_file"])
    click.echo(
        comparison.to_markdown() if markdown else "\n".join(format_comparison_text(comparison)), err=stdout_is_data
    )
    if line := files_written_message([rest["html_file"], rest["json_file"], rest["junit_file"]]):
        echo.notify(line)
    problems = comparison.problems
    for problem in problems:
        if not problem.exit_code:
            echo.notify(WarningLine(str(problem)))
    if problems and (error := problems[0].error()):
        raise error
