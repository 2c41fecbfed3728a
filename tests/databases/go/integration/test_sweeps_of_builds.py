"""A sweep never shows the figures of one build as those of another. Edited reports stand for the other builds."""

import json

import pytest
from tiny_checkout import needs_go

import ycsbpy
from ycsbpy.errors import UsageError

pytestmark = needs_go


def sweep(store, **more):
    options = {"vary": {"threads": [1]}, "out": store.file.parent / "out", "operationcount": 10, **more}
    return ycsbpy.sweep("workloadc", resume=True, **store.options(**options))


def edit_driver(report, **facts):
    document = json.loads(report.read_text())
    document["driver"] = {name: text for name, text in (document["driver"] | facts).items() if text}
    report.write_text(json.dumps(document))


def test_only_the_same_build_repeats_or_extends_a_sweep(loaded, tmp_path, capsys):
    [point] = sweep(loaded).points
    report, state = tmp_path / "out/threadcount=1.1.json", (tmp_path / "out/sweep.json").read_text()
    build = json.loads(report.read_text())["driver"]["build"]

    edit_driver(report, build="another")
    for more in ({}, {"repeat": 2}, {"vary": {"threads": [1, 2]}}, {"before": lambda _: None}):
        with pytest.raises(UsageError, match="another --out"):
            sweep(loaded, **more)
    assert ((tmp_path / "out/sweep.json").read_text(), loaded.saved["Openings"]) == (state, 2)

    edit_driver(report, build="", server="tiny of go-ycsb, commit 0123456789ab")  # as version 0.11 wrote it
    with pytest.raises(UsageError, match="0123456789ab"):
        sweep(loaded)
    commit = point.server_version.partition(f"{build} of ")[2].replace("changes", "changes 1a2b3c")
    edit_driver(report, server=f"tiny of go-ycsb, {commit}")
    assert len(sweep(loaded).points) == 1
    assert "an earlier release" in capsys.readouterr().err

    edit_driver(report, build=build, server=f"tiny of go-ycsb, build {build} of a commit with the same code")
    result = sweep(loaded, repeat=2)
    assert (len(result.points), [one for one in result.problems if one.kind == "unequal_runs"]) == (2, [])


def test_a_hook_may_give_each_of_its_values_a_build_but_only_one(loaded, tmp_path):
    options = {"vary": {"env.commit": ["a", "b"]}, "before": lambda _: None}
    sweep(loaded, **options)
    edit_driver(tmp_path / "out/env.commit=a.1.json", build="another")
    a, b = sweep(loaded, repeat=2, **options).variants
    assert (len(a.estimates("rate")), len(b.estimates("rate"))) == (1, 2)
    assert "another --out" in a.failures[0].text


def test_a_binding_that_returns_no_records_passes_no_gate_even_if_misses_are_allowed(loaded):
    def before(values):
        if values["env.build"] == "new":
            loaded.change_records(dict.clear)

    gate = {"fail_on": "rate -99%", "fail_inconclusive": True, "repeat": 1, "allowmisses": "100%"}
    result = sweep(loaded, vary={"env.build": "old,new"}, before=before, operationcount=100, **gate)
    assert (result.exit_code, result.comparisons[0].rows[0].change.speed.value) == (5, "different work")
