"""A checkout is built when it has changed, is left as it was, and is named in the result."""

import asyncio
import os
import shutil
import signal
import subprocess

import pytest
from tiny_checkout import CHECKOUT, failures, needs_go

import ycsbpy
from ycsbpy.config.user_folders import cache_folder
from ycsbpy.databases.go.checkout import build_library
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
    assert load()[0].endswith("with changes")
    assert tiny.saved["Version"] == "later"

    source.with_name("new.go").write_text("package tiny\nvar broken int = missing\n")
    with pytest.raises(DriverError, match=r"new\.go:2"):
        load()


def wrap_go_build(folder, monkeypatch, script):
    """Let a shell script stand in for ``go build``. It finds the real program in ``$go``."""
    wrapper = folder / "bin" / "go"
    wrapper.parent.mkdir()
    wrapper.write_text(f'#!/bin/sh\ngo="{shutil.which("go")}"\n[ "$1" = build ] || exec "$go" "$@"\n{script}\n')
    wrapper.chmod(0o755)
    monkeypatch.setenv("PATH", str(wrapper.parent), prepend=os.pathsep)
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "cache"))


def test_a_commit_during_the_build_is_built_before_it_is_named(tmp_path, monkeypatch):
    checkout = shutil.copytree(CHECKOUT, tmp_path / "fork")
    for words in ("init -q", "add .", "commit -qm first"):
        git(checkout, *words.split())
    script = """for word; do case $word in -o=*) cat db/tiny/*.go > "${word#-o=}";; esac; done
        [ -e db/tiny/new.go ] && exit
        echo 'package tiny // new' > db/tiny/new.go
        git add . && git -c user.name=test -c user.email=test@example.test commit -qm second"""
    wrap_go_build(tmp_path, monkeypatch, script)

    async def build_twice():
        async with build_library(checkout, print) as first:
            (checkout / "db/tiny/new.go").write_text("package tiny // newer\n")
            async with build_library(checkout, print) as second:
                assert first.fingerprint != second.fingerprint
                return first.commit, first.library.read_text()  # it stays while it is in use

    commit, library = asyncio.run(build_twice())
    assert (commit, "// new\n" in library) == (f"commit {git(checkout, 'rev-parse', '--short=12', 'HEAD')}", True)


def test_ctrl_c_during_the_build_leaves_no_temporary_file(tiny, tmp_path, monkeypatch):
    os.mkfifo(tmp_path / "started")
    script = f'touch "$GOTMPDIR/go.part" "$TMPDIR/gcc.part"; echo > "{tmp_path}/started"; exec sleep 600'
    wrap_go_build(tmp_path, monkeypatch, script)
    with subprocess.Popen(tiny.command("load tiny -P workloada"), stderr=subprocess.PIPE, text=True) as process:
        (tmp_path / "started").read_text()
        assert len(list(tmp_path.rglob("*.part"))) == 2
        process.send_signal(signal.SIGINT)
        assert "Traceback" not in process.stderr.read()
    assert (process.returncode, list(tmp_path.rglob("*.part"))) == (130, [])


@pytest.mark.release
def test_a_sweep_keeps_its_build_and_refuses_the_next(loaded, tmp_path):
    checkout = shutil.copytree(CHECKOUT, tmp_path / "fork")
    source = checkout / "db" / "tiny" / "tiny.go"

    class EditsTheSource(ycsbpy.Workload):
        def draw(self, phase, number):
            source.write_text(source.read_text().replace('"first"', '"later"'))
            return ycsbpy.Operation(number, ycsbpy.OpKind.DELETE, b"key")

    options = loaded.options(go_ycsb=checkout, operationcount=1, repeat=2, out=tmp_path / "out")
    assert ycsbpy.sweep(EditsTheSource, **options).exit_code == 0
    assert (loaded.saved["Version"], loaded.saved["Openings"]) == ("first", 3)
    with pytest.raises(UsageError, match="another build"):
        ycsbpy.sweep(EditsTheSource, resume=True, **options)


@pytest.mark.release
def test_c_code_outside_a_package_is_built_again_and_needs_fpic(tiny, tmp_path):
    checkout, c = shutil.copytree(CHECKOUT, tmp_path / "fork"), tmp_path / "c"
    (checkout / "db/tiny/c_part.go").write_text(f"""package tiny
        // #cgo CFLAGS: -I{c}
        // #cgo LDFLAGS: -L{c} -lengine
        // #include "engine.h"
        import "C"
        import "fmt"
        func init() {{ version = fmt.Sprint(C.from_header(), C.from_library()) }}""")
    c.mkdir()

    def version(in_header, in_library, flag="-fPIC"):
        (c / "engine.h").write_text(f"int from_library(); static int from_header() {{ return {in_header}; }}")
        (c / "engine.c").write_text(f'#include <stdlib.h>\nint from_library() {{ return atoi("{in_library}"); }}')
        subprocess.run(f"cc {flag} -c engine.c && ar rc libengine.a engine.o", shell=True, cwd=c, check=True)
        tiny.load(go_ycsb=checkout)
        return tiny.saved["Version"]

    assert [version(1, 1), version(2, 1), version(2, 2)] == ["1 1", "2 1", "2 2"]
    with pytest.raises(DriverError, match="-fPIC"):
        version(2, 2, "-fno-PIC")


@pytest.mark.parametrize(
    ("preamble", "variables"),
    [
        ("#include <outer.h>", {"CPATH": "/nowhere:{c}"}),
        ("#include <outer.h>", {"C_INCLUDE_PATH": "{c}"}),
        ("#include <outer.h>", {"CGO_CFLAGS": "-O2 '-idirafter{c}'"}),
        ("#include <outer.h>", {"CC": "cc -I{c}"}),
        ("#cgo CFLAGS: -include {c}/outer.h", {}),
        ("", {"CGO_CPPFLAGS": "-Wp,-I,{c} -imacros outer.h"}),
        ("#cgo pkg-config: engine\n#include <outer.h>", {"PKG_CONFIG": "{tmp}/pkg-config"}),
    ],
)
def test_an_edited_header_gets_a_new_build_however_it_is_found(tmp_path, monkeypatch, preamble, variables):
    checkout, c = shutil.copytree(CHECKOUT, tmp_path / "fork"), tmp_path / "c"
    (checkout / "db/tiny/c_part.go").write_text(f'package tiny\n/*\n{preamble.format(c=c)}\n*/\nimport "C"\n')
    c.mkdir()
    (c / "outer.h").write_text('#include "inner.h"')
    (tmp_path / "pkg-config").write_text(f"#!/bin/sh\necho -I{c}")
    (tmp_path / "pkg-config").chmod(0o755)
    for name, text in variables.items():
        monkeypatch.setenv(name, text.format(c=c, tmp=tmp_path))
    wrap_go_build(
        tmp_path, monkeypatch, 'for word; do case $word in -o=*) echo $CGO_CPPFLAGS > "${word#-o=}";; esac; done'
    )

    async def build(version):
        (c / "inner.h").write_text(f"#define VERSION {version}")
        async with build_library(checkout, print) as built:
            return built.fingerprint, built.library.read_text()  # without other flags, Go would use its cache

    first, second = asyncio.run(build(1)), asyncio.run(build(2))
    assert [one != other for one, other in zip(first, second, strict=True)] == [True, True]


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
