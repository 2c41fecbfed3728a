"""Shows the functions of ``--functions`` as text, Markdown and CSV, with the notes that they need."""

from collections import Counter
from dataclasses import astuple, fields
from typing import TYPE_CHECKING

from ycsbpy.report.export.comparison_formats import escape_markdown
from ycsbpy.report.formatting.spreadsheet import format_csv
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.report.sweep.function_changes import FunctionChange
from ycsbpy.report.sweep.function_samples import CLIENT, KERNEL
from ycsbpy.report.sweep.state import FUNCTIONS_FILE
from ycsbpy.statistics.paired_runs import MIN_PAIRS
from ycsbpy.wording import format_count, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.report.sweep.function_changes import FunctionComparison
    from ycsbpy.report.sweep.turn_notes import InterleavedRow

_MAX_FUNCTIONS_SHOWN = 8
_COLUMN_TITLES = ("function", "change", "interval")
_INTERPRETER = "_PyEval_EvalFrameDefault"


def describe_functions(functions: FunctionComparison) -> str:
    """Return the sentence above a table of functions."""
    count, tested = len(functions.proven) or "None", format_count(len(functions.tested_names), "function")
    return f"{count} of {tested} provably changed. Changes are shares of the old store's CPU time per operation."


def format_function_row(one: FunctionChange) -> list[str]:
    """Format a function's name, its change and the interval."""
    name = f"{one.name} ({one.owner})" if one.owner in (KERNEL, CLIENT) else one.name
    return [name, f"{one.change:+z.2%}", f"{one.low:+.2%} to {one.high:+.2%}"]


def format_functions_text(functions: FunctionComparison) -> list[str]:
    table = format_text_table([_COLUMN_TITLES, *_rows_of_largest(functions)], numeric_columns=(1,))
    return [*wrap_text(describe_functions(functions)), "", *table]


def functions_markdown(functions: FunctionComparison) -> str:
    lines = [describe_functions(functions), "", f"| {' | '.join(_COLUMN_TITLES)} |", "| --- | ---: | --- |"]
    lines += (f"| {' | '.join((escape_markdown(name), *rest))} |" for name, *rest in _rows_of_largest(functions))
    return "\n".join(lines)


def _rows_of_largest(functions: FunctionComparison) -> Iterator[list[str]]:
    yield from map(format_function_row, functions.proven[:_MAX_FUNCTIONS_SHOWN])
    if rest := functions.proven[_MAX_FUNCTIONS_SHOWN:]:
        yield [f"{len(rest)} more, in {FUNCTIONS_FILE}", f"{sum(one.change for one in rest):+z.2%}", ""]
    if functions.proven:
        yield format_function_row(functions.unexplained)
    yield from map(format_function_row, (functions.total, *functions.subtotals))


def functions_csv(rows: Sequence[InterleavedRow]) -> str:
    """Format all proven changes as CSV. The sums of each variant follow them, and have no owner."""
    changes = (one for row in rows if row.functions for one in row.functions.with_sums)
    lines = ([round(value, 5) if isinstance(value, float) else value for value in astuple(one)] for one in changes)
    return format_csv([[one.name for one in fields(FunctionChange)], *lines])


def describe_left_out_pairs(row: InterleavedRow) -> str:
    """Say how many pairs lack complete samples, and the most frequent reason; empty if none does."""
    reasons = Counter(
        old.failure or "their samples do not add up to the CPU time that the kernel has counted"
        for old, new in row.samples
        if not (old.is_complete and new.is_complete)
    )
    if not reasons:
        return ""
    [(reason, _)] = reasons.most_common(1)
    text = f"{row.new.name}: the functions leave out {reasons.total()} of {format_count(len(row.samples), 'pair')}"
    return f"{text}{'' if row.functions else f', and need {MIN_PAIRS}'}: {reason}"


def list_function_notes(rows: Sequence[InterleavedRow]) -> Iterator[str]:
    """Yield what the tables of functions cannot show."""
    compared = [row.functions for row in rows if row.functions]
    if not compared:
        return
    yield "the functions were sampled in further turns; each one's time is without the functions that it calls"
    if any(old.is_user_only for row in rows for old, _ in row.samples):
        yield "perf may sample only user space here, so the functions and their shares leave out the kernel"
    names = dict.fromkeys(name for functions in compared for name in functions.tested_names)
    if files := format_truncated_list(name for name in names if name.startswith("[")):
        yield f"code without symbols counts as one function for each file: {files}"
    has_only_bindings = all(run.build for row in rows for run in row.new.points)
    if _INTERPRETER in names and not has_only_bindings:
        yield "only native functions show, so code in Python counts as the functions of its interpreter"
