"""Keeps verdicts derived from facts: no code decides by a message's text, or edits a finished message or result.

It also keeps warnings from being lost: they are typed, so only ``WarningLine`` may know their prefix.
And it keeps suggested commands safe to paste: only ``format_command`` may put a value into one.
"""

from __future__ import annotations

import ast
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

_UNCHECKED = (
    *("config/", "docgen/", "minicluster/", "proto/", "scenario/", "workload/"),
    *(f"databases/tikv/observe/{name}.py" for name in ("health", "verification", "timeline", "region_panel")),
)
"""This code has no part in the result of a job."""
_CONCLUDING = ("conclusion/", "diagnosis/", "databases/tikv/diagnosis/", "databases/tidb/diagnosis.py")
_MESSAGE_FIELDS = {"text", "title", "heading", "example", "evidence", "advice", "notes"}
_OWNERS_OF_OTHER_TEXT = {"FAILURES", "call", "check", "row", "script_statement", "step"}
"""Variables whose ``text`` is a statement or the name of a counter."""
_VERDICT_FIELDS = {"problems", "findings", "proofs", "recovery"}
_REPORT_NAMES = {"document", "report"}
_MESSAGE_NAMES = {"problem", "finding", "verdict"}
_TEXT_METHODS = {
    *("startswith", "endswith", "find", "index", "count", "replace"),
    *("partition", "rpartition", "removeprefix", "removesuffix"),
}
_REGEX_FUNCTIONS = {"search", "match", "fullmatch", "findall", "sub"}
_COMMANDS = "load|run|drop|clean|report|compare|merge|sweep|replay|shell|verify data|playground stop"
_VALUE_IN_COMMAND = re.compile(
    rf"\b(ycsbpy ({_COMMANDS})|tiup clean)( -[\w-]+( \S+)?)* \S*\0(?!:)"
    r"|\b(write|add|with|and) (-P|--table|--tag|--out|--json|--report) \S*\0"
)
"""Matches an f-string, in which NUL stands for each value."""

_EXCEPTIONS = {
    "api.py:_last_phase_summary": "shows a report's problems in the one summary that the API returns",
    "cli/subcommands/sweep.py:problem": "prints each warning once",
    "commands/verify_data.py:_merge_results": "joins the results of a verification's parts",
    "fleet/merge_concurrent.py:merge_concurrent_reports": "quotes the verdicts of independent runs",
    "measure/problems.py:__post_init__": "gives a kind to a problem that a user has made",
    "measure/problems.py:quote_problem": "names the source of a problem",
    "measure/script_errors.py:_auto_increment_hint": "reads the server's message, which alone has the duplicate key",
    "measure/script_errors.py:describe_script_errors": "reports each error once",
    "measure/summary.py:merged": "is public, and keeps the verdicts of both summaries",
    "report/document.py:_redact_phase_errors": "masks secrets",
    "report/document.py:_sanitize_fields": "masks secrets",
    "report/page/sweep_report.py:sweep_report": "finds the short form of a sentence",
    "report/sweep_result.py:_collect_problems": "names the variant that has a problem",
    "runner/run_problems.py:describe_top_error": "reads the server's message, to add advice for TiKV",
}
"""The functions that may break a rule, and why."""


def broken_message_rules(path: str, tree: ast.Module) -> Iterator[tuple[int, str]]:
    """Yield the line and the fault for each place in a module, such as ``ycsbpy/api.py``, that breaks a rule."""
    path = path.removeprefix("ycsbpy/")
    if path != "wording.py":
        for text in filter(_has_warning_prefix, ast.walk(tree)):
            yield getattr(text, "lineno", 1), "a warning as plain text reaches no report; pass a WarningLine to notify"
        for command in filter(_writes_command, ast.walk(tree)):
            yield getattr(command, "lineno", 1), "write a suggested command with format_command, which quotes it"
    if path.startswith(_UNCHECKED) or path.endswith("/legacy.py"):  # old reports have only their texts
        return
    for function in _outermost_functions(tree):
        if f"{path}:{function.name}" in _EXCEPTIONS:
            continue
        for node in ast.walk(function):
            if isinstance(node, ast.Compare | ast.Call) and _searches_message(node):
                yield node.lineno, "decides by a message's text; attach a typed fact instead"
            elif isinstance(node, ast.Call) and _edited_fields(node) & _MESSAGE_FIELDS - {"notes"}:
                yield node.lineno, "edits a finished message; derive it from facts instead"
            elif (
                isinstance(node, ast.Call)
                and (_edited_fields(node) & _VERDICT_FIELDS or _edits_warnings_of_report(node))
                and not path.startswith(_CONCLUDING)
            ):
                yield node.lineno, "edits a verdict; attach a fact, from which ycsbpy.conclusion derives it"


def _has_warning_prefix(node: ast.AST) -> bool:
    is_text = isinstance(node, ast.Constant) and isinstance(node.value, str)
    return is_text and ast.literal_eval(node).lstrip().lower().startswith("warning:")


def _writes_command(node: ast.AST) -> bool:
    match node:
        case ast.Attribute(value=ast.Name(id="shlex"), attr="quote" | "join"):
            return True
        case ast.JoinedStr(values=parts):
            return bool(_VALUE_IN_COMMAND.search("".join(map(_text_or_nul, parts))))
    return False


def _text_or_nul(part: ast.expr) -> str:
    return str(part.value) if isinstance(part, ast.Constant) else "\0"


def _edits_warnings_of_report(node: ast.Call) -> bool:
    return "warnings" in _edited_fields(node) and any(getattr(one, "id", "") in _REPORT_NAMES for one in node.args)


def _outermost_functions(node: ast.Module | ast.ClassDef) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    for child in node.body:
        if isinstance(child, ast.ClassDef):
            yield from _outermost_functions(child)
        elif isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
            yield child


def _is_message(node: ast.expr) -> bool:
    """Whether this is a field with a message, perhaps in lower case, or ``str(problem)``."""
    match node:
        case ast.Attribute(value=owner, attr=field):
            return field in _MESSAGE_FIELDS and getattr(owner, "id", "") not in _OWNERS_OF_OTHER_TEXT
        case ast.Call(func=ast.Attribute(value=inner, attr="lower" | "casefold" | "strip")):
            return _is_message(inner)
        case ast.Call(func=ast.Name(id="str"), args=[ast.Name(id=name)]):
            return name in _MESSAGE_NAMES
    return False


def _searches_message(node: ast.Compare | ast.Call) -> bool:
    match node:
        case ast.Compare(left=left, comparators=[right], ops=[ast.In() | ast.NotIn() | ast.Eq() | ast.NotEq()]):
            return _is_message(left) or _is_message(right)
        case ast.Call(func=ast.Attribute(value=owner, attr=method), args=arguments):
            is_searched = method in _REGEX_FUNCTIONS and any(map(_is_message, arguments))
            return is_searched or (method in _TEXT_METHODS and _is_message(owner))
    return False


def _edited_fields(node: ast.Call) -> set[str | None]:
    name = node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")
    is_copy = name in ("replace", "_replace", "replace_document_fields")
    return {keyword.arg for keyword in node.keywords} if is_copy else set()
