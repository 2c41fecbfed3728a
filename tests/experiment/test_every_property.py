"""Each property passes through ``--vary`` and the library: it runs, or it is refused in one line."""

import contextlib
import enum
import os
import pickle

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import PROPERTY_TABLE, Placed, load_config
from ycsbpy.config.values import Kind
from ycsbpy.errors import YcsbpyError
from ycsbpy.jobs.job import Job

SMALL = {"recordcount": "20", "operationcount": "20"}
SAMPLES = {
    Kind.INT: "2",
    Kind.FLOAT: "0.5",
    Kind.BOOL: "true",
    Kind.INTERVAL: "1",
    Kind.ERRORS: "1%",
    Kind.DURATION: "10ms",
    Kind.SECONDS: "1",
}
QUICK = {"target": "100000", "stages": "1m:1000", "startat": "1", "warmuptime": "0", "metrics.listen": "127.0.0.1:0"}
QUICK["maxexecutiontime"] = "1m"  # the run ends by its count
QUICK["tikv.pd"] = f"127.0.0.1:{2379 + int(os.environ['YCSBPY_PORT_OFFSET'])}"  # which the tests have reserved
"""Instead of examples that take time, or name another address."""
NAMES = sorted(name.replace("*", "one") for name in PROPERTY_TABLE)
REFUSED = {
    *("check.after", "dataintegrity", "fieldlengthdistribution", "maxkeylength", "minkeylength", "shard", "slo"),
    *("check.writes", "tikv.type", "writelog"),
}
"""The samples of these properties need another setting or another database. All other samples must run."""
NOT_VARIED = {"db", "startat", "workload"}


def sample(name):
    entry = PROPERTY_TABLE.get(name) or PROPERTY_TABLE[name.removesuffix("one") + "*"]
    if name in QUICK:
        return QUICK[name]
    if entry.kind is Kind.CHOICE:
        return entry.choices[-1]
    if entry.kind is Kind.PATH:
        return "file"
    return SAMPLES.get(entry.kind) or entry.example or entry.default or "text"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def vary(name, text, *more):
    small = [word for known, value in SMALL.items() for word in ("-p", f"{known}={value}")]
    arguments = ["sweep", "memory", "-P", "workloada", *small, "--vary", f'{name}="{text}"', *more]
    result = CliRunner().invoke(app, arguments)
    assert result.exception is None or isinstance(result.exception, SystemExit), f"{name}={text!r}"
    return result


def run(name, value):
    """Whether the value runs. A refusal must be one line."""
    try:
        ycsbpy.run("workloada", database="memory", properties=SMALL | {name: value})
    except YcsbpyError as error:
        assert "\n" not in str(error)  # noqa: PT017  most values run
        return False
    return True


@pytest.mark.release
@pytest.mark.parametrize("name", NAMES)
def test_a_value_runs_or_is_refused(name):
    text = sample(name)
    assert vary(name, text).exit_code == (2 if name in REFUSED | NOT_VARIED else 0)
    assert run(name, enum.StrEnum("Choice", {"ONE": text}).ONE) == (name not in REFUSED)
    if (
        name not in QUICK
        and PROPERTY_TABLE.get(name)
        and PROPERTY_TABLE[name].kind in (Kind.TEXT, Kind.PATH, Kind.LIST)
    ):
        for odd in ("é\udce9", "a\0b"):  # the first has a byte of an argument that is not UTF-8
            vary(name, odd, "--out", f"out{len(odd)}")
            run(name, odd)


def test_values_are_plain_whatever_has_carried_them():
    for name in NAMES:
        try:
            config = load_config(flags={name: Placed(sample(name), "--vary")})
        except YcsbpyError:
            continue
        assert not any(isinstance(setting.value, Placed) for setting in config.settings.values()), name
        assert pickle.loads(pickle.dumps(config)) == config  # as workers get it


def test_the_largest_and_smallest_numbers_make_a_job_or_are_refused():
    for name, entry in PROPERTY_TABLE.items():
        for limit in (entry.minimum, entry.maximum) if entry.kind in (Kind.INT, Kind.FLOAT) else ():
            with contextlib.suppress(YcsbpyError):
                Job.from_config("run", "memory", load_config(["workloada"], arguments=SMALL | {name: limit}))


def test_a_text_for_native_code_is_varied():
    assert vary("keyprefix", "a").exit_code == 0
