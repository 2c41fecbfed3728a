"""``sweep --functions`` without processes: the names of functions, and the verdicts on planted samples."""

import csv
import random
import shutil
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy._native import engine
from ycsbpy.cli.app import app
from ycsbpy.config import Kind, Property
from ycsbpy.errors import UsageError
from ycsbpy.experiment.function_sampling import function_name, function_owner
from ycsbpy.processes import perf
from ycsbpy.processes.perf import Location
from ycsbpy.report.sweep.function_changes import compare_functions
from ycsbpy.report.sweep.function_samples import FunctionSamples


@pytest.mark.parametrize(
    ("symbol", "name"),
    [
        ("dictFind.isra.0", "dictFind"),
        ("call.part.3.constprop.0.cold", "call"),
        ("sdsalloc.lto_priv.12", "sdsalloc"),
        ("hash.__uniq.12345678.llvm.987", "hash"),
        ("memcpy@@GLIBC_2.14", "memcpy"),
        ("rocksdb::DBImpl::Get [clone .isra.0] [clone .cold]", "rocksdb::DBImpl::Get"),
        ("std::array<int, 3ul>::operator[]", "std::array<int, 3ul>::operator[]"),
        ("tikv::server::raw_get::h0123456789abcdef", "tikv::server::raw_get"),
        ("tikv::raw_get::{{closure}}::h0123456789abcdef.llvm.55", "tikv::raw_get::{{closure}}"),
        ("_ZN4tikv3get17h0123456789abcdefE.llvm.55", "_ZN4tikv3getE"),
        ("core[8a3f0c19d2b4e6f7]::ptr::drop_in_place", "core::ptr::drop_in_place"),
        ("db::S::get(std::vector<int> const&) const [clone .isra.0]", "db::S::get"),
        ("db::S::operator()(void (*)(int))", "db::S::operator()"),
        ("(anonymous namespace)::find(int) &&", "(anonymous namespace)::find"),
        ("std::function<void (int)>::swap(int)", "std::function<void (int)>::swap"),
        ("main::{lambda(int)#1}::operator()(int) const", "main::{lambda(int)#1}::operator()"),
        ("core::ptr::drop_in_place<fn(u8)>", "core::ptr::drop_in_place<fn(u8)>"),
        ("runtime.memmove.abi0", "runtime.memmove"),
        ("go.etcd.io/bbolt.(*DB).View.func2.1", "go.etcd.io/bbolt.(*DB).View"),
        ("main.particle", "main.particle"),
        ("_cgo_0a1b2c3d4e5f_Cfunc_get", "Cfunc_get"),
    ],
)
def test_a_name_has_nothing_that_differs_between_builds(symbol, name):
    assert {function_name(Location(symbol, file, is_in_kernel=False)) for file in ("/old/a", "/new/b")} == {name}


RUST_V0 = ("_RNvXCsgvzPBzfRcAI_2kvNtBh_1TNtBh_1G3get", "_RNvXCs8eEGbBehiX_2kvNtBg_1TNtBg_1G3get.llvm.7")


def test_rusts_names_match_also_if_nothing_has_demangled_them():
    symbols = (*RUST_V0, RUST_V0[0].replace("get", "put"))
    old, new, other = (function_name(Location(symbol, "/kv", is_in_kernel=False)) for symbol in symbols)
    assert old == new != other


@pytest.mark.skipif(not shutil.which("c++filt"), reason="c++filt is not in PATH")
def test_versions_of_a_crate_and_overloads_get_one_readable_name():
    symbols = ["_RNvCsgvzPBzfRcAI_2kv4spin", "_RNvCs8eEGbBehiXZ_2kv4spin", "_ZN2kv4spin17h0123456789abcdefE.llvm.5"]
    symbols += ["_ZN2db3putIiEEiT_.isra.0", "_ZN2db3putIiEElT_i", "main.(*DB).Get"]
    samples = perf._demangled(Counter(Location(symbol, "/kv", is_in_kernel=False) for symbol in symbols))
    assert Counter(map(function_name, samples.elements())) == {"kv::spin": 3, "db::put<int>": 2, "main.(*DB).Get": 1}
    assert perf._demangled(Counter()) == Counter()


@pytest.mark.parametrize(
    ("file", "name"),
    [
        ("/old/redis-server", "[redis-server]"),
        ("/new/redis-server (deleted)", "[redis-server]"),
        ("/usr/lib/libz.so.1.2.13", "[libz.so]"),
        ("[vdso]", "[vdso]"),
        ("/var/perf-123.map", "[generated code]"),
    ],
)
def test_code_without_symbols_is_named_by_its_file(file, name):
    assert function_name(Location("", file, is_in_kernel=False)) == name


@pytest.mark.parametrize(
    ("symbol", "file", "owner"),
    [
        ("run", str(Path(engine.__file__).resolve()), "client"),
        ("run", f"/store/{Path(engine.__file__).name}", "store"),
        ("main.(*ycsbpyClient).perform", "/cache/library.so", "client"),
        ("main.ycsbpyIsEmpty", "/cache/library.so", "client"),
        ("main.spin", "/cache/library.so", "store"),
    ],
)
def test_our_own_code_is_the_clients_only_in_an_embedded_store(symbol, file, owner):
    location = Location(symbol, file, is_in_kernel=False)
    assert [function_owner(location, is_embedded=embedded) for embedded in (True, False)] == [owner, "store"]


def test_python_is_the_client_only_beside_a_binding():
    location = Location("_PyEval_EvalFrameDefault", "/usr/bin/python3.11", is_in_kernel=False)
    assert [function_owner(location, is_embedded=True, is_binding=one) for one in (True, False)] == ["client", "store"]


def draw_samples(chance, ns_by_name):
    """Sample 3 s of a store whose functions take these times per operation, on a machine of random speed."""
    operations = round(3e9 / sum(ns_by_name.values()) * chance.lognormvariate(0, 0.04))
    drawn = chance.choices(list(ns_by_name), list(ns_by_name.values()), k=6000)
    counts = dict.fromkeys(drawn, 0)
    for name in drawn:
        counts[name] += 1
    return FunctionSamples(operations, 500_000, 3 * 10**9, counts={"store": counts})


OLD = {f"f{number}": 1000 / number for number in range(1, 201)}
TOTAL_NS = sum(OLD.values())


def compare(seed, new, pairs=20):
    chance = random.Random(seed)
    return compare_functions(
        "new", [(draw_samples(chance, OLD), draw_samples(chance, new)) for _ in range(pairs)], 0.05
    )


def test_a_rise_and_a_fall_are_named_with_their_true_size():
    found = compare(1, OLD | {"added": 0.01 * TOTAL_NS, "f30": 0})
    truth = {"added": 0.01, "f30": -OLD["f30"] / TOTAL_NS}
    assert [one.name for one in found.proven] == list(truth)
    assert all(one.low < truth[one.name] < one.high for one in found.proven)
    assert found.unexplained.low < 0 < found.unexplained.high
    assert found.total.change == pytest.approx(found.unexplained.change + sum(one.change for one in found.proven))


def test_equal_builds_rarely_name_a_function():
    assert sum(bool(compare(seed, OLD, pairs=5).proven) for seed in range(30)) <= 3


def fixed_samples(counts, **more):
    return FunctionSamples(1000, 1000, 1000 * sum(counts.values()), counts={"store": counts}, **more)


def test_small_counts_that_agree_by_chance_and_rare_functions_prove_nothing():
    old, new = {"main": 10**6, "small": 2000}, {"main": 10**6, "small": 2001, "rare": 900}
    found = compare_functions("new", [(fixed_samples(old), fixed_samples(new))] * 5, 0.05)
    assert (found.proven, found.tested_names) == ([], ["main", "small"])


@pytest.mark.parametrize(
    ("changes", "is_complete"),
    [
        ({}, True),
        ({"cpu_ns": 130_000}, False),
        ({"cpu_ns": 80_000}, False),
        ({"cpu_ns": 130_000, "context_switches": 5}, True),
        ({"cpu_ns": 130_000, "context_switches": 5, "unsampled_ns": 20_000}, False),
        ({"cpu_ns": 210_000, "context_switches": 500}, False),
        ({"cpu_ns": 0, "counts": {}}, False),
        ({"cpu_ns": 300_000, "user_ns": 110_000, "is_user_only": True}, True),
        ({"cpu_ns": 300_000, "user_ns": 200_000, "is_user_only": True}, False),
    ],
)
def test_complete_samples_add_up_to_the_kernels_count(changes, is_complete):
    assert replace(fixed_samples({"main": 100}), **changes).is_complete == is_complete


MANY = [f"=f{number}<b>|" for number in range(10)]


def many_changes(is_new, _):
    return fixed_samples({"[libc.so]": 10**5} | {name: is_new * 1000 * (20 - at) for at, name in enumerate(MANY)})


def test_each_format_shows_the_functions_and_no_verdict_depends_on_them(planted):
    planted.samples_of = many_changes
    result = planted.sweep(functions=True, fail_on="cpu +5%", fail_inconclusive=True)
    assert (result.exit_code, [one.name for one in result.functions]) == (0, MANY)
    assert result.functions[0].change == pytest.approx(0.2)
    assert [name in str(result) for name in MANY] == [True] * 8 + [False] * 2
    assert ("=f7&lt;b&gt;\\|" in result.to_markdown(), "f8" in result.to_markdown()) == (True, False)
    assert max(map(len, str(result).splitlines())) <= 80
    assert sum("[libc.so]" in note for note in result.notes) == 1
    rows = list(csv.DictReader((planted.folder / "functions.csv").read_text().splitlines()))
    assert [row["name"] for row in rows] == [*(f"'{name}" for name in MANY), "unexplained", "total"]
    (planted.folder / "sweep.html").unlink()
    assert CliRunner().invoke(app, ["report", str(planted.folder)]).exit_code == 0
    assert all(f"=f{number}&lt;b&gt;|" in planted.page for number in range(10))


@pytest.mark.parametrize(("pairs", "named"), [(7, 10), (6, 0)])
def test_incomplete_pairs_are_left_out_and_counted(planted, pairs, named):
    def samples_of(is_new, pair):
        samples = many_changes(is_new, pair)
        return replace(samples, cpu_ns=2 * samples.cpu_ns) if is_new and pair <= 2 else samples

    planted.samples_of = samples_of
    result = planted.sweep(functions=True, repeat=pairs)
    assert (result.exit_code, len(result.functions)) == (0, named)
    assert sum(f"2 of {pairs} pairs" in problem.text for problem in result.problems) == 1


def test_a_rise_that_is_spread_over_the_kernel_shows_in_its_subtotal(planted):
    def samples_of(is_new, _):
        kernel = {f"k{number}": 5 + 15 * is_new for number in range(2000)}
        counts = {"store": {"main": 80_000}, "kernel": kernel, "client": {"draw": 10_000}}
        return FunctionSamples(1000, 1000, 1000 * (90_000 + sum(kernel.values())), counts=counts)

    planted.samples_of = samples_of
    result = planted.sweep(functions=True)
    rows = {row["name"]: row for row in csv.DictReader((planted.folder / "functions.csv").read_text().splitlines())}
    truth = {"total (store)": 0, "total (kernel)": 0.3, "total (client)": 0}
    assert (result.functions, {name: float(rows[name]["change"]) for name in truth}) == ((), truth)
    assert 0.28 < float(rows["total (kernel)"]["low"]) < 0.3 < float(rows["total (kernel)"]["high"]) < 0.32
    assert all("total (kernel)" in text for text in (str(result), result.to_markdown(), planted.page))


@pytest.mark.parametrize("build", ["", "0123abcd"])
def test_only_a_store_that_may_be_in_python_gets_the_note_on_it(planted, build):
    planted.report = replace(planted.report, driver={"build": build})
    planted.samples_of = lambda *_: fixed_samples({"_PyEval_EvalFrameDefault": 100})
    assert any("Python" in note for note in planted.sweep(functions=True).notes) == (not build)


def test_a_sweep_resumes_only_with_the_same_flag(planted):
    planted.sweep()
    with pytest.raises(UsageError, match="other settings"):
        planted.sweep(functions=True)
    planted.samples_of, planted.folder = many_changes, planted.folder.with_name("other")
    planted.sweep(functions=True)
    planted.first_sides.clear()
    assert (len(planted.sweep(functions=True, repeat=6).functions), len(planted.first_sides)) == (10, 1)


@pytest.mark.parametrize(
    ("flags", "perf", "remedy"),
    [
        ("", "", "add --interleave"),
        ("--interleave", "", "install linux-perf"),
        ("--interleave", "echo 'perf_event_paranoid setting is 3' >&2; exit 255", "sysctl"),
        ("--interleave", "echo 'perf not found for kernel 6.8' >&2; exit 2", "not found for kernel 6.8"),
    ],
)
def test_without_a_working_perf_nothing_starts(tmp_path, monkeypatch, flags, perf, remedy):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    if perf:
        Path("perf").write_text(f"#!/bin/sh\n{perf}")
        Path("perf").chmod(0o755)
    words = f"sweep redis://127.0.0.1:${{SWEEP_PORT}} -P workloadc --vary env.build=a,b --functions {flags} --out out"
    result = CliRunner().invoke(app, [*words.split(), "--server", ": > started"])
    assert (result.exit_code, remedy in result.stderr.splitlines()[-1]) == (2, True)
    assert {path.name for path in tmp_path.iterdir()} <= {"perf"}


class StoreWithFunctions(ycsbpy.MemoryDriver):
    properties = (Property("functions", Kind.INT, "1", "A setting of the store."),)


def test_a_drivers_own_property_keeps_its_keyword(tmp_path):
    small = {"recordcount": 5, "operationcount": 5, "repeat": 2, "quiet": True}
    result = ycsbpy.sweep("workloadc", database=StoreWithFunctions, functions=7, out=tmp_path, **small)
    assert ycsbpy.read_document(result.points[0].file).config["functions"] == "7"
