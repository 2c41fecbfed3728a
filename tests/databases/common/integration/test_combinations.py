"""Scripts with random settings load, run, verify and drop a table. The server counts the records after each command.

``YCSBPY_SOAK_SECONDS=200`` draws scripts for that long on each database. With ``RELEASED_YCSBPY=PROGRAM``, that release
is given each refused command, and must not be able to run it either. ``SCRIPTS=12,34`` repeats those two scripts.
"""

import contextlib
import itertools
import os
import re
import shlex
import sqlite3
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from command_lines import COMMANDS, JAVA_FLAGS, SQL_SCENARIOS, draw_script
from rawclient import RawClient
from serverkit import flags, invoke
from servers import SERVERS, ProgramError

from ycsbpy.cli.app import app
from ycsbpy.config import PROPERTY_TABLE
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.minicluster import MiniCluster
from ycsbpy.report.document import read_document

SOAK_SECONDS = float(os.environ.get("YCSBPY_SOAK_SECONDS", "0"))
RELEASE = os.environ.get("RELEASED_YCSBPY")
SCRIPTS_PER_DATABASE = 4
DRY_SCRIPTS = 30
REFUSED = 2
REFUSED_BY_RELEASE = {
    ("etcd", 0): {"load"},
    ("etcd", 2): {"load"},
    ("mariadb", 1): {"load"},
    ("mongodb", 1): {"load"},
    ("postgresql", 2): {"load"},
    ("postgresql", 3): {"run"},
    ("redis-cluster", 2): {"load"},
}
"""The commands that may be refused, by database and script. Add one only if ``RELEASED_YCSBPY`` confirms it."""


@pytest.fixture(params=[*SERVERS, "raw", "txn", "sqlite"], ids=lambda kind: getattr(kind, "name", kind))
def server(request, shared_servers, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    if request.param == "sqlite":
        yield SimpleNamespace(name="sqlite", database="sqlite", properties={"sqlite.db": "records.db"})
    elif request.param in ("raw", "txn"):
        with MiniCluster(stores=1) as cluster:
            properties = {"tikv.pd": cluster.pd_address, "tikv.type": request.param}
            if request.param == "txn":
                properties["txn.retries"] = 50  # otherwise, a conflict between two clients rightly fails a run
            yield SimpleNamespace(name=request.param, database="tikv", properties=properties)
    else:
        yield shared_servers.of(request.param)


def count_records(server, table):
    """Ask the server with a client of its own."""
    if server.database in ("mysql", "pg", "sqlite"):
        return count_rows(server, f"SELECT count(*) FROM {table}")
    if server.database == "redis":
        return sum(len(server.cli("keys", f"{table}/*", port=port).split()) for port in server.ports)
    if server.database == "etcd":
        return len(server.cli("get", "--prefix", "--keys-only", f"{table}:").split())
    if server.database == "mongodb":
        import pymongo

        with pymongo.MongoClient(server.address) as client:
            return client.ycsb[table].count_documents({})
    return count_keys_in_tikv(server, f"{table}:".encode(), f"{table};".encode())


def count_rows(server, query):
    with contextlib.suppress(ProgramError, sqlite3.OperationalError):  # there is no such table
        if server.database != "sqlite":
            return int(server.sql(query))
        with contextlib.closing(sqlite3.connect("records.db")) as file:
            return file.execute(query).fetchone()[0]
    return 0


def count_keys_in_tikv(server, start, end):
    codec, count = KeyCodec(0, is_txn=server.name == "txn"), 0
    with RawClient(server.properties["tikv.pd"]) as client:
        while start < end:
            context, (region, _) = client.context(codec.to_pd_key(start)), client.region(codec.to_pd_key(start))
            stop = min(end, codec.from_pd_key(region.end_key)) if region.end_key else end
            keys = {"start_key": start, "end_key": stop, "key_only": True, "limit": 1_000_000}
            if codec.is_txn:
                response = client.store("KvScan", context, version=2**64 - 1, **keys)
            else:
                response = client.store("RawScan", context, **keys)
            assert not response.HasField("region_error"), response
            count += len(response.pairs if codec.is_txn else response.kvs)
            start = stop
    return count


def address_words(server, program):
    """The database and its address; through the link ``ycsb``, in Java's spelling if there is one."""
    database, properties = server.database, server.properties
    if program == "ycsb" and database in ("mysql", "pg"):
        url = f"mysql://{server.address}/test" if database == "mysql" else f"postgresql://{server.address}/postgres"
        database, properties = "jdbc", {"db.url": f"jdbc:{url}", "db.user": "root"}
    elif program == "ycsb" and server.name == "redis":
        properties = {"redis.host": "127.0.0.1", "redis.port": server.port}
    elif database == "mongodb":
        properties = {"mongodb.url": f"mongodb://{server.address}/ycsb"}
    return [database, *flags(properties)]


def records_to_load(script):
    settings = script.settings
    if "insertcount" in settings:
        return int(settings["insertcount"])
    skipped = int(settings.get("insertstart", 0)) if script.program == "ycsbpy" else 0
    return int(settings["recordcount"]) - skipped


def possible_changes_by_run(script):
    """The records that the run says it has inserted, less those it has deleted. Its last batch may be of any kind."""
    change = slack = 0
    if script.program != "ycsbpy":  # the inserts may replace what the load has written beyond recordcount
        slack = int(script.settings.get("insertstart", 0))
    for phase in read_document("run.json").phases:
        done = Counter({kind.removeprefix("BATCH_"): counts.ok for kind, counts in phase.by_kind.items()})
        change += (done["INSERT"] - done["DELETE"]) * phase.batch
        slack += phase.short_batch if done["INSERT"] or done["DELETE"] else 0
    may_warm_up = script.settings.get("warmuptime", "0") != "0"  # no report counts those inserts
    return range(change - slack, sys.maxsize if may_warm_up else change + slack + 1)


def release_runs(program, words):
    link = Path(program).absolute()
    link.unlink(missing_ok=True)
    link.symlink_to(RELEASE)
    return subprocess.run([link, *words], capture_output=True, check=False, timeout=120).returncode == 0


def assert_is_sentence(refusal, words):
    """A refusal is one line without a chain of colons, and names a flag that the user wrote instead of its property."""
    assert len(refusal.splitlines()) == 1, refusal
    assert refusal.count(": ") <= 1, refusal
    statement = refusal.partition("; ")[0]  # the advice may name other settings
    for entry in PROPERTY_TABLE.values():
        if entry.flag in words or JAVA_FLAGS.get(entry.name) in words:
            assert not re.search(rf"(?<![-\w.]){re.escape(entry.name)}[=:]", statement), refusal


@pytest.mark.parametrize("program", ["ycsbpy", "ycsb", "go-ycsb"])
def test_the_refusals_of_random_settings_are_sentences(program, tmp_path, monkeypatch):
    """Many more settings than a server has time for, with ``--dry-run``."""
    monkeypatch.chdir(tmp_path)
    refusals = 0
    for database in ("memory", "pg", "redis", "tikv"):
        offline = SimpleNamespace(name=database, database=database, properties={})
        for script in (draw_script(offline, number, max_settings=14) for number in range(DRY_SCRIPTS)):
            for command in ("load", "run") if script.program == program else ():
                words = [command, database, *script.words(command), "--dry-run"]
                result = CliRunner().invoke(app, words, prog_name=program, catch_exceptions=False)
                if result.exit_code == REFUSED:
                    refusals += 1
                    assert_is_sentence(result.stderr.partition("ycsbpy: ")[2], words)
    assert refusals


def run_script(server, script, table):
    """Run the commands and check each. Return whether each has succeeded; a refused load leaves only the drop."""
    counted = SQL_SCENARIOS.get(script.workload, table)
    more = {"run": ["--json", "run.json"], "drop": ["--yes"]}
    outcomes, before = {}, count_records(server, counted)
    for command in COMMANDS:
        if command != "drop" and outcomes.get("load") is False:
            continue
        words = [*command.split(), *address_words(server, script.program), *script.words(command)]
        words += [*more.get(command, ()), "-p", f"table={table}"]
        result = CliRunner().invoke(app, words, prog_name=script.program, catch_exceptions=False)
        after, told = count_records(server, counted), f"{shlex.join([script.program, *words])}\n{result.stderr}"
        assert result.exit_code in (0, REFUSED), told + result.stdout
        outcomes[command] = result.exit_code == 0
        if result.exit_code == REFUSED:
            print(f"refused: {told}")
            assert_is_sentence(result.stderr.partition("ycsbpy: ")[2], words)
            assert after == before, told
            assert not (RELEASE and release_runs(script.program, words)), f"the release runs {told}"
        elif command == "run":
            assert after - before in possible_changes_by_run(script), told
        else:
            assert after == {"load": records_to_load(script), "verify data": before, "drop": 0}[command], told
        before = after
    return outcomes


def script_numbers():
    if chosen := os.environ.get("SCRIPTS"):
        return map(int, chosen.split(","))
    if not SOAK_SECONDS:
        return range(SCRIPTS_PER_DATABASE)
    end = time.monotonic() + SOAK_SECONDS
    return itertools.takewhile(lambda _: time.monotonic() < end, itertools.count())


@pytest.mark.long
def test_each_command_succeeds_or_is_refused_before_it_writes(server, table):
    outcomes, faults, scripts = Counter(), [], 0
    for number in script_numbers():
        scripts += 1
        script = draw_script(server, number)
        try:
            found = run_script(server, script, f"{table}_{number}")
            refused = {command for command, has_succeeded in found.items() if not has_succeeded}
            assert number >= SCRIPTS_PER_DATABASE or refused <= REFUSED_BY_RELEASE.get((server.name, number), set()), (
                refused
            )
            outcomes.update(found.values())
        except Exception as error:  # noqa: BLE001  the other scripts may show other faults
            error.add_note(f"script {number}: {script}")
            faults.append(error)
            print(f"FAULT on {server.name}, script {number}: {script}\n{type(error).__name__}: {error}")
            if script.workload in SQL_SCENARIOS:  # their tables have fixed names
                invoke(server, f"drop --yes -P {script.workload}", table=f"{table}_{number}")
    print(f"{server.name}: {scripts} scripts, {outcomes[True]} commands succeeded, {outcomes[False]} refused")
    if faults:
        raise ExceptionGroup(f"{len(faults)} scripts failed", faults)
    assert outcomes[True] > len(COMMANDS) * scripts / 2
