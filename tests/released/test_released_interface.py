"""No released name, argument, flag or property disappears, and old names do what they did."""

import importlib
import sys

import pytest
from click.testing import CliRunner
from public_interface import breaks, interface, parameters
from releases import RELEASED, RELEASES

import ycsbpy
from ycsbpy import errors
from ycsbpy.cli.app import app
from ycsbpy.cluster import Playground
from ycsbpy.drivers.base import modified
from ycsbpy.drivers.registry import driver_class, driver_names
from ycsbpy.observe import health, snapshot, waiting
from ycsbpy.workload.trace import TraceWorkload

# These compiled classes had these arguments, but no signature that a release's list could record.
UNRECORDED = {"Draw": "source number", "Operation": "number kind key * key_number= fields= values= scan_length="}


def released(release):
    lines = (RELEASED / release / "interface.txt").read_text().splitlines()
    entries = (line.partition(":") for line in lines)
    return {name: words.split() or UNRECORDED.get(name.split()[-1], "").split() for name, _, words in entries}


def old_module(name):
    sys.modules.pop(name, None)
    with pytest.warns(DeprecationWarning, match=f"{name} is deprecated; use ycsbpy"):
        return importlib.import_module(name)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("release", RELEASES)
def test_nothing_is_gone(release):
    old = released(release)
    now = interface({name.split()[1] for name in old if name.startswith("python")})
    moved = released("aa55b3b") if release == "31b200c" else {}  # where these two disagree, the second stands
    assert [line for name in old for line in breaks(name, old[name], now.get(name), positions=name not in moved)] == []


@pytest.mark.parametrize(
    ("new", "found"),
    [
        (lambda a, b=1, d=2, *, c=3, e=4: 0, []),
        (lambda a=0, b=1, c=3: 0, []),
        (lambda a, b=1: 0, ["lost c="]),
        (lambda a, b, *, c=3: 0, ["lost b=", "requires b"]),
        (lambda a, d=2, b=1, *, c=3: 0, ["changed the positions of a, b"]),
    ],
)
def test_the_check_finds_breaks(new, found):
    old = parameters(lambda a, b=1, *, c=3: 0)
    assert breaks("python f", old, parameters(new)) == [f"python f {text}" for text in found]


def test_an_old_name_warns_at_the_line_that_uses_it():
    with pytest.warns(DeprecationWarning, match="use ycsbpy.errors.ObjectiveMissed") as caught:
        assert errors.SloMissedError is errors.ObjectiveMissed
    assert caught[0].filename == __file__


def test_importing_all_names_gives_no_warning():
    names = {}
    exec("from ycsbpy.errors import *", names)
    assert names["SloMissedError"] is errors.ObjectiveMissed


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_old_classes_make_and_accept_the_objects_of_today():
    picture, verdict, old = (old_module(f"ycsbpy.cluster.{name}") for name in ("picture", "verdict", "waiting"))
    store = picture.StoreFacts(1, "a:1", "Up", 0, 0, 0, 0.0, True)
    assert store == snapshot.StoreFacts(1, "a:1", tiflash=True)
    taken = picture.Picture({1: store}, (), replication={"max-replicas": 5})
    assert taken.max_replicas == 5
    judged = old.Judged(picture=taken, verdict=verdict.replication(picture=taken), stable=True, waited_s=0)
    assert judged == waiting.VerificationResult(taken, health.replication(taken), True, 0)
    assert isinstance(judged, old.Judged)
    assert judged.picture is taken


def test_old_keywords():
    with pytest.warns(DeprecationWarning, match="use notify="):
        assert Playground(say=print)._notify is print
    with pytest.warns(DeprecationWarning, match="use reads="):
        assert modified(found=[], written=[]) == []


def test_old_members():
    reads = ycsbpy.run("workloadc", database="memory", recordcount=5, operationcount=7).series["READ"]
    with pytest.warns(DeprecationWarning, match=r"use \+"):
        both = reads.merged(reads)
    assert (both.name, both.count) == ("READ", 14)
    assert ycsbpy.make_config({"mine": "1"}, lenient=True).unknown == {"mine": "1"}


def test_the_old_name_of_the_driver():
    with pytest.warns(DeprecationWarning, match="use python"):
        assert ycsbpy.make_config({"tikv.driver": "tikv-python"}).text("tikv.driver") == "python"
    with pytest.warns(DeprecationWarning, match="use python"):
        assert driver_class("tikv-python") is driver_class("python")
    assert "tikv-python" not in driver_names()


def test_old_flags_work_but_are_not_offered():
    with pytest.warns(DeprecationWarning, match="--interval of .*explain"):
        assert CliRunner().invoke(app, ["explain", "-P", "workloada", "--interval", "5"]).exit_code == 0
    assert "--interval" not in CliRunner().invoke(app, ["explain", "--help"]).output


@pytest.mark.parametrize("package", ["ycsbpy.drivers", "ycsbpy.drivers.tikv"])
def test_the_old_path_of_a_driver(package):
    assert old_module(f"{package}.tikv_native").TikvNativeDriver is driver_class("native")
    assert old_module(f"{package}.tikv_python").TikvPythonDriver is driver_class("python")


def test_a_trace_as_a_workload(tmp_path):
    file = tmp_path / "trace"
    file.write_text('{"at":1,"kind":"insert","key":"a","values":{"f":"x"}}\n{"at":2,"kind":"read","key":"a"}')
    trace = TraceWorkload(file, "usertable")
    assert (len(trace), trace.times) == (2, [1, 2])
    assert ycsbpy.run(workload=trace, database="memory", recordcount=9, operationcount=4).accounting.ok == 4
