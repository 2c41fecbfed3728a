"""What the README, the written pages and the examples of the last release show is still there."""

import inspect
import pkgutil
import re
import subprocess
import sys
from textwrap import indent

import pytest
from releases import RELEASES, unpacked

import ycsbpy
from ycsbpy.docgen.properties import properties_page
from ycsbpy.docgen.reference import render_cli_reference
from ycsbpy.processes.child import python_environment

REMOVED = {"tikv.ingest"}
"""The flags and properties that have gone on purpose. The changelog has an upgrade step for each."""
NOT_PYTHON = {"fish", "properties", "saved", "tables", "workloads", "yaml"}
"""Files, tables and entry points whose names begin with ``ycsbpy.``."""


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    unpacked(RELEASES[-1], "examples", folder)
    return unpacked(RELEASES[-1], "manual", folder)


@pytest.fixture(scope="module")
def text(release):
    return "\n".join(path.read_text() for path in release.rglob("*") if path.suffix in (".md", ".py"))


def python_blocks(page):
    return re.findall(r"^```python\n(.*?)^```$", page.read_text(), re.DOTALL | re.MULTILINE)


def test_imports_and_dotted_names(text):
    imports = set(re.findall(r"^from ycsbpy(?:\.\w+)* import [\w, ]+$", text, re.MULTILINE))
    names = {name for name in re.findall(r"\bycsbpy(?:\.\w+)+", text) if name.split(".")[1] not in NOT_PYTHON}
    names |= {f"ycsbpy.workload.compose.{name}" for name in re.findall(r"\bparts\.(\w+)", text)}
    assert (len(imports) > 10, len(names) > 30) == (True, True)
    exec("\n".join(imports), {})
    for name in names:
        pkgutil.resolve_name(name)


@pytest.mark.parametrize(
    ("variable", "kind"),
    [("summary", "Summary"), ("progress", "Progress"), ("db", "Db"), ("draw", "Draw"), ("store", "Scenario")],
)
def test_members_of_the_objects(text, variable, kind):
    is_called = r"(?=\()" if variable in ("db", "store") else ""  # these words also begin names of files and properties
    members = set(re.findall(rf"(?<![\w.]){variable}\.(\w+){is_called}", text))
    assert members
    assert members <= {*dir(getattr(ycsbpy, kind)), *inspect.get_annotations(getattr(ycsbpy, kind))}


def flags_of(page):
    """Each command, and each of its flags, such as ``ycsbpy run --threads``."""
    flags = set()
    for command, help_text in re.findall(r"^## (.+?)\n(.*?)^```$", page, re.DOTALL | re.MULTILINE):
        declared = " ".join(re.findall(r"^  (-\S+(?:, -\S+)*)", help_text, re.MULTILINE))
        flags |= {command, *(f"{command} {flag}" for flag in re.findall(r"-[\w-]+", declared))}
    return flags


def test_commands_and_flags(release):
    old = flags_of((release / "docs/reference/cli.md").read_text())
    assert "ycsbpy run --threads" in old
    assert old - flags_of(render_cli_reference()) <= REMOVED


def test_properties(release):
    pages = ((release / "docs/reference/properties.md").read_text(), properties_page())
    old, new = (set(re.findall(r"^\| `([\w.]+)` \|", page, re.MULTILINE)) for page in pages)
    assert "recordcount" in old
    assert old - new <= REMOVED


def test_the_plugins_run(release):
    names = {"__name__": __name__}
    for page in ("plugins", "workload-classes"):
        exec(python_blocks(release / f"docs/reference/{page}.md")[0], names)
    summary = ycsbpy.run(names["Carts"], database=names["MyStore"], recordcount=1000, operationcount=20)
    assert (summary.accounting.ok, summary.problems) == (20, ())
    for page in ("plugins", "workload-classes"):
        for block in python_blocks(release / f"docs/reference/{page}.md")[1:]:
            exec(block, {})


@pytest.mark.long
def test_the_library_guide_runs(release, tmp_path):
    for package in ("pandas", "matplotlib"):
        pytest.importorskip(package)
    blocks = "".join(python_blocks(release / "docs/guide/library.md")).replace("100_000", "10_000")
    program = f"import asyncio\nasync def cell():\n{indent(blocks, '    ')}\nasyncio.run(cell())"
    command = [sys.executable, "-P", "-c", program]
    done = subprocess.run(command, cwd=tmp_path, env=python_environment(), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
