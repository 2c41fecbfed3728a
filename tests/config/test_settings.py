"""Settings made from a configuration: values, contradictions and warnings."""

from __future__ import annotations

import dataclasses
import pickle
import re
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, OperationSource
from ycsbpy.config import AllowedErrors, Config, Latency, load_config, make_config
from ycsbpy.config.settings import PROPORTION_PROPERTIES, RunSettings, TikvSettings, WorkloadSettings
from ycsbpy.errors import PropertyError, UsageError
from ycsbpy.ops import OpKind

ENOUGH = ("recordcount=1000", "operationcount=1000")
"""What both commands work with."""


def config_of(*written: str) -> Config:
    return load_config(overrides=[*ENOUGH, *written])


def make_all(config: Config) -> None:
    """Create all settings of a run on TiKV."""
    WorkloadSettings.from_config(config)
    RunSettings.from_config(config, "run")
    TikvSettings.from_config(config)


def refused_by_load(config: Config) -> PropertyError:
    with pytest.raises(PropertyError) as caught:
        RunSettings.from_config(config, "load")
    return caught.value


BAD = [
    # what was written, the property that is blamed, the reason
    ("recordcount=0", "recordcount", "a run needs the number of loaded records; write -p recordcount=N"),
    ("recordcount=0 insertstart=100", "recordcount",
     "-p insertstart=100 needs the number of records; write -p recordcount=N"),
    ("operationcount=0", "operationcount", "a run needs an end; add --duration 1m or -p operationcount=N"),
    ("target=0.0001", "target", "0.0001 is too small; the minimum is 0.001 per second"),
    ("requestdistribution=exponential exponential.percentile=100", "exponential.percentile",
     "100 is not from 0.001 to less than 100"),
    ("requestdistribution=exponential exponential.frac=0", "exponential.frac",
     "0 is too small; the minimum is 0.000001"),
    (f"table={'t' * 9000}", "table",
     "keys would have 9024 bytes, but the limit is 8192 for the table's name, keyprefix and zeropadding together"),
    (f"table={'t' * 4000} zeropadding=4096 keyprefix={'k' * 100}", "zeropadding",
     "keys would have 8197 bytes, but the limit is 8192 for the table's name, keyprefix and zeropadding together"),
    (f"keyprefix={'ü' * 5000}", "keyprefix",
     "keys would have 10029 bytes, but the limit is 8192 for the table's name, keyprefix and zeropadding together"),
    ("tikv.type=txn maxkeylength=7270", "maxkeylength", "with the table's name, keys would exceed 7279 bytes"),
    ("tikv.apiversion=V2 maxkeylength=8179", "maxkeylength", "with the table's name, keys would exceed 8188 bytes"),
    ("fieldlengthdistribution=histogram", "fieldlengthhistogram",
     "hist.txt: cannot be read: No such file or directory"),
    ("fieldlengthdistribution=histogram fieldlengthhistogram=.", "fieldlengthhistogram",
     ".: cannot be read: Is a directory"),
    ("fieldlengthdistribution=histogram fieldlengthhistogram=~nobody-here/x", "fieldlengthhistogram",
     "Could not determine home directory."),
    ("tikv.pd=localhost", "tikv.pd", '"localhost" is not HOST:PORT; write localhost:2379'),
    ("tikv.pd=a:1,b:99999", "tikv.pd", '"b:99999" is not HOST:PORT'),
    ("tikv.pd=a:0", "tikv.pd", '"a:0" is not HOST:PORT'),
    ("tikv.pd=:2379", "tikv.pd", '":2379" is not HOST:PORT'),
    ("tikv.pd=2379", "tikv.pd", '"2379" is not HOST:PORT'),
    ("tikv.pd=https://a:2379", "tikv.pd", '"https://a:2379" is not HOST:PORT; for TLS, also set tikv.ca'),
    ("tikv.ca=no-such.pem", "tikv.ca", "no-such.pem: No such file or directory"),
    ("tikv.ca=.", "tikv.ca", ".: Is a directory"),
    ("tikv.ca=some.pem", "tikv.ca", "some.pem: does not contain a certificate in PEM"),
    ("tikv.ca=line\nbreak", "tikv.ca", "line�break: does not contain a certificate in PEM"),
]  # fmt: skip


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("some.pem").write_text("-----BEGIN CERTIFICATE-----\n")
    Path("line\nbreak").write_text("")


@pytest.mark.parametrize(("written", "name", "reason"), BAD, ids=[ascii(one[0][:60]) for one in BAD])
def test_contradictions(written: str, name: str, reason: str) -> None:
    """The error names all properties involved and where each was set. The exit code is 2."""
    with pytest.raises(UsageError) as caught:
        make_all(config_of(*written.split(" ")))
    error = caught.value
    assert type(error) is PropertyError
    assert error.exit_code == 2
    assert error.name == name
    assert error.reason == reason
    assert str(error).startswith(f"-p {name}=" if f"{name}=" in written else f"{name}=")
    assert str(error).count(": ") <= 1
    assert str(error).isprintable()


@pytest.mark.parametrize(
    ("written", "blamed", "defaults"),
    [
        ("insertcount=500 insertstart=600 recordcount=999", "insertcount", ""),
        ("insertcount=1001 recordcount=999", "insertcount", ""),
        ("insertstart=1001 recordcount=999", "insertstart", ""),
        ("insertstart=999 recordcount=999", "insertstart", ""),
        ("insertcount=0 recordcount=999", "insertcount", ""),
        ("minscanlength=11 maxscanlength=10", "minscanlength", ""),
        ("minscanlength=1001", "minscanlength", "maxscanlength=1000"),
        ("fieldlengthdistribution=uniform | minfieldlength=101", "minfieldlength", "fieldlength=100"),
        ("fieldlengthdistribution=zipfian | fieldlength=0", "fieldlength", "minfieldlength=1"),
        ("minkeylength=30", "minkeylength", ""),
        ("dataintegrity=true fieldlengthdistribution=uniform", "dataintegrity", ""),
        ("dataintegrity=true tikv.ttl=1m", "dataintegrity", ""),
        ("dataintegrity=strict tikv.ttl=60", "dataintegrity", ""),
        ("dataintegrity=true keyprefix=schlüssel", "dataintegrity", ""),
        ("dataintegrity=true fieldnameprefix=ü", "dataintegrity", ""),
        ("readproportion=0 updateproportion=0", "readproportion", ""),
        ("fieldlength=1000000000 fieldcount=10", "fieldlength", ""),
        ("measurement.interval=5 status.interval=6", "measurement.interval", ""),
        ("stages=1s:200 target=300", "stages", ""),
        ("batch.size=5 scanproportion=0.5", "batch.size", ""),
        ("seed=1 | shard=0/2 deleteproportion=0.5", "shard", ""),
        ("tikv.cert=some.pem", "tikv.cert", ""),
        ("tikv.key=some.pem", "tikv.key", ""),
        ("tikv.key=some.pem | tikv.cert=some.pem", "tikv.cert", ""),
    ],
)
def test_a_conflict_names_each_setting_once_as_it_was_written(written: str, blamed: str, defaults: str) -> None:
    """The settings before the bar only bring the conflict about."""
    with pytest.raises(PropertyError) as caught:
        make_all(config_of(*written.replace("|", "").split()))
    settings, _, reason = str(caught.value).partition(": ")
    named = written.rpartition("|")[2].split()
    expected = [f"-p {one}" for one in named] + [f"{one} (default)" for one in defaults.split()]
    assert (caught.value.name, sorted(re.split(", | and ", settings))) == (blamed, sorted(expected))
    problem, advice = reason.split("; ")
    assert not {one.partition("=")[0] for one in named} - {"target", "shard"} & {*problem.split(), *advice.split()}
    assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)


def test_places_are_those_of_files_and_flags() -> None:
    Path("mine").write_text("recordcount=1000\n\ninsertstart=600\n")
    config = load_config(["mine"], flags={"insertcount": "500"})
    with pytest.raises(PropertyError) as caught:
        WorkloadSettings.from_config(config)
    assert str(caught.value) == (
        "insertcount=500 (--insertcount), insertstart=600 (mine:3) and recordcount=1000 (mine:1): "
        "the range ends after the last record; shorten it, or raise the total to 1100"
    )
    with pytest.raises(PropertyError, match=r"^--stages 1s:200 and --target 300: both set the target rate; leave"):
        RunSettings.from_config(load_config(["mine"], flags={"stages": "1s:200", "target": "300"}), "run")


# Load and run


def test_a_load_needs_records() -> None:
    assert str(refused_by_load(load_config())) == (
        "recordcount is not set, and there is nothing to load; "
        "name a workload, such as -P workloada, or write -p recordcount=N"
    )
    assert str(refused_by_load(load_config(overrides=["recordcount=0"]))) == (
        "-p recordcount=0: there is nothing to load; write -p recordcount=N"
    )
    assert str(refused_by_load(config_of("insertcount=0"))) == (
        "-p insertcount=0 and -p recordcount=1000: no record is left to load; choose a range with at least one"
    )


def test_a_load_needs_no_operations_and_has_no_warm_up() -> None:
    settings = RunSettings.from_config(make_config({"recordcount": 10, "insertstart": 3, "warmuptime": 5}), "load")
    assert settings.max_operations == 7
    assert settings.warmup_seconds == 0


def test_a_run_that_only_inserts_needs_no_records() -> None:
    config = make_config({"operationcount": 5, "readproportion": 0, "updateproportion": 0, "insertproportion": 1})
    assert RunSettings.from_config(config, "run").max_operations == 5
    assert WorkloadSettings.from_config(config).insertcount == 0


def test_values_are_those_of_the_profiles_tool() -> None:
    def value(profile: str) -> bytes:
        config = make_config({"recordcount": 1, "dataintegrity": "true", "profile": profile, "insertorder": "ordered"})
        source = OperationSource(seed=1, **WorkloadSettings.from_config(config).source_arguments())
        return source.expected_values(b"user1", ["field0"])["field0"]

    assert value("go-ycsb").startswith(b"user1:field0:8857432590402590009:")
    assert value("exact") == value("ycsb") != value("go-ycsb")


def test_a_run_may_be_limited_by_time_alone() -> None:
    settings = RunSettings.from_config(make_config({"recordcount": 1, "maxexecutiontime": 1.5}), "run")
    assert settings.max_operations is None
    assert settings.time_limit_s == 1.5


def test_a_time_limit_replaces_the_operations_of_a_shipped_workload(tmp_path: Path) -> None:
    own = tmp_path / "own"
    own.write_text("recordcount=1000\noperationcount=1000\n")
    for file, operations in (("workloada", None), (str(own), 1000)):
        timed = RunSettings.from_config(load_config([file], ["maxexecutiontime=120"]), "run")
        assert timed.max_operations == operations
    assert RunSettings.from_config(load_config(["workloada"]), "run").max_operations == 1000


@pytest.mark.parametrize("count", [1, 2**31 - 1, 2**31, 2**31 + 1, 2**40, 2**60])
def test_counts_have_64_bits(count: int) -> None:
    config = make_config(
        {"recordcount": count, "operationcount": count, "insertproportion": 0.5, "insertorder": "ordered"}
    )
    settings = WorkloadSettings.from_config(config)
    assert (settings.recordcount, settings.insertcount, settings.operationcount) == (count, count, count)
    assert RunSettings.from_config(config, "run").max_operations == count
    source = OperationSource(seed=1, **settings.source_arguments())
    assert source.draw(PHASE_LOAD, count - 1).key == f"user{count - 1}".encode()


def test_all_of_a_run() -> None:
    config = make_config(
        {
            "recordcount": 100, "operationcount": 50, "threadcount": 8, "target": 500, "maxexecutiontime": 60,
            "warmuptime": 2.5, "allowerrors": "1%", "status.interval": 3, "measurement.interval": "intended",
            "seed": 9,
        }
    )  # fmt: skip
    assert RunSettings.from_config(config, "run") == RunSettings(
        clients=8, max_operations=50, target_rate=500, time_limit_s=60, warmup_seconds=2.5,
        allowed_errors=AllowedErrors(percent=1), report_interval_s=3, shown_latency=Latency.INTENDED,
        seed=9,
    )  # fmt: skip


def test_defaults_of_a_run() -> None:
    assert RunSettings.from_config(config_of(), "run") == RunSettings(
        clients=1, max_operations=1000, target_rate=None, time_limit_s=None, warmup_seconds=0,
        allowed_errors=AllowedErrors(), report_interval_s=10, shown_latency=Latency.OP, seed=None,
    )  # fmt: skip


# Status lines and latencies


@pytest.mark.parametrize(
    ("file", "options", "flags", "seconds"),
    [
        ("", "", "", 10),
        ("status.interval=3", "", "", 3),
        ("measurement.interval=4", "", "", 4),
        ("measurement.interval=4\nstatus.interval=4", "", "", 4),
        ("measurement.interval=4", "status.interval=5", "", 5),
        ("status.interval=5", "measurement.interval=4", "", 4),
        ("measurement.interval=4", "", "status.interval=6", 6),
        ("measurement.interval=both", "status.interval=5", "", 5),
        ("status.interval=0", "", "", 0),
        ("status=false", "", "", 0),
        ("status=false\nmeasurement.interval=4", "", "", 0),
    ],
)
def test_seconds_between_status_lines(file: str, options: str, flags: str, seconds: float) -> None:
    Path("file").write_text(file)
    flag = dict([flags.split("=")]) if flags else {}
    config = load_config(["file"], [*ENOUGH, *options.split()], flag)
    assert RunSettings.from_config(config, "run").report_interval_s == seconds


@pytest.mark.parametrize(
    ("interval", "target", "shown", "warnings"),
    [
        ("both", 100, Latency.BOTH, ()),
        ("op", 100, Latency.OP, ()),
        ("intended", 100, Latency.INTENDED, ()),
        ("7", 100, Latency.BOTH, ()),
        ("both", 0, Latency.OP, ()),
        ("op", 0, Latency.OP, ()),
        ("intended", 0, Latency.OP,
         ("-p: measurement.interval: intended latency needs a target rate; service time is shown instead",)),
    ],
)  # fmt: skip
def test_which_latency_is_shown(interval: str, target: float, shown: Latency, warnings: tuple[str, ...]) -> None:
    settings = RunSettings.from_config(config_of(f"measurement.interval={interval}", f"target={target}"), "run")
    assert settings.shown_latency is shown
    assert settings.shown_latency == shown.value
    assert settings.warnings == warnings


# Warnings


def test_only_a_run_drops_late_operations() -> None:
    load, run = (RunSettings.from_config(config_of("target=5", "catchup=none"), one) for one in ("load", "run"))
    assert (load.catch_up, len(load.warnings), run.catch_up, run.warnings) == ("paced", 1, "none", ())


def test_options_without_effect() -> None:
    options = ("arrivals=poisson", "catchup=none", "slo.abort=5s")
    assert RunSettings.from_config(config_of(*options), "run").warnings == (
        "-p arrivals=poisson has no effect without a target rate (--target or --stages)",
        "-p catchup=none has no effect without a target rate (--target or --stages)",
        "-p slo.abort=5s has no effect without an SLO (--slo)",
    )
    for rate in ("target=5", "stages=1m:5"):
        settings = RunSettings.from_config(config_of(*options, rate, "slo=p99<5ms"), "run")
        assert "no effect" not in str(settings.warnings)
    assert RunSettings.from_config(config_of("arrivals=poisson"), "run", paced=True).warnings == ()


@pytest.mark.parametrize(
    ("written", "warnings"),
    [
        ("", ()),
        ("readproportion=0.7 updateproportion=0.2 insertproportion=0.1", ()),
        ("readproportion=0.5 updateproportion=0.25", (
            "proportions sum to 0.75 and are scaled to 1: read 66.7%, update 33.3%",)),
        ("readproportion=0.5 insertproportion=0.5", (
            ("proportions sum to 1.05 (updateproportion=0.05 (default)) and are scaled to 1: "
            "read 47.6%, update 4.8%, insert 47.6%"),)),
        ("readproportion=0 updateproportion=0 readmodifywriteproportion=0.5", (
            "proportions sum to 0.5 and are scaled to 1: readmodifywrite 100.0%",)),
    ],
)  # fmt: skip
def test_proportions_that_do_not_sum_to_1(written: str, warnings: tuple[str, ...]) -> None:
    config = config_of(*written.split())
    assert RunSettings.from_config(config, "run").warnings == warnings
    assert RunSettings.from_config(config, "load").warnings == ()


@pytest.mark.parametrize(
    ("profile", "law", "drawn"),
    [
        ("ycsb", "zipfian", "zipfian"),
        ("go-ycsb", "zipfian", "zipfian"),
        ("exact", "zipfian", "zipfian-exact"),
        ("exact", "latest", "latest"),
        ("ycsb", "zipfian-exact", "zipfian-exact"),
    ],
)
def test_which_zipf_law_is_meant(profile: str, law: str, drawn: str) -> None:
    config = make_config({"profile": profile, "requestdistribution": law, "recordcount": 1, "readproportion": 1})
    assert WorkloadSettings.from_config(config).source_arguments()["requestdistribution"] == drawn


# What is drawn


def test_all_of_a_workload() -> None:
    Path("lengths").write_text("BlockSize\t10\n0\t5\n2\t1\n")
    config = make_config(
        {
            "table": "t", "recordcount": 100, "insertstart": 10, "insertcount": 50, "operationcount": 7,
            "readproportion": 0.1, "updateproportion": 0.2, "insertproportion": 0.3, "scanproportion": 0.15,
            "readmodifywriteproportion": 0.05, "deleteproportion": 0.2, "requestdistribution": "hotspot",
            "hotspotdatafraction": 0.3, "hotspotopnfraction": 0.6, "exponential.percentile": 90,
            "exponential.frac": 0.5, "minscanlength": 2, "maxscanlength": 9, "scanlengthdistribution": "zipfian",
            "fieldcount": 3, "fieldnameprefix": "f",
            "minfieldlength": 4, "fieldlength": 40, "fieldlengthdistribution": "histogram",
            "fieldlengthhistogram": "lengths", "readallfields": False, "readallfieldsbyname": True,
            "writeallfields": True, "keyprefix": "k", "zeropadding": 12, "insertorder": "ordered",
        }
    )  # fmt: skip
    settings = WorkloadSettings.from_config(config)
    assert settings.table == "t"
    expected = dict(  # noqa: C408  as in a call
        recordcount=100, insertstart=10, insertcount=50, operationcount=7,
        proportions=(0.1, 0.2, 0.3, 0.15, 0.05, 0.2), requestdistribution="hotspot", hotspotdatafraction=0.3,
        hotspotopnfraction=0.6, exponential_percentile=90, exponential_frac=0.5, minscanlength=2, maxscanlength=9,
        scanlengthdistribution="zipfian", fieldnames=("f0", "f1", "f2"), minfieldlength=4, fieldlength=40,
        fieldlengthdistribution="histogram", fieldlengthhistogram=(5, 0, 1), fieldlengthblocksize=10,
        readallfields=False, readallfieldsbyname=True, writeallfields=True, dataintegrity=False, keyprefix="k",
        zeropadding=12, insertorder="ordered",
    )  # fmt: skip
    arguments = settings.source_arguments()
    assert {name: arguments[name] for name in expected} == expected
    assert OperationSource(seed=1, **settings.source_arguments()).draw(PHASE_LOAD, 0).key == b"k000000000010"


@pytest.mark.parametrize(
    ("name", "proportions", "distribution", "longest_scan"),
    [
        ("workloada", (0.5, 0.5, 0, 0, 0, 0), "zipfian", 1000),
        ("workloadb", (0.95, 0.05, 0, 0, 0, 0), "zipfian", 1000),
        ("workloadc", (1, 0, 0, 0, 0, 0), "zipfian", 1000),
        ("workloadd", (0.95, 0, 0.05, 0, 0, 0), "latest", 1000),
        ("workloade", (0, 0, 0.05, 0.95, 0, 0), "zipfian", 100),
        ("workloadf", (0.5, 0, 0, 0, 0.5, 0), "zipfian", 1000),
    ],
)
def test_the_shipped_workloads_are_as_published(
    name: str, proportions: tuple[float, ...], distribution: str, longest_scan: int
) -> None:
    """Of Cooper et al., SoCC 2010, table 2; scans as in YCSB's file."""
    config = load_config([name])
    settings = WorkloadSettings.from_config(config)
    assert settings.proportions == proportions
    assert settings.requestdistribution == distribution
    assert (settings.minscanlength, settings.maxscanlength) == (1, longest_scan)
    assert (settings.recordcount, settings.operationcount) == (1000, 1000)
    assert (len(settings.fieldnames), settings.fieldlength, settings.fieldlengthdistribution) == (10, 100, "constant")
    assert config.warnings == settings.warnings == RunSettings.from_config(config, "run").warnings == ()


def test_proportions_are_in_the_order_of_the_kinds() -> None:
    names = [name.removesuffix("proportion") for name in PROPORTION_PROPERTIES]
    assert names == [kind.name.lower().replace("_", "") for kind in OpKind if not kind.name.startswith("BATCH_")]


NUMBERS = st.sampled_from(["0", "1", "2", "10", "100", "1000", str(2**31), str(2**60)])
SHARES = st.sampled_from(["0", "0.2", "0.5", "1", "1e-300"])
WRITTEN: dict[str, st.SearchStrategy[str]] = {
    **dict.fromkeys(("recordcount", "insertstart", "insertcount", "operationcount"), NUMBERS),
    **dict.fromkeys(("fieldcount", "fieldlength", "minfieldlength"), st.sampled_from(["0", "1", "5", "100"])),
    **dict.fromkeys(("minscanlength", "maxscanlength"), NUMBERS),
    **dict.fromkeys((*PROPORTION_PROPERTIES, "hotspotdatafraction", "hotspotopnfraction", "exponential.frac"), SHARES),
    "exponential.percentile": st.sampled_from(["0", "20", "50.5", "99", "100"]),
    "requestdistribution": st.sampled_from(
        ["uniform", "zipfian", "zipfian-exact", "latest", "hotspot", "exponential", "sequential"]
    ),
    "scanlengthdistribution": st.sampled_from(["uniform", "zipfian"]),
    "fieldlengthdistribution": st.sampled_from(["constant", "uniform", "zipfian"]),
    **dict.fromkeys(("dataintegrity", "readallfields", "writeallfields"), st.sampled_from(["true", "false"])),
    "keyprefix": st.sampled_from(["", "user", "ü"]),
    "zeropadding": st.sampled_from(["0", "1", "20", "4096"]),
    "insertorder": st.sampled_from(["hashed", "ordered"]),
}


@given(st.fixed_dictionaries({}, optional=WRITTEN))
def test_whatever_passes_can_be_drawn(written: dict[str, str]) -> None:
    """The native source never rejects settings that were accepted."""
    try:
        settings = WorkloadSettings.from_config(make_config(written))
    except PropertyError:
        return
    source = OperationSource(seed=1, **settings.source_arguments())
    for number in range(5):
        source.draw(PHASE_RUN, number)


# TiKV


def test_all_of_tikv(certificates: Path) -> None:
    ca, cert, key = (certificates / f"{name}.pem" for name in ("ca", "client", "client-key"))
    config = make_config(
        {
            "tikv.pd": "http://a:2379/, [::1]:2380,pd-2.example:2381", "tikv.driver": "python",
            "tikv.conncount": 4, "tikv.timeout": 2.5, "tikv.ca": ca, "tikv.cert": cert, "tikv.key": key,
        }
    )  # fmt: skip
    assert TikvSettings.from_config(config) == TikvSettings(
        pd=("a:2379", "[::1]:2380", "pd-2.example:2381"), driver="python", type="raw", apiversion="V1",
        conncount=4, timeout_seconds=2.5, ca=ca, cert=cert, key=key,
    )  # fmt: skip


def test_tikv_without_an_address() -> None:
    settings = TikvSettings.from_config(make_config())
    assert settings.pd == ()
    assert settings.driver == "auto"
    assert (settings.ca, settings.cert, settings.key) == (None, None, None)


def test_settings_are_immutable() -> None:
    settings = TikvSettings.from_config(make_config())
    with pytest.raises(dataclasses.FrozenInstanceError):
        settings.driver = "x"  # type: ignore[misc]


def test_the_histogram_file_is_blamed_on_its_property() -> None:
    Path("lengths").write_text("BlockSize\t10\n0\tmany\n")
    written = ("fieldlengthdistribution=histogram", "fieldlengthhistogram=lengths")
    message = '-p fieldlengthhistogram=lengths: lengths:2: the count "many" is not a whole number'
    with pytest.raises(PropertyError, match=f"^{re.escape(message)}$"):
        WorkloadSettings.from_config(config_of(*written))
