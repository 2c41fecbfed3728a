"""The command ``ycsbpy report``."""

import click

from ycsbpy.cli.flags.options import FILE_NAME_TYPE, output_file_option
from ycsbpy.cli.terminal import echo


@click.command()
@click.argument("names", nargs=-1, metavar="[RUN.json | FOLDER]…", type=FILE_NAME_TYPE)
@output_file_option(
    "an HTML report",
    "-o",
    "--output",
    text="The HTML file. [default: the name of the JSON report, with .html; for several, report.html]",
)
@output_file_option("CSV", "--csv", "csv_file", text="Also write the results as CSV.")
def report(names: tuple[str, ...], output: str | None, csv_file: str | None) -> None:
    """Make an HTML report from the JSON reports of --json. The result is a single file that works offline.

    For a history, such as a folder of nightly runs, it says when the performance changed, and judges the newest run.
    Other runs are grouped by their settings, and ranked.

    This command also recovers a run: up to its last minute after kill -9, and all of it if its terminal was closed.

    \b
    ycsbpy run -P workloada --json run.json
    ycsbpy report run.json -o run.html
    ycsbpy report nightly/ -o trend.html
    """
    from ycsbpy.commands.html_report import make_html_report

    echo.print_result(make_html_report(names, output or "", csv_file or "", echo.notify))
