"""A checkout is built when it has changed, is left as it was, and is named in the result."""

import os
import shutil
import subprocess

import pytest
from tiny_checkout import CHECKOUT, failures, needs_go

import ycsbpy
from ycsbpy.config.user_folders import cache_folder
from ycsbpy.errors import DriverError, UsageError

pytestmark = needs_go
REAL_CHECKOUT = os.environ.get("YCSBPY_GO_YCSB_SOURCE")


def git(folder, *words):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.test"]
    return subprocess.check_output(["git", "-C", folder, *identity, *words], text=True).strip()


def test_each_edit_and_tag_gets_a_new_build(tiny, tmp_path, monkeypatch):
    checkout = shutil.copytree(CHECKOUT, tmp_path / "my fork")
    for words in ("init -q", "add .", "commit -qm first"):
        git(checkout, *words.split())
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))

    def load(database="tiny"):
        tiny.load(go_ycsb=checkout, database=database, save=tmp_path / "report.json")
        [library] = cache_folder().rglob("library.so")
        return ycsbpy.read_document(tmp_path / "report.json").driver["server"], library.stat().st_ctime_ns

    first = load()
    assert first[0].endswith(git(checkout, "rev-parse", "--short=12", "HEAD"))
    with pytest.raises(UsageError, match="GOFLAGS"):
        load("tagged")
    assert load() == first

    monkeypatch.setenv("GOFLAGS", "-tags=extra -mod=mod")
    load("tagged")
    assert not git(checkout, "status", "--porcelain")

    source = checkout / "db" / "tiny" / "tiny.go"
    before = source.stat()
    source.write_text(source.read_text().replace('"first"', '"later"'))
    os.utime(source, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert load()[0] != first[0]
    assert tiny.saved["Version"] == "later"

    source.with_name("new.go").write_text("package tiny\nvar broken int = missing\n")
    with pytest.raises(DriverError, match=r"new\.go:2"):
        load()


@pytest.mark.long
@pytest.mark.timeout(1800)
@pytest.mark.skipif(not REAL_CHECKOUT, reason="YCSBPY_GO_YCSB_SOURCE does not name a checkout")
@pytest.mark.parametrize(("binding", "path"), [("badger", "badger.dir"), ("boltdb", "bolt.path")])
def test_each_tool_verifies_the_data_of_the_other(binding, path, tmp_path):
    program = tmp_path / "program"
    subprocess.run(["go", "build", "-o", program, "./cmd/go-ycsb"], cwd=REAL_CHECKOUT, check=True)
    shared = {path: tmp_path / "data", "recordcount": 200, "operationcount": 200, "dataintegrity": "true"}
    ours = {"database": binding, "go_ycsb": REAL_CHECKOUT, "profile": "go-ycsb", **shared}

    def theirs(command, *more):
        pairs = [*(f"{name}={value}" for name, value in shared.items()), "debug.pprof=127.0.0.1:0", *more]
        return subprocess.check_output([program, command, binding, *(f"-p{pair}" for pair in pairs)], text=True)

    theirs("load")
    assert ycsbpy.verify_data(**ours).records == 200
    ycsbpy.load("workloada", dropdata=True, **ours)
    for letter in "abcdef":
        summary = ycsbpy.run(f"workload{letter}", **ours)
        assert (summary.accounting.ok, summary.empty_reads, failures(summary)) == (200, 0, {})
    output = theirs("run", "requestdistribution=sequential", "readproportion=1", "updateproportion=0")
    assert "Count: 200," in output
    assert "_ERROR" not in output
