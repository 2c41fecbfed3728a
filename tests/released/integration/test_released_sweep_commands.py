"""Sweeps that users have written against a release keep running: those of its guide, and those that a guard broke."""

import importlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from releases import RELEASES, unpacked
from tiny_checkout import CHECKOUT

import ycsbpy

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux")]
needs_redis = pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH")
needs_mariadb = pytest.mark.skipif(not shutil.which("mariadbd"), reason="mariadbd is not in PATH")

SMALL = "-P workloadc -p recordcount=5 -p operationcount=20"
SWEEP_OF_REDIS = f"ycsbpy sweep 'redis://127.0.0.1:${{SWEEP_PORT}}' {SMALL} --vary env.commit=a,b"
REDIS_FLAGS = '--bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
STORE = """
import os, ycsbpy
from ycsbpy.config import Kind, Property

SETUP, seen = "", set()

class Kv(ycsbpy.SyncDriver):
    keeps_data = False
    properties = [Property("kv.dir", Kind.TEXT, ".", "The folder.")]

    def read(self, *_):
        seen.add(SETUP)
        return ycsbpy.Result(ycsbpy.Outcome.OK, {"field0": b"x"})

    insert = update = delete = read

class New(Kv):
    pass
"""


@pytest.fixture(autouse=True)
def in_checkout(tmp_path, monkeypatch):
    """Work in a folder with two versions of a Python store, and with the programs of ``bin`` in the path."""
    for side in ("main", "pr"):
        (tmp_path / "work" / side).mkdir(parents=True)
        (tmp_path / "work" / side / "store.py").write_text(STORE)
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("PATH", str(tmp_path / "work/bin"), prepend=os.pathsep)
    monkeypatch.setenv("TMPDIR", os.environ.get("TMPDIR", "/tmp"))  # as on many CI runners


def write_program(path, script):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(f"#!/bin/sh\n{script}\n")
    Path(path).chmod(0o755)


def shell(script, added_flags=""):
    """Run a script, and return what it has printed. Each call of ``ycsbpy`` gets the added flags."""
    prelude = f'set -e; ycsbpy() {{ "{sys.executable}" -P -m ycsbpy "$@" {added_flags}; }}\n'
    done = subprocess.run(["sh", "-c", prelude + script], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def test_a_gate_with_a_setting_before_its_databases_is_refused_with_the_order_to_use():
    vary = "--vary env.cache=small,big --vary database=pr.store:Kv,pr.store:New"
    output = shell(f"ycsbpy sweep {SMALL} {vary} --before true --fail-on 'rate -99.9%' || echo exit $?")
    assert ("exit 2" in output, "put --vary database first" in output) == (True, True)


@needs_redis
def test_before_may_build_a_program_that_contains_its_build_time():
    write_program("bin/git", '[ "$(cat HEAD)" = "$2" ] || { echo "$2" > HEAD; rm -f server; }')
    start = f'{shutil.which("redis-server")} "$@"'
    write_program("bin/make", f"[ -e server ] || printf '#!/bin/sh\\n# %s\\n%s\\n' $(date +%N) '{start}' > server")
    before = "git checkout $SWEEP_COMMIT && make"
    shell(f"{SWEEP_OF_REDIS} --repeat 4 --before '{before}' --server 'sh server {REDIS_FLAGS}' --out out")
    assert len(list(Path("out").glob("env.commit=*.json"))) == 8


def test_driver_classes_keep_what_the_program_has_set_in_their_modules(monkeypatch):
    monkeypatch.syspath_prepend(Path.cwd())
    try:
        modules = [importlib.import_module(f"{side}.store") for side in ("main", "pr")]
        for module in modules:
            module.SETUP = "done"
        vary = {"database": [module.Kv for module in modules]}
        assert ycsbpy.sweep("workloadc", vary=vary, recordcount=5, operationcount=5, quiet=True).exit_code == 0
        assert [module.seen for module in modules] == [{"done"}] * 2
    finally:
        for name in ("main", "main.store", "pr", "pr.store"):
            sys.modules.pop(name, None)


@needs_redis
def test_a_launcher_may_read_a_file_of_before_and_allow_the_login_late():
    Path("launch.py").write_text(
        "import os, subprocess, sys, time\n"
        "server = subprocess.Popen(sys.argv[1:])\n"
        "time.sleep(4)\n"
        """os.system('redis-cli -h 127.0.0.1 -p $SWEEP_PORT -a right-word config set requirepass ""')\n"""
        "server.wait()\n"
    )
    before = 'echo requirepass right-word > "$TMPDIR/redis.conf"'
    server = f'"{sys.executable}" launch.py redis-server "$TMPDIR/redis.conf" {REDIS_FLAGS}'
    assert "refuses the login so far" in shell(f"{SWEEP_OF_REDIS} --before '{before}' --server '{server}'")


@pytest.fixture
def recipes(tmp_path, monkeypatch):
    """The shell commands of the last release's guide, in a clone whose builds are there already."""
    for side in ("main", "pr"):
        (tmp_path / side).symlink_to(CHECKOUT)
    shutil.copytree(CHECKOUT, ".", dirs_exist_ok=True)
    for program in ("git", "make"):
        write_program(f"bin/{program}", "")
    for commit in ("6.2.7", "7.0.3"):
        write_program(f"../builds/{commit}/src/redis-server", 'exec redis-server "$@"')
    if os.geteuid() == 0:
        write_program("bin/mariadbd", f'exec {shutil.which("mariadbd")} "$@" --user=root')
    monkeypatch.setenv("RUNNER_TEMP", str(tmp_path))
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "/dev/stdout")
    guide = (unpacked(RELEASES[-1], "manual", tmp_path / "released") / "docs/guide/regressions.md").read_text()
    blocks = re.findall(r"^```sh\n(.*?)^```$", guide, re.DOTALL | re.MULTILINE)
    return [block for block in blocks if "git bisect" not in block]  # that one needs a history of commits


def test_each_sweep_of_the_guide_is_still_planned(recipes):
    assert ["40 runs to do" in shell(recipe, "--dry-run") for recipe in recipes] == [True] * 7


@pytest.mark.release
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "word", [pytest.param("redis-server", marks=needs_redis), pytest.param("mariadbd", marks=needs_mariadb), "store:Kv"]
)
def test_a_sweep_of_the_guide_still_runs(recipes, word):
    [recipe] = (one for one in recipes if word in one)
    small = "--repeat 5 --duration 0.2 -p recordcount=20"
    assert "5 pairs took turns" in shell(recipe.replace(" --functions", ""), small)
