"""Secrets are neither printed nor written."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.cli.shell.output import format_record, format_records, format_result_json
from ycsbpy.config import load_config
from ycsbpy.config.masking import is_secret, mask_command_line, masked, register_secrets, sanitize_for_output
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind, printable
from ycsbpy.errors import PropertyError, UsageError
from ycsbpy.experiment.plan import SweepOptions, SweepPlan
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import Manifest, fill_config_from_dataset_manifest, properties_that_define_dataset

if TYPE_CHECKING:
    from pathlib import Path

EXTRA = (
    Property("db.password", Kind.TEXT, None, "A password."),
    Property("db.pin", Kind.INT, None, "A secret whose name does not tell.", secret=True),
    Property("db.url", Kind.TEXT, None, "An address."),
)


def test_no_property_of_ours_is_taken_for_a_secret() -> None:
    assert [entry.name for entry in PROPERTIES if is_secret(entry.name)] == []


@pytest.mark.parametrize("name", ["mysql.password", "db.passwd", "PGPASSWORD", "api_key", "auth-token", "s3.secretkey"])
def test_names_of_secrets(name: str) -> None:
    assert masked(name, "hunter2") == "***"
    assert masked(name, "") == ""


def test_properties_in_force() -> None:
    config = load_config(
        (), ["db.password=hunter2", "db.pin=4711", "db.url=pg://app:hunter2@host/x", "table=t"], extra=EXTRA
    )
    shown = {"db.password": "***", "db.pin": "***", "db.url": "pg://app:***@host/x", "table": "t"}
    assert config.non_default() == shown
    assert config.text("db.password") == "hunter2"
    assert config.secret_names() == {"db.pin"}


def test_a_secret_is_not_in_an_error() -> None:
    with pytest.raises(PropertyError) as caught:
        load_config((), ["db.pin=hunter2"], extra=EXTRA)
    assert "hunter2" not in str(caught.value)


def test_a_command_line() -> None:
    typed = ["run", "-p", "db.password=x", "-pdb.pin=x", "-p", "db.pin=x", "--db-token", "x", "--token=x", "-p", "a=b"]
    shown = ["run", "-p", "db.password=***", "-pdb.pin=***", "-p", "db.pin=***", "--db-token", "***", "--token=***"]
    assert mask_command_line(typed, {"db.pin"}) == [*shown, "-p", "a=b"]
    assert mask_command_line(["mysql://me:x@host"]) == ["mysql://me:***@host"]


def test_a_report_has_no_secret_and_only_its_owner_reads_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    report = tmp_path / "report.json"
    arguments = ["load", "memory", "-P", "workloada", "--lenient", "-p", "db.password=hunter2", "--json", str(report)]
    monkeypatch.setattr("sys.argv", ["ycsbpy", *arguments])
    done = CliRunner().invoke(app, arguments)
    assert done.exit_code == 0, done.output
    assert "hunter2" not in done.output + report.read_text()
    assert "db.password=***" in json.loads(report.read_text())["environment"]["arguments"]
    assert report.stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    ("form", "secret"),
    [
        ("pg://db/x?user=u&password={}&ssl=1", "a;b%2Fc"),
        ("u:{}@tcp(db:3306)/x", "a:b@c d"),
        ("host=db password={} port=1", "a&b;c"),
        ("host=db password = '{}' port=1", r"a \' b"),
        ("mysql://u:{}@db/x", "S/a?b#c@d"),
        ("jdbc:mysql://u@corp:{}@db/x", "a=b+c"),
        ("redis://:{0}@a:1,redis://:{0}@b:1", "twice-1"),
        ("Server=db; Pwd={};Database=x", "two words"),
        ("Server=db;PWD={{{}}};Database=x", "a;b=c"),
        ('{{"user": "u", "apiKey": "{}"}}', "in-json"),
    ],
)
def test_a_secret_inside_of_a_value(form, secret):
    value, shown = form.format(secret), form.format("***")
    assert load_config((), [f"db.url={value}"], extra=EXTRA).non_default() == {"db.url": shown}
    assert mask_command_line([f"--prop=db.url={value}"]) == [f"--prop=db.url={shown}"]
    assert sanitize_for_output(f"<{secret}> is wrong") == "<***> is wrong"


@pytest.mark.parametrize("flag", ["--prop=", "-p", "-vp", "-p=", " "])
@pytest.mark.parametrize("name", ["db.password", "DB.pin", "pass"])
def test_each_way_to_write_a_property(flag, name):
    assert mask_command_line([f"{flag}{name}=a=b"], {"db.pin"}) == [f"{flag}{name}=***"]


def test_a_password_hides_no_setting():
    assert load_config((), ["db.password=1000", "target=1000"], extra=EXTRA).non_default()["target"] == "1000"


def test_the_errors_of_a_driver(tmp_path):
    class Refusing(ycsbpy.MemoryDriver):
        properties = EXTRA

        async def insert(self, *_):
            return ycsbpy.Result(ycsbpy.Outcome.FAILED, error="no\x1b[2J", detail="\x9b0m 4711 h%26nter u:other@db")

    given = {"db.pin": 4711, "db.password": "h&nter", "recordcount": 1}
    summary = ycsbpy.load(driver=Refusing(), properties=given, save=tmp_path / "r.json")
    assert summary.errors[0].example == "\ufffd0m *** *** u:***@db"
    assert "\x1b" not in ycsbpy.table(summary)
    assert "nter " not in (tmp_path / "r.json").read_text()


def test_what_is_made_of_a_private_report_is_private(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for shard in range(2):
        ycsbpy.load(database="memory", recordcount=4, seed=1, shard=f"{shard}/2", save=f"{shard}.json")
        report = json.loads((tmp_path / f"{shard}.json").read_text())
        report["phases"][0]["started_wall_ns"] = 10**18  # only shards that ran together are merged
        (tmp_path / f"{shard}.json").write_text(json.dumps(report))
    (tmp_path / "1.json").chmod(0o600)
    for line in ("report 1.json -o a", "merge 0.json 1.json -o b", "compare 0.json 1.json --report c"):
        CliRunner().invoke(app, line)
        assert (tmp_path / line[-1]).stat().st_mode & 0o077 == 0, line


@pytest.mark.parametrize("between", [" ", ":"])
def test_a_secret_without_its_equals_sign_is_not_repeated(between):
    with pytest.raises(UsageError) as caught:
        load_config(overrides=[f"db.password{between}hunter22"])
    assert str(caught.value) == f'-p "db.password{between}***": write name=value'


@pytest.fixture(autouse=True)
def _nothing_is_known(monkeypatch):
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())
    monkeypatch.setattr("ycsbpy.config.masking._known_non_secrets", set())


@pytest.mark.parametrize(
    ("name", "text"),
    [
        *((name, "5000") for name in ("tokens", "max_tokens", "token_count", "bytes_per_token", "password_length")),
        ("use_password", "true"),
        ("token_distribution", "zipfian"),
        ("tokenizer", "words"),
        ("db.password_file", "/run/db"),
        ("label", "nightly 02:00 @rack3"),
        ("label", "branch:main@abc123"),
        ("label", "tokens=1000 threadcount=8"),
        ("label", "https://ci:8080/job by @ann"),
        ("keyprefix", "user:ann@"),
        ("env.image", "tikv:v8.1@prod"),
        ("env.image", "registry:5000/tikv:mine@sha256:0a1b"),
        ("env.image", "tikv:mine@prod"),
        ("env.store", "tikv:v8.1@prod"),
        ("pg.url", "postgres://db:5432/x?user=ann@corp"),
        ("mysql.dsn", "root@tcp(db)/x?allowNativePasswords=true"),
    ],
)
def test_what_is_no_secret_stays_readable(name, text):
    register_secrets(name, text)
    assert masked(name, text) == text
    assert mask_command_line(["-p", f"{name}={text}"])[1] == f"{name}={text}"
    assert sanitize_for_output(f"{name}={text}: failed") == f"{name}={text}: failed"


@pytest.mark.parametrize("secret", ["hunter2", "123456", "8.1.x"])
@pytest.mark.parametrize(
    ("name", "form"),
    [
        *((name, "{}") for name in ("mysql.password", "pg.password", "redis.password", "api_token", "PASSWORD_OLD")),
        ("mongodb.url", "mongodb://user:{}@a:27017,b:27017/ycsb?w=1"),
        ("mongodb.url", "mongodb+srv://db/?tlsCertificateKeyFilePassword={}&w=1"),
        ("mongodb.url", "mongodb://db/?authMechanismProperties=AWS_SESSION_TOKEN:{}&w=1"),
        ("mongodb.url", "mongodb://db/?authmechanismproperties=SERVICE_NAME:db,AWS_SESSION_TOKEN%3A{},A:b"),
        ("etcd.endpoints", "https://root:{0}@a:2379,https://root:{0}@b:2379"),
        ("redis.addr", ":{}@cache"),
        ("tidb.instances", "root:{}@db"),
        ("env.target", "root:{}@db:3306"),
        ("label", "against pg://app:{}@db"),
        ("label", "against app:{}@db:5432"),
    ],
)
def test_the_secrets_of_databases(name, form, secret):
    register_secrets(name, form.format(secret))
    assert masked(name, form.format(secret)) == form.format("***")
    assert sanitize_for_output(f"denied: {secret}") == "denied: ***"


def test_a_password_hides_no_account_and_no_number():
    register_secrets("mysql.password", "root")
    register_secrets("pg.password", "5432")
    assert (masked("mysql.user", "root"), masked("pg.port", "5432")) == ("root", "5432")


def test_a_password_that_a_parser_has_divided():
    register_secrets("mongodb.url", "mongodb://u:correct?horse@db/x")
    assert sanitize_for_output("horse@db/x: options are key=value pairs") == "***@db/x: options are key=value pairs"


def test_a_secret_that_was_cut_short():
    register_secrets("db.password", "correct-horse-battery")
    assert sanitize_for_output(printable("denied: correct-horse-battery", 20)) == "denied: ***…"


def test_a_number_from_a_variable_is_no_secret(monkeypatch):
    monkeypatch.setenv("MAX_TOKENS", "1000")
    monkeypatch.setenv("DB_TOKEN", "2000")
    config = load_config(overrides=["target=${MAX_TOKENS}", "label=${DB_TOKEN}"])
    assert config.non_default() == {"target": "1000", "label": "***"}


SCENARIO = """
import ycsbpy

s = ycsbpy.Scenario("secret", recordcount=2, properties={"operationcount": 2})
s.parameter("api_token", "hunter2", "By default hunter2.")
s.parameter("tokens", 500, "Clears \\x1b]0;the screen\\x07.")
s.parameter("size", 1)

@s.load()
async def fill(db, draw, api_token, tokens, size):
    await db.put(b"user:ann@example.com", api_token.encode())
    await db.put(b"k" * 52 + api_token.encode(), b"")

@s.operation()
async def call(db, draw, api_token):
    raise ValueError(f"refused: {api_token}")
"""


@pytest.fixture
def scenario(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "s.py").write_text(SCENARIO)
    return tmp_path


@pytest.mark.parametrize("given", ["", "-p api_token=hunter3"])
@pytest.mark.parametrize(
    "line",
    [
        "run memory -P s.py -v --json r.json --report r.html --junit r.xml",
        "run memory -P s.py --dry-run",
        "explain s.py",
        "sweep memory -P s.py --vary tokens=1,2",
    ],
)
@pytest.mark.long
def test_a_secret_parameter_is_neither_shown_nor_stored(scenario, line, given):
    done = CliRunner().invoke(app, f"{line} {given}")
    written = [file.read_text() for file in scenario.rglob("*") if file.is_file() and file.name != "s.py"]
    everything = "".join([done.output, *written])
    assert "refused: ***" in everything
    assert "hunt" not in everything


def test_a_dry_run_keeps_numbers_and_keys(scenario):
    output = CliRunner().invoke(app, "explain s.py").output
    assert "tokens=500" in output
    assert "user:ann@example.com" in output


def test_a_description_has_amounts_but_no_secrets(scenario):
    assert properties_that_define_dataset(load_config_with_scenario(["s.py"])).keys() - properties_that_define_dataset(
        load_config()
    ).keys() == {"size", "tokens"}


@pytest.mark.parametrize(
    ("files", "given", "stored", "progress"),
    [
        (["s.py"], "tokens=7", {"more": {"size": "1"}}, "load-f48a2545b809c520"),
        ([], "keyprefix=a:b@", {"keyprefix": "a:***@"}, "load-1f4b9c82a60c629a"),
    ],
)
def test_what_releases_stored_with_more_masks_still_matches(scenario, files, given, stored, progress):
    config = load_config_with_scenario(files, [given, "recordcount=2"])
    text = json.dumps(json.loads(Manifest.from_config(config, seed=1).serialize()) | stored)
    assert fill_config_from_dataset_manifest(config, text) == config
    assert ShardLoadRange.from_config(config).checkpoint_name(config) == progress


@pytest.mark.parametrize(
    "line",
    [
        "run memory -P workloada -v -p label={0} -p keyprefix={0}",
        "load -P workloada --dry-run --table {0} -p keyprefix={0} --pre-split 2",
        "explain s.py --table {0}",
        "explain -P workloada --lenient -p {0}=1",
        "sweep memory -P workloada --before true --vary env.{0}=1,2 --out {0}",
        "sweep memory -P workloada --before true --vary env.{0}=1,2 --dry-run",
        "report r.json -o {0}",
        "shell memory --table {0}",
    ],
)
def test_no_escape_sequence_reaches_the_terminal(scenario, line):
    ycsbpy.load(database="memory", recordcount=1, save="r.json")
    done = CliRunner().invoke(app, line.format("a\x1b[2J\x9b\x07").split(" "), input="table\n", color=True)
    assert "\ufffd" in done.output
    assert not {"\x1b", "\x9b", "\x07"} & set(done.output)


def test_the_shell_shows_the_names_of_fields_as_text():
    row = {"a\x1b[2J\x9b\u202e\n": "\x9b".encode()}
    as_json = format_result_json("read", "t", b"k", ycsbpy.Result(ycsbpy.Outcome.OK, row=row))
    lines = [*format_record(row), *format_records([row], None, None), *format_records([row], None, 5), as_json]
    assert all(line.isprintable() for line in lines)
    assert json.loads(as_json)["row"] == {name: value.decode() for name, value in row.items()}


def test_variants_can_differ_only_in_a_secret(scenario):
    got = []
    sweep = partial(ycsbpy.sweep, "s.py", database="memory", before=got.append, out="out", quiet=True)
    sweep = partial(sweep, allow_errors=1)  # so the runs leave reports, whose errors quote the secret
    result = sweep(vary={"api_token": ["hunter3", "hunter4"]})
    assert got == [{"api_token": "hunter3"}, {"api_token": "hunter4"}]
    assert [variant.values for variant in result.variants] == [{"api_token": "*** (1)"}, {"api_token": "*** (2)"}]
    assert "hunt" not in "".join(file.name + file.read_text() for file in (scenario / "out").iterdir())
    with pytest.raises(UsageError, match="other settings"):
        sweep(vary={"api_token": ["hunter4", "hunter3"]}, resume=True)


@pytest.mark.parametrize(("name", "reload"), [("api_token", "always"), ("tokens", "changed")])
def test_variants_with_other_records_share_no_table(scenario, name, reload):
    plan = SweepPlan.build(
        ["s.py"],
        [(name, [1, 2])],
        lambda _, files, flags, _tolerates: load_config_with_scenario(files, flags=flags),
        SweepOptions("memory"),
    )
    assert plan.options.reload == reload


@pytest.mark.parametrize("workload", ["workloada", "s.py"])
@pytest.mark.parametrize("name", ["mysql.pasword", "db.kennwort", "PIN"])
def test_the_value_of_an_unknown_property_is_not_stored(scenario, monkeypatch, workload, name):
    words = f"load memory -P {workload} --lenient -v -p {name}=hunter5 -p n=4 -p recordcount=${{n}} --json r".split()
    monkeypatch.setattr("sys.argv", ["ycsbpy", *words])
    done = CliRunner().invoke(app, words)
    assert done.exit_code == 0, done.output
    assert "hunter5" not in done.output + (scenario / "r").read_text()
    assert "n=4" in ycsbpy.read_document("r").environment["arguments"]


@pytest.mark.parametrize("database", ["", "memory"])
@pytest.mark.parametrize(
    "written", ["db.password S3", "db.pasword S3", "db.password= S3", "db.password = S3", "'db.pasword S3' x"]
)
def test_a_secret_beside_its_name_is_not_repeated(database, written):
    done = CliRunner().invoke(app, f"explain {database} -P workloada -p {written}")
    assert done.exit_code == 2
    assert "write name=value" in done.output
    assert "S3" not in done.output


def test_an_empty_password_can_stand_before_the_database():
    assert CliRunner().invoke(app, "explain -P workloada -p mysql.password= memory").exit_code == 0


@pytest.mark.parametrize(
    "written", ["-pS3", "-pS3cret", "-p secretS3 memory", "-p=S3", "-p =S3", "-p 'S3 S3'", "-pS3.x"]
)
def test_a_secret_without_a_name_is_not_repeated(written):
    done = CliRunner().invoke(app, f"explain -P workloada {written}")
    assert done.exit_code == 2
    assert "write name=value" in done.output
    assert "S3" not in done.output


@pytest.mark.parametrize("name", ["PGPASS", "KEY", "DB_KEY_2", "dbpw", "REDISCLI_AUTH", "JWT", "PIN", "salt"])
def test_the_secrets_of_a_varied_variable(name):
    assert mask_command_line(["--vary", f"env.{name}=1234,hunter2"]) == ["--vary", f"env.{name}=***"]


@pytest.mark.parametrize(
    "setting",
    [
        "env.build=old",
        "env.bypass=on",
        "env.keys=1000",
        "env.key_size=16",
        "env.key_file=a",
        "env.spin=on",
        "hot_key=k",
    ],
)
def test_other_variables_stay_readable(setting):
    assert mask_command_line([setting]) == [setting]


@pytest.mark.parametrize("custom", ["app.jwt", "request.jwt.claims", "app.key", "app.encryption_key"])
@pytest.mark.parametrize(
    "form",
    [
        "pg.options=-c {}={} -c app.tenant=42",
        "pg.options=--{}={} -cjit=off",
        "env.PGOPTIONS=-c {}={}",
        "postgres://db/x?options=-c%20{}%3D{}%20-c%20jit%3Doff&sslkey=key.pem",
        "db.url=jdbc:postgresql://db/x?ssl=true&options=-c+{}={}",
    ],
)
def test_the_secrets_in_the_options_of_postgresql(form, custom):
    assert mask_command_line([form.format(custom, "hunter2")]) == [form.format(custom, "***")]


@pytest.mark.parametrize("form", ["{}", "label={}", "pg.options=-c app.user={} -c jit=off"])
def test_a_json_web_token_needs_no_name(form):
    token = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm4ifQ.c2lnbmF0dXJl"
    assert sanitize_for_output(form.format(token)) == form.format("***")


def test_a_sweep_stores_no_secret_of_a_variable(scenario):
    got = []
    vary = {"env.PGPASS": ["hunter3"], "env.KEY": ["hunter4", "hunter5"]}
    settings = {"database": "memory", "recordcount": 2, "operationcount": 2, "out": "out", "quiet": True}
    result = ycsbpy.sweep("workloada", vary=vary, before=got.append, **settings)
    assert got[0] == {"env.pgpass": "hunter3", "env.key": "hunter4"}
    assert [variant.values["env.key"] for variant in result.variants] == ["*** (1)", "*** (2)"]
    assert "hunt" not in "".join(file.name + file.read_text() for file in (scenario / "out").iterdir())


@pytest.mark.parametrize(("password", "shown"), [("", ""), ("bench", "***")])
def test_the_echo_of_the_link_masks_only_the_password(scenario, password, shown):
    (scenario / "store.py").write_text(
        "import ycsbpy\n"
        "from ycsbpy.config import Kind, Property\n"
        "class Store(ycsbpy.MemoryDriver):\n"
        "    properties = (Property('db.passwd', Kind.TEXT, None, 'The password.'),)\n"
    )
    line = "load store:Store -p db.passwd={} -p recordcount=3 -p table=bench"
    done = CliRunner().invoke(app, line.format(password), prog_name="ycsb")
    assert done.stderr.splitlines()[0] == f"Command line: {line.format(shown)}"
