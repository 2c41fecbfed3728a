"""Different code has different fingerprints, and equal code has the same. These tests list sources, but build none."""

import asyncio
import shutil

import pytest
from tiny_checkout import CHECKOUT, needs_go

from ycsbpy.databases.go.checkout import _Builder

pytestmark = needs_go
C_PART = """package tiny

// #cgo CFLAGS: -I${SRCDIR}/../../../c/include
// #cgo LDFLAGS: -L${SRCDIR}/../../../c -lengine ${SRCDIR}/../../../c/other.a
// #include <engine.h>
import "C"
"""
EDITS = [
    ("engine/properties.go", "// edited"),  # a replaced module outside the checkout
    ("fork/db/tiny/new.c", "int unused;"),
    ("fork/cmd/go-ycsb/default.pgo", ""),
    ("c/include/engine.h", '#include "inner/sizes.h"'),
    ("c/include/inner/sizes.h", "#define SIZE 1"),
    ("c/libengine.a", "objects"),
    ("c/other.a", "objects"),
]


@pytest.fixture
def forks(tmp_path):
    """A folder with the checkout ``fork``, and with code outside of it."""
    root = tmp_path / "first"
    checkout = shutil.copytree(CHECKOUT, root / "fork")
    (checkout / "properties").rename(root / "engine")
    (checkout / "go.mod").write_text((checkout / "go.mod").read_text().replace("./properties", "../engine"))
    (checkout / "db/tiny/c_part.go").write_text(C_PART)
    return root


def append(file, line):
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a") as stream:
        stream.write(f"{line}\n")


def fingerprint(root):
    async def read():
        builder = _Builder(root / "fork", root.parent, root.parent)
        await builder._read_settings()
        return await builder._read_sources()

    return asyncio.run(read()).fingerprint


def test_each_input_of_a_build_changes_the_fingerprint(forks, monkeypatch):
    seen = [fingerprint(forks)]
    for name, line in EDITS:
        append(forks / name, line)
        seen.append(fingerprint(forks))
    monkeypatch.setenv("CGO_CFLAGS", "-O1")
    seen.append(fingerprint(forks))
    assert len(set(seen)) == len(seen)


def test_the_go_line_of_a_module_in_a_workspace_counts(forks):
    (forks / "go.work").write_text("go 1.18\nuse ./fork\nuse ./engine\n")
    before, module = fingerprint(forks), forks / "engine/go.mod"
    module.write_text(module.read_text().replace("1.13", "1.17"))
    assert fingerprint(forks) != before


def test_paths_times_and_other_files_do_not_count(forks, monkeypatch):
    before, copy = fingerprint(forks), shutil.copytree(forks, forks.with_name("second"))
    append(copy / "fork/README.md", "news")
    append(copy / "fork/db/tiny/tiny_test.go", "package tiny")
    monkeypatch.setenv("GOPROXY", "off")
    assert fingerprint(copy) == before
