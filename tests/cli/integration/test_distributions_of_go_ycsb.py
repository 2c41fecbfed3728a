"""The link ``go-ycsb`` and the real program draw the same keys, sizes and kinds of operation."""

import re
import subprocess
from collections import Counter, defaultdict

import pytest
from chisquare import same_law
from click.testing import CliRunner
from go_ycsb import GO_YCSB, needs_go_ycsb

from ycsbpy.cli.app import app

pytestmark = needs_go_ycsb
BASE = {
    "recordcount": 200, "operationcount": 30_000, "fieldcount": 2, "fieldlength": 20, "readproportion": 0.5,
    "updateproportion": 0.5, "verbose": "true", "debug.pprof": "127.0.0.1:0",
}  # fmt: skip
OPERATION = re.compile(r"^(READ|UPDATE|INSERT|SCAN) usertable (\S+) (\d*) ?\[(.*)\]$", re.MULTILINE)
on_each_range = pytest.mark.parametrize("part", [{}, {"insertstart": 40, "insertcount": 60}], ids=["all", "range"])
in_each_order = pytest.mark.parametrize("order", ["ordered", "hashed"])


def tally(output, loaded):
    """Count keys, sizes and so on. Also list the keys' ages for each size of the table.

    A key's age is how many records were inserted after it.
    """
    counts, positions = defaultdict(Counter), {key: position for position, key in enumerate(loaded)}
    ages = defaultdict(list)
    for kind, key, scan_length, fields in OPERATION.findall(output):
        counts["kinds"][kind] += 1
        counts["inserted" if kind == "INSERT" else "keys"][key] += 1
        if kind == "INSERT":
            positions[key] = len(positions)
        elif key in positions:
            ages[len(positions)].append(len(positions) - 1 - positions[key])
        counts["scans"].update(filter(None, [scan_length]))
        counts["fields"].update(re.findall(r"field\d+", fields))
        counts["sizes"].update(len(value) for value in re.findall(r"=(\S*)", fields))
    return counts, ages


def on_both(command, loaded=(), **properties):
    """Return what the real program and the link have done."""
    words = [command, "basic", *(f"-p={name}={value}" for name, value in (BASE | properties).items())]
    real = subprocess.run([GO_YCSB, *words], capture_output=True, text=True, check=True, timeout=120)
    link = CliRunner().invoke(app, words, prog_name="go-ycsb")
    assert link.exit_code == 0, link.stderr
    theirs, their_ages = tally(real.stdout, loaded)
    ours, our_ages = tally(link.stdout, loaded)
    # The law of the ages changes as the table grows, so both sides get equally many from each of its sizes.
    for size, ages in their_ages.items():
        for their_age, our_age in zip(ages, our_ages[size], strict=False):
            theirs["ages"][their_age] += 1
            ours["ages"][our_age] += 1
    assert theirs["kinds"].total() == ours["kinds"].total() > 0
    return theirs, ours


def assert_alike(theirs, ours, *subjects):
    for subject in subjects:
        one, other = theirs[subject], ours[subject]
        values = sorted({*one, *other}, key=lambda value: -one[value] - other[value])
        assert {value for value in values if one[value] + other[value] > 40} <= one.keys() & other.keys(), subject
        if len(values) > 2:
            assert same_law([one[value] for value in values], [other[value] for value in values]), subject
        else:
            assert one[values[0]] / one.total() == pytest.approx(other[values[0]] / other.total(), abs=0.025), subject


@on_each_range
@in_each_order
def test_a_load_writes_the_same_keys(part, order):
    theirs, ours = on_both("load", insertorder=order, zeropadding=5, **part)
    assert theirs == ours


@on_each_range
@in_each_order
@pytest.mark.parametrize("inserts", [0, 0.002])
@pytest.mark.parametrize("distribution", ["uniform", "zipfian", "latest", "hotspot", "exponential", "sequential"])
def test_requests(distribution, inserts, part, order):
    loaded = on_both("load", insertorder=order)[0]["inserted"]
    mix = {"requestdistribution": distribution, "insertproportion": inserts}
    theirs, ours = on_both("run", loaded, insertorder=order, **mix, **part)
    shorter, longer = sorted((list(theirs["inserted"]), list(ours["inserted"])), key=len)
    assert shorter == longer[: len(shorter)]
    if distribution == "zipfian":  # go-ycsb also asks for records that do not exist yet
        for counts in (theirs, ours):
            counts["keys"] = Counter({key: counts["keys"][key] for key in loaded})
    follows_inserts = inserts and distribution in ("latest", "exponential")
    assert_alike(theirs, ours, "kinds", "ages" if follows_inserts else "keys", "fields", "sizes")


@pytest.mark.parametrize("command", ["load", "run"])
@pytest.mark.parametrize("minimum", [1, 5])
@pytest.mark.parametrize("distribution", ["constant", "uniform", "zipfian"])
def test_field_lengths(command, distribution, minimum):
    sizes = {"fieldlengthdistribution": distribution, "minfieldlength": minimum, "recordcount": 20_000}
    assert_alike(*on_both(command, writeallfields="true", **sizes), "sizes")


@pytest.mark.parametrize("counts", [(3, 1, 4), (3, 0, 2, 4, 0), (0, 0, 5), (5,)])
def test_field_lengths_from_a_histogram(tmp_path, counts):
    file = tmp_path / "sizes"
    file.write_text("BlockSize\t4\n" + "".join(f"{bucket}\t{count}\n" for bucket, count in enumerate(counts)))
    assert_alike(*on_both("run", fieldlengthdistribution="histogram", fieldlengthhistogram=file), "sizes")


@pytest.mark.parametrize(("shortest", "longest"), [(1, 10), (5, 100), (3, 4)])
@pytest.mark.parametrize("distribution", ["uniform", "zipfian"])
def test_scan_lengths(distribution, shortest, longest):
    scans = {"scanlengthdistribution": distribution, "minscanlength": shortest, "maxscanlength": longest}
    assert_alike(*on_both("run", scanproportion=4, readallfields="false", **scans), "kinds", "scans", "fields")
