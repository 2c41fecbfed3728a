"""Runs ycsbpy on the bindings of ``tests/databases/go/checkout``, which save what they were given."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import ycsbpy

CHECKOUT = Path(__file__).parents[1] / "databases" / "go" / "checkout"

needs_go = pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")


class TinyStore:
    """A store with room for 100 records. The keyword ``fault`` is (misbehaviour, method, calls before it)."""

    def __init__(self, folder):
        self.file = folder / "tiny.json"

    def options(self, fault=(), **more):
        planted = dict(zip(("tiny.fault", "tiny.in", "tiny.after"), fault, strict=False))
        given = {"database": "tiny", "go_ycsb": CHECKOUT, "tiny.file": self.file, "recordcount": 100}
        return {**given, **planted, **more}

    def load(self, files="workloada", **more):
        return ycsbpy.load(files, **self.options(**more))

    def run(self, files="workloada", **more):
        return ycsbpy.run(files, **self.options(**more))

    def command(self, words, **more):
        options = self.options(**more)
        del options["database"], options["go_ycsb"]
        pairs = [f"-p{name}={value}" for name, value in options.items()]
        return [sys.executable, "-m", "ycsbpy", *words.split(), "--go-ycsb", str(CHECKOUT), *pairs]

    def cli(self, words, stdin="", **more):
        command = self.command(words, **more)
        return subprocess.run(command, input=stdin, capture_output=True, text=True, cwd=self.file.parent, check=False)

    @property
    def saved(self):
        return json.loads(self.file.read_text())

    def change_records(self, change):
        saved = self.saved
        change(saved["Records"])
        self.file.write_text(json.dumps(saved))


def failures(summary):
    """The texts of the problems that have an exit code, by kind."""
    return {problem.kind: problem.text for problem in summary.problems if problem.exit_code}
