"""PostgreSQL's conventions: what a URL, a service file and the variables set, and which of them wins."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import load_config
from ycsbpy.config.input_files import NOT_UTF8
from ycsbpy.drivers.database_names import parse_database_name_or_url
from ycsbpy.drivers.registry import driver_class, driver_properties
from ycsbpy.errors import UsageError

pytest.importorskip("asyncpg")

ELSEWHERE = {"PGHOST": "other", "PGPORT": "7", "PGDATABASE": "theirs", "PGUSER": "bob"}


@pytest.fixture
def configure(monkeypatch):
    def configure(words, **variables):
        for name, text in variables.items():
            monkeypatch.setenv(name, str(text))
        url, *overrides = words.split()
        database, flags = parse_database_name_or_url(url)
        return load_config(overrides=overrides, flags=flags, extra=driver_properties(database))

    return configure


def settings_of(config):
    return driver_class("pg").from_config(config).dialect.settings


def place_of(config):
    settings = settings_of(config)
    return f"{settings.login.user}@{','.join(map(str, settings.servers))}/{settings.login.database}"


@pytest.mark.parametrize(
    ("words", "place", "named"),
    [
        ("pg", "bob@other:7/theirs", ""),
        ("pg pg.host=db", "bob@db:5432/test", "PGPORT PGDATABASE"),
        ("pg pg.host=db pg.port=1 pg.db=x pg.user=ann", "ann@db:1/x", ""),
        ("postgres://db", "bob@db:5432/test", "PGPORT PGDATABASE"),
        ("postgres://?host=/run", "bob@/run/.s.PGSQL.5432/test", "PGPORT PGDATABASE"),
        ("postgres:///x pg.host=db", "bob@db:5432/x", "PGPORT"),
        ("postgres://", "bob@other:7/theirs", ""),
        ("postgres://ann@/x pg.port=1", "ann@other:1/x", ""),
    ],
)
def test_variables_choose_the_server_unless_a_host_is_named(configure, words, place, named):
    config = configure(words, **ELSEWHERE)
    assert place_of(config) == place
    assert [warning.partition(": has no effect")[0] for warning in config.warnings] == named.split()


@pytest.mark.parametrize(
    ("program", "database", "address"),
    [
        ("ycsbpy", "pg", "other:7"),
        ("go-ycsb", "pg", "127.0.0.1:5432"),
        ("ycsb", "pg", "127.0.0.1:5432"),
        ("go-ycsb", "postgres://", "other:7"),
    ],
)
def test_a_link_reads_the_variables_only_for_a_url(program, database, address):
    done = CliRunner().invoke(app, f"run {database} -P workloada --dry-run", prog_name=program, env=ELSEWHERE)
    assert done.exit_code == 0, done.output
    assert address in done.stdout


def test_no_address_or_service_of_a_variable_replaces_a_host(configure):
    config = configure("postgres://db/x", PGHOSTADDR="127.0.0.2", PGSERVICE="missing")
    assert place_of(config) == "root@db:5432/x"
    assert len(config.warnings) == 2


@pytest.mark.parametrize(
    ("url", "variables", "servers"),
    [
        ("postgres://a,b:2,[::1]:3/x", {}, "a:5432,b:2,[::1]:3"),
        ("postgres:///x?host=a,/run&port=1,2", {}, "a:1,/run/.s.PGSQL.2"),
        ("postgres://a,b/x?port=9", {}, "a:9,b:9"),
        ("postgres://a:1,b:2/x?hostaddr=127.0.0.1,::1", {}, "127.0.0.1:1,[::1]:2"),
        ("postgres:///x", {"PGHOST": "a,b", "PGPORT": "1,2"}, "a:1,b:2"),
        ("postgres:///x?port=&sslrootcert=", {"PGHOSTADDR": "::1"}, "[::1]:5432"),
    ],
)
def test_several_hosts(configure, url, variables, servers):
    assert place_of(configure(url, **variables)) == f"root@{servers}/x"


def test_a_property_wins_over_a_service_and_that_over_a_variable(configure, tmp_path):
    file = tmp_path / "services"
    file.write_text("[a]\nhost=no\n[b]\n# ours\nhost=c,d\nport=1,2\ndbname=x\nuser=ann\noptions=-c a=b\n[c]\nnonsense")
    config = configure("postgres:// pg.user=cy", PGSERVICEFILE=file, PGSERVICE="b", PGOPTIONS="-e", PGAPPNAME="app")
    assert place_of(config) == "cy@c:1,d:2/x"
    assert (config.text("pg.options"), config.origin("pg.options")) == ("-c a=b", f"{file}:9")
    assert config.non_default()["pg.application_name"] == "app"
    assert "options" not in settings_of(configure("postgres://?service=a&options=")).startup_parameters
    with pytest.raises(UsageError, match=r"pg\.service \(.*services:11\): write OPTION=VALUE"):
        configure("pg pg.service=c")


@pytest.fixture
def log_in(configure, tmp_path):
    """Write a service file and a password file, and return the user and the password that they give."""

    def log_in(services, passwords):
        (tmp_path / "services").write_bytes(services)
        (tmp_path / "passwords").write_bytes(passwords)
        (tmp_path / "passwords").chmod(0o600)
        files = {"PGSERVICEFILE": tmp_path / "services", "PGPASSFILE": tmp_path / "passwords"}
        settings = settings_of(configure("postgres://?service=x", **files))
        return settings.login.user, settings.password_for(settings.servers[0])

    return log_in


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_way_of_saving_the_files_changes_nothing(log_in, encoding):
    services, passwords = "[x]\r\nuser=jörg\r\n", "*:*:*:jörg:süß\r\n"
    assert log_in(services.encode(encoding), passwords.encode(encoding)) == ("jörg", "süß")


def test_another_encoding_matters_only_in_the_values_that_are_used(log_in):
    services, passwords = b"[y]\nuser=j\xf6rg\n[x]\n# \xe9\nuser=ann", b"# \xe9\n*:*:*:bob:\xe9\n*:*:*:ann:sesame"
    assert log_in(services, passwords) == ("ann", "sesame")
    with pytest.raises(UsageError, match=rf"services:2\): {NOT_UTF8}"):
        log_in(b"[x]\nuser=j\xf6rg", passwords)
    for user, entry in [("bob", passwords), ("jörg", b"*:*:*:j\xf6rg:sesame")]:
        with pytest.raises(ConnectionError, match=NOT_UTF8):
            log_in(f"[x]\nuser={user}".encode(), entry)


@pytest.mark.parametrize(
    ("options", "order", "checks_name"),
    [
        ("", (True, False), False),
        ("sslmode=prefer", (True, False), False),
        ("ssl=true", (True,), False),
        ("channel_binding=require", (True,), False),
        ("sslrootcert=system", (True,), True),
    ],
)
def test_when_tls_is_used(configure, options, order, checks_name):
    settings = settings_of(configure(f"postgres://db?{options}"))
    assert (settings.use_tls_per_attempt, settings.login.tls.check_hostname) == (order, checks_name)


@pytest.mark.parametrize(
    ("url", "variables", "warning"),
    [
        ("postgres://db?keepalives_idle=5", {}, "the URL: pg.keepalives_idle: has no effect"),
        ("pg", {"PGCLIENTENCODING": "LATIN1"}, "PGCLIENTENCODING: pg.client_encoding: has no effect"),
        ("pg", {"PGTZ": "UTC"}, "PGTZ: has no effect"),
        ("postgres://%2Frun", {"PGSSLMODE": "require"}, "PGSSLMODE: pg.sslmode: has no effect: a Unix socket"),
    ],
)
def test_a_setting_without_effect_is_named(configure, url, variables, warning):
    config = configure(url, **variables)
    assert [text[: len(warning)] for text in config.warnings] == [warning]
    settings_of(config)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("gssencmode=require", "only TLS can encrypt"),
        ("sslrootcert=system&sslmode=require", "write verify-full"),
        ("sslnegotiation=direct&sslmode=prefer", "direct (the URL) needs TLS"),
        ("require_auth=md5,!password", "write ! before all authentication methods"),
        ("require_auth=scram", "scram (the URL) is none of"),
        ("host=a,b&port=1,2,3", "has 3 ports"),
        ("host=a,b&hostaddr=::1", "one address for each host"),
        ("host=/run&requirepeer=postgres", "does not check who runs the server"),
        ("service=missing", "there is no [missing] in"),
    ],
)
def test_what_cannot_be_honoured_is_refused_with_the_reason(options, reason):
    done = CliRunner().invoke(app, ["run", f"postgres://?{options}", "-P", "workloada", "--dry-run"])
    assert (done.exit_code, done.output.count("\n")) == (2, 1)
    assert reason in done.output


@pytest.mark.parametrize("variable", ["PGPASSFILE", "PGSERVICEFILE", "AWS_WEB_IDENTITY_TOKEN_FILE"])
def test_no_output_replaces_the_file_of_a_variable(variable, tmp_path):
    file = tmp_path / "secrets"
    file.write_text("kept")
    words = ["run", "pg", "-P", "workloada", "--dry-run", "--json", str(file)]
    done = CliRunner().invoke(app, words, env={variable: str(file)})
    assert (done.exit_code, file.read_text()) == (2, "kept")
    assert f"this would replace the file of {variable}" in done.output


@pytest.mark.parametrize(
    "written", ["pg.password=a${hunter}c", "pg.sslcert=postgres://u:a${hunter}c@db", "pg.password=${hunter}${hunter}"]
)
def test_a_reference_inside_a_secret_is_masked(configure, written):
    config = configure(f"pg {written}")
    assert config.warnings == (f"-p: {written.partition('=')[0]}: ${{***}} is not set, so it is empty",)


def test_a_secret_that_is_only_a_reference_names_its_variable(configure):
    assert "${DB_PASSWORD} is not set" in configure("pg pg.password=${DB_PASSWORD}").warnings[0]
