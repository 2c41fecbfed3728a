"""The check that no code decides by a message's text, or edits a finished result."""

import ast
import importlib
from pathlib import Path

import pytest

TOOLS = Path(__file__).parents[2] / ".ci"


@pytest.mark.parametrize(
    ("path", "statement", "is_broken"),
    [
        ("measure/outages/stalls.py", '"because another call" in error.example', True),
        ("jobs/job.py", "RESTART_NOTE in impact.notes", True),
        ("jobs/job.py", 'problem.title.lower().startswith("target")', True),
        ("jobs/job.py", 'PATTERN.sub("", str(problem))', True),
        ("conclusion/outages.py", "replace(one, text=one.text + more)", True),
        ("jobs/during.py", "replace(summary, problems=more)", True),
        ("conclusion/phase.py", "replace(summary, problems=more)", False),
        ("jobs/job.py", 'problem.kind == "target_missed"', False),
        ("databases/tidb/statement_summary.py", '"for update" in row.text', False),
        ("databases/sql/catalog.py", 'notify(f"warning: lost {index}")', True),
        ("config/config.py", 'line.startswith("warning: ")', True),
        ("databases/sql/catalog.py", 'notify(WarningLine(f"lost {index}"))', False),
        ("commands/chaos.py", "replace(document, warnings=more)", True),
        ("commands/chaos.py", "replace(phase, recovery=better)", True),
        ("jobs/job.py", 'f"remove it with ycsbpy drop --yes --table {table}"', True),
        ("jobs/job.py", 'f"to recover it: ycsbpy report {folder}"', True),
        ("jobs/job.py", 'f"write -P {file}"', True),
        ("jobs/job.py", "shlex.join(words)", True),
        ("jobs/job.py", 'f"ycsbpy drop deletes {table}"', False),
        ("report/legacy.py", "problem.text.startswith(example)", False),
    ],
)
def test_what_breaks_the_rules(path, statement, is_broken, monkeypatch):
    monkeypatch.syspath_prepend(TOOLS)
    tree = ast.parse(f"class Watcher:\n def watch(self): return {statement}")
    assert bool([*importlib.import_module("message_rules").broken_message_rules(f"ycsbpy/{path}", tree)]) == is_broken
