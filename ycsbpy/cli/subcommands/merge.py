"""The command ``ycsbpy merge``: merges the reports of all shards of a load or run."""

import click

from ycsbpy.cli.flags.options import FILE_NAME_TYPE, output_file_option


@click.command()
@click.argument("files", nargs=-1, required=True, metavar="REPORT...", type=FILE_NAME_TYPE)
@output_file_option("JSON", "-o", "--output", text="Write the merged report as JSON.")
def merge(files: tuple[str, ...], output: str | None) -> None:
    """Merge the reports of all shards of a load or run, written with --shard and --json.

    The result is that of a single load generator. Percentiles are exact, because the reports contain histograms. The
    exit code is that of the whole run.

    Reports without --shard are merged by the wall clock, if they ran at the same time. The result says when they
    overlapped.

    \b
    ycsbpy run -P workloada --seed 1 --shard 0/2 --json 0.json   (on one machine)
    ycsbpy run -P workloada --seed 1 --shard 1/2 --json 1.json   (on another)
    ycsbpy merge 0.json 1.json -o all.json
    """
    from ycsbpy.fleet.merge_files import merge_files
    from ycsbpy.report.document import deduplicated_warnings, write_document
    from ycsbpy.report.formatting.details import format_report_footer
    from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths, check_outputs_safe_to_write
    from ycsbpy.report.terminal.result_view import ResultView, render_notices, show

    check_outputs_safe_to_write(
        attach_description_to_paths("the JSON report", *files), attach_description_to_paths("the merged report", output)
    )
    document = merge_files(files)
    if output:
        write_document(document, output)
    problems, warnings = document.headlines, deduplicated_warnings(document)
    for phase in document.phases:
        show(ResultView(phase, problems, warnings, format_report_footer(document)))
    if not document.phases:
        show(render_notices(problems, warnings))
    raise click.exceptions.Exit(document.exit_code)
