"""``db.command`` on Redis: replies, pipelines, refusals, outcomes and counts."""

import asyncio
import contextlib
import re
import signal
from decimal import Decimal
from pathlib import Path

import pytest
from processes import until
from redis_servers import RedisWithReplica, Twemproxy
from scenariokit import answer_of, perform, run
from serverkit import said, started
from servers import Redis, RedisCluster
from shared_servers import on

import ycsbpy
from ycsbpy.databases.redis.sessions import RedisSession
from ycsbpy.errors import UsageError, YcsbpyError

on_one = on(Redis)
on_both = on(Redis, RedisCluster)


@pytest.fixture(params=["new", "known"])
def new_and_known_commands(request, monkeypatch):
    """Commands that have been sent often take another way than new ones. This lets a test's commands take each."""
    if request.param == "new":
        return
    send = RedisSession.command

    def command(session, arguments):
        with contextlib.suppress(YcsbpyError, TypeError):
            session._split_pipeline(arguments[0] if isinstance(next(iter(arguments), 0), list) else [arguments])
        return send(session, arguments)

    monkeypatch.setattr("ycsbpy.databases.redis.sessions.MAX_CALL_SITE_SAMPLES", 0)
    monkeypatch.setattr(RedisSession, "command", command)


both_ways = pytest.mark.usefixtures("new_and_known_commands")


def failure_of(server, function, **properties):
    """The outcome of an operation that does not succeed, and the text of its error."""
    summary, _ = perform(server, function, **properties)
    accounting, [error] = summary.accounting, summary.errors
    assert accounting.failed + accounting.unknown == 1
    return "unknown" if accounting.unknown else "failed", error.example


@on_both
@pytest.mark.sanitized
@both_ways
def test_replies_are_bytes_numbers_lists_and_none(server, table):
    large = bytes(range(256)) * 5000

    async def work(db):
        assert await db.command("set", table, large) == b"OK"
        assert await db.command(b"GET", table) == large
        assert await db.command("GET", f"{table}:absent") is None
        assert await db.command("DECRBY", f"{table}:number", 2**62) == -(2**62)
        await db.command("RPUSH", f"{table}:list", "ä", b"\r\n", 1, 0.5, Decimal("1E+2"), bytearray(b"x"), "")
        assert await db.command("LRANGE", f"{table}:list", 0, -1) == ["ä".encode(), *b"\r\n,1,0.5,100,x,".split(b",")]
        assert await db.command("LPOP", f"{table}:absent", 2) is None
        assert await db.command([]) == []
        for number in (0, -(2**63), 2**63 - 1, 2**63, -(10**30)):
            assert await db.command("ECHO", number) == str(number).encode()
        return await db.command("EVAL", "return {1, {}, {{'a', false}, 2}, 'b'}", 0)

    assert answer_of(server, work) == [1, [], [[b"a", None], 2], b"b"]


@on(Redis, RedisCluster, fixture="secured")
@both_ways
def test_a_pipeline_keeps_its_order_and_can_have_transactions(secured, table):
    keys = [f"{table}:{number}" for number in range(20)]
    atomic = [("MULTI",), ("INCR", f"{{{table}}}a"), ("GET", f"{{{table}}}b"), ("EXEC",)]
    pipeline = [*(("SET", key, key) for key in keys), *atomic, *(("GET", key) for key in keys)]
    replies = answer_of(secured, lambda db: db.command(pipeline))
    assert replies == [*[b"OK"] * 21, b"QUEUED", b"QUEUED", [1, None], *(key.encode() for key in keys)]


@pytest.mark.parametrize("pool_size", [0, 3])
@on_one
def test_clients_share_connections_and_get_their_own_replies(server, table, pool_size):
    scenario, connections = ycsbpy.Scenario("shared"), set()

    @scenario.operation
    async def echo(db, draw):
        word = b"%d" % draw.number
        atomic = db.command([("MULTI",), ("ECHO", word), ("INCR", table), ("EXEC",)])
        replies, connection = await asyncio.gather(atomic, db.command("CLIENT", "ID"))
        assert replies[-1][0] == word
        connections.add(connection)

    summary = run(server, scenario, operationcount=200, threadcount=16, **{"redis.pool_size": pool_size})
    assert (summary.accounting.ok, server.cli("get", table), len(connections)) == (200, "200", pool_size or 1)
    counts = {name: statement.count for name, statement in summary.calls["echo"].statements.items()}
    assert counts == dict.fromkeys(("MULTI", "ECHO", "INCR", "EXEC", "CLIENT ID"), 200)


@on_one
@both_ways
def test_keys_and_bytes_are_counted(server, table):
    async def work(db):
        await db.command("SET", table, "x" * 100)
        misses = [(name, f"{table}:absent") for name in ("get", "HGETALL", "MGET", "EXISTS", "TTL")]
        await db.command([("GET", table), *misses, ("PING",)])

    calls = perform(server, work)[0].calls["single"]
    assert (calls.calls, calls.keys_found, calls.keys_absent, calls.bytes_read) == (2, 1, 5, 100)
    assert (calls.statements["GET"].count, calls.bytes_written // 100) == (2, 1)


@on_one
@both_ways
@pytest.mark.sanitized
def test_only_the_writes_of_a_pipeline_count_as_written(server, table):
    pipeline = [("GET", "k" * 1000), ("SET", table, "x"), ("GET", "k" * 1000)]
    calls = perform(server, lambda db: db.command(pipeline))[0].calls["single"]
    assert calls.bytes_written == len(f"*3\r\n$3\r\nSET\r\n${len(table)}\r\n{table}\r\n$1\r\nx\r\n")


@on_one
@both_ways
@pytest.mark.sanitized
def test_a_command_is_sent_when_it_is_awaited(server, table):
    async def work(db):
        later = db.command("APPEND", table, "b")
        await db.command("APPEND", table, "a")
        await later

    answer_of(server, work)
    assert server.cli("get", table) == "ab"


@on_one
@both_ways
def test_what_would_harm_other_clients_is_refused_with_advice(server):
    refused = [
        (("BLPOP", "list", 0), "write LPOP"),
        (("xread", "block", 0, "streams", "stream", "$"), "leave out BLOCK"),
        (("WAIT", 1, 0), "would block"),
        (("SUBSCRIBE", "news"), "XREAD"),
        (("select", 1), "set redis.db"),
        (("CLIENT", "REPLY", "OFF"), "would change a connection"),
        (("WATCH", "key"), "EVAL"),
        (("MULTI",), "MULTI and EXEC must be in one call"),
        (([("MULTI",), ("MULTI",), ("EXEC",), ("EXEC",)],), "MULTI and EXEC must be in one call"),
        (([("MULTI",), ("EXEC", "now")],), "takes no arguments"),
        (("GET key",), "each word"),
        ((["GET", "key"],), r"db.command\(\*words\)"),
        ((), "needs the words"),
        (("SET", "key", None), "not NoneType"),
        (("SET", "key", True), "not bool"),
        (("MGET", ["a", "b"]), r"write \* before it"),
    ]

    async def work(db):
        assert await db.command("XREAD", "STREAMS", "block", 0) is None
        await db.command([("MULTI",), ("EXEC",)])
        await db.command("CLIENT", "ID")
        for words, advice in refused:
            with pytest.raises((UsageError, TypeError), match=advice):
                await db.command(*words)
        with pytest.raises(UsageError, match=r'write db.command\("GET", key\)'):
            await db.get(b"key")
        with pytest.raises(UsageError, match="cannot roll a transaction back"):
            await db.transaction(work)
        return await db.command("PING")

    assert answer_of(server, work) == b"PONG"
    with pytest.raises(UsageError, match=r"leave out transaction=.*EVAL"):
        perform(server, work, transaction=True)


WRONG = ("INCRBY", "KEY", "many")
WRITE = ("INCR", "KEY")


@pytest.mark.parametrize(
    ("pipeline", "outcome", "text", "stored"),
    [
        ([WRONG], "failed", "INCRBY: ERR value is not an integer", ""),
        ([("GTE", "KEY")], "failed", "GTE: ERR unknown command", ""),
        ([WRITE, ("LLEN", "KEY")], "unknown", "LLEN: WRONGTYPE", "1"),
        ([("MULTI",), WRITE, ("SET", "KEY"), ("EXEC",)], "failed", "SET: ERR wrong number of arguments", ""),
        ([("MULTI",), WRITE, WRONG, ("EXEC",)], "unknown", "INCRBY: ERR value is not an integer", "1"),
        ([("MULTI",), WRONG, ("EXEC",)], "failed", "INCRBY: ERR value is not an integer", ""),
        ([("EVAL", "return (", 1, "KEY")], "failed", "EVAL: ERR Error compiling", ""),
        ([("EVAL", "redis.call('INCR', KEYS[1]) redis.call('LLEN', KEYS[1])", 1, "KEY")], "unknown", "EVAL: ", "1"),
    ],
)
@on_one
@both_ways
def test_a_wrong_command_names_its_line_and_is_unknown_if_something_was_written(
    server, table, pipeline, outcome, text, stored
):
    async def work(db):
        await db.command([[table if word == "KEY" else word for word in words] for words in pipeline])

    seen, detail = failure_of(server, work)
    assert (seen, server.cli("get", table)) == (outcome, stored)
    assert re.match(rf"\w+\.py:\d+: {text}", detail)


@pytest.mark.parametrize(("command", "outcome"), [("GET", "failed"), ("INCR", "unknown")])
@both_ways
def test_a_lost_answer_is_unknown_only_for_a_write(table, command, outcome):
    with Redis() as server:

        async def work(db):
            with server.frozen():
                await db.command(command, table)

        assert failure_of(server, work, **{"redis.read_timeout": "1s"}) == (outcome, "no response within 1 s")


@both_ways
def test_a_script_that_a_replica_refuses_has_failed_and_renews_the_connection(table):
    with Redis() as server:

        async def work(db):
            server.cli("replicaof", "127.0.0.1", server.reserve_port())
            await db.command("EVAL", "return redis.call('INCR', KEYS[1])", 1, table)

        summary, _ = perform(server, work)
    assert [(error.outcome, error.error) for error in summary.errors] == [("FAILED", "readonly")]
    assert any("leads to another server" in problem.text for problem in summary.problems)


@on_one
@both_ways
def test_a_lost_connection_is_counted_and_made_again(server):
    scenario = ycsbpy.Scenario("cut")

    @scenario.operation
    async def cut(db, draw):
        connection = await db.command("CLIENT", "ID")
        if draw.number == 0:
            server.cli("client", "kill", "id", connection)
            await db.command("PING")

    summary = run(server, scenario, operationcount=3)
    assert (summary.accounting.ok, summary.accounting.failed) == (2, 1)
    assert any("1 was reopened" in problem.text for problem in summary.problems)


@on_one
@both_ways
def test_a_result_has_a_limit(server, monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.redis.channels.MAX_RESULT_BYTES", 1 << 20)
    for script, text in (
        ("return string.rep('x', 2000000)", "a result has more than 1 MiB"),
        ("local all = {} for i = 1, 40000 do all[i] = i end return all", "a result has more than 1 MiB"),
        ("local all = {} for i = 1, 70 do all = {all} end return all", "more than 64 levels"),
    ):
        assert text in failure_of(server, lambda db, script=script: db.command("EVAL_RO", script, 0))[1]


@on(RedisCluster)
@both_ways
def test_each_command_goes_to_the_master_of_its_key_at_once(server, table):
    async def work(db):
        for key in (f"{table}:{number}" for number in range(12)):
            assert await db.command("EVAL", "return redis.call('ZADD', KEYS[1], 1, 'a')", 1, key) == 1
            assert await db.command("ZUNION", 1, key) == [b"a"]
            assert await db.command("OBJECT", "REFCOUNT", key) == 1
            assert await db.command("XREAD", "COUNT", 1, "STREAMS", f"{key}:stream", 0) is None
        with pytest.raises(UsageError, match="same tag in braces"):
            await db.command([("MULTI",), ("GET", "a"), ("GET", "b"), ("EXEC",)])

    answer_of(server, work, **{"redis.max_redirects": -1})


@on(RedisCluster)
def test_commands_about_all_keys_and_scripts_reach_all_masters(server, table):
    keys = {f"{table}:{number}".encode() for number in range(30)}

    async def work(db):
        script = await db.command("SCRIPT", "LOAD", f"return redis.call('SET', KEYS[1], '{table}')")
        await db.command([("EVALSHA", script, 1, key) for key in keys])
        found, cursor = set(), None
        while cursor != b"0":
            cursor, page = await db.command("SCAN", cursor or 0, "MATCH", f"{table}:*", "COUNT", 100)
            found.update(page)
        assert found == keys == set(await db.command("KEYS", f"{table}:*"))
        return await db.command("DBSIZE")

    assert answer_of(server, work) == sum(int(server.cli("dbsize", port=port)) for port in server.ports)


@on(RedisCluster)
@both_ways
def test_commands_follow_a_slot_that_moves(server, table):
    cli, moved, left = server.cli, f"{{{table}}}moved", f"{{{table}}}left"
    slot = cli("cluster", "keyslot", moved)
    ids = {port: cli("cluster", "myid", port=port) for port in server.ports}
    pipeline = [("INCR", moved), ("MULTI",), ("INCR", moved), ("EXEC",), ("INCR", left)]

    def migrate(source, target, keys):
        assert cli("migrate", "127.0.0.1", target, "", 0, 60_000, "keys", *keys, port=source) == "OK"

    async def work(db):
        answers = [await db.command(pipeline)]
        target, *_, source = sorted(ids, key=lambda port: cli("cluster", "countkeysinslot", slot, port=port))
        cli("cluster", "setslot", slot, "importing", ids[source], port=target)
        cli("cluster", "setslot", slot, "migrating", ids[target], port=source)
        migrate(source, target, [moved])
        answers.append(await db.command(pipeline))
        migrate(source, target, cli("cluster", "getkeysinslot", slot, 1000, port=source).split())
        for port in (target, *ids):
            cli("cluster", "setslot", slot, "node", ids[target], port=port)
        return [*answers, await db.command(pipeline)]

    assert answer_of(server, work) == [[2 * turn - 1, b"OK", b"QUEUED", [2 * turn], turn] for turn in (1, 2, 3)]


@on(RedisCluster)
def test_commands_whose_keys_are_on_two_nodes_are_repeated_if_that_keeps_their_order(server, table, monkeypatch):
    cli, moved, left = server.cli, f"{{{table}}}moved", f"{{{table}}}left"
    slot = cli("cluster", "keyslot", moved)
    ids = {port: cli("cluster", "myid", port=port) for port in server.ports}
    answer_of(server, lambda db: db.command("MSET", moved, 0, left, 0))
    target, *_, source = sorted(ids, key=lambda port: cli("cluster", "countkeysinslot", slot, port=port))
    both = ("EVAL", "return {redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])}", 2, moved, left)

    def migrate(keys):
        assert cli("migrate", "127.0.0.1", target, "", 0, 60_000, "keys", *keys, port=source) == "OK"

    def postponed():
        counts = re.findall(r"TRYAGAIN:count=(\d+)", "".join(cli("info", "errorstats", port=port) for port in ids))
        return sum(map(int, counts))

    async def work(db):
        enough = postponed() + 6
        calls = asyncio.gather(db.command(*both), db.command([("MULTI",), both, ("EXEC",)]))
        assert await asyncio.to_thread(until, lambda: postponed() >= enough)
        migrate(cli("cluster", "getkeysinslot", slot, 1000, port=source).split())
        await calls
        return await db.command("MGET", moved, left)

    cli("cluster", "setslot", slot, "importing", ids[source], port=target)
    cli("cluster", "setslot", slot, "migrating", ids[target], port=source)
    migrate([moved])
    patient = {"redis.read_timeout": "10m"}
    try:
        assert "TRYAGAIN" in failure_of(server, lambda db: db.command([both, ("GET", left)]), **patient)[1]
        with monkeypatch.context() as patch:  # the first pause would end after the time of the call
            patch.setattr("ycsbpy.databases.redis.sessions._INITIAL_BACKOFF_S", 601)
            assert failure_of(server, lambda db: db.command(*both), **patient)[0] == "failed"
        assert answer_of(server, work, **patient) == [b"2", b"2"]
    finally:
        if keys := cli("cluster", "getkeysinslot", slot, 1000, port=source).split():
            migrate(keys)
        for port in (target, *ids):
            cli("cluster", "setslot", slot, "node", ids[target], port=port)


@on_one
def test_a_long_search_for_a_prefix_shows_progress(server, table, tmp_path, monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.redis.catalog.PROGRESS_INTERVAL_S", 0)
    script = tmp_path / "one.py"
    script.write_text(
        f"import ycsbpy\none = ycsbpy.Scenario('{table}', recordcount=1, tables=['{table}:'])\n"
        f"@one.load\nasync def fill(db, draw): await db.command('SET', '{table}:1', 1)\n"
        f"@one.operation\nasync def get(db, draw): await db.command('GET', '{table}:1')\n"
    )
    assert f"looking for keys of the prefix {table}: (none among about 2,000" in said(server, f"load -P {script}")


@pytest.mark.release
@pytest.mark.parametrize(
    "fault", [signal.SIGKILL, pytest.param(signal.SIGSTOP, marks=pytest.mark.release)], ids=["killed", "frozen"]
)
def test_a_run_goes_on_when_a_replica_takes_over(fault, tmp_path):
    with RedisWithReplica() as cluster:
        said(cluster, "load -P leaderboard --threads 8", recordcount=4000)
        cluster.wait_for_replica()

        def ranks_on_replica():
            return "cmdstat_zrevrank:calls=" in cluster.cli("info", "commandstats", port=cluster.replica)

        command = f"run -P leaderboard --threads 16 --target 200 --duration 5m --json {tmp_path}/run.json"
        with started(cluster, command, giveupafter=0, **cluster.impatient) as running:
            assert until(lambda: "TOTAL" in running.stdout.readline())
            cluster.processes()[0].send_signal(fault)
            assert until(lambda: "role:master" in cluster.cli("info", "replication", port=cluster.replica))
            assert until(ranks_on_replica)
            running.send_signal(signal.SIGINT)
            running.communicate()
        assert "connections_lost" in [one.kind for one in ycsbpy.read_document(f"{tmp_path}/run.json").headlines]
        assert "holds" in said(cluster, "verify data -P leaderboard", **{"redis.addr": f"127.0.0.1:{cluster.replica}"})


@on_one
def test_a_user_without_dangerous_commands_can_check(server, table):
    server.cli("acl", "setuser", table, "on", ">secret", "~*", "+@all", "-@dangerous")
    scenario = ycsbpy.Scenario("rights")

    @scenario.before_run
    async def bits(db):
        return await db.command("BITCOUNT", table)

    @scenario.operation
    async def list_keys(db, draw, bits):
        await db.command("KEYS", bits)

    [error] = run(server, scenario, **{"redis.username": table, "redis.password": "secret"}).errors
    assert (error.outcome, error.error) == ("FAILED", "noperm")
    server.cli("acl", "deluser", table)


def test_commands_run_through_twemproxy(table):
    with Twemproxy() as proxy:
        assert answer_of(proxy, lambda db: db.command([("SET", table, 1), ("GET", table)])) == [b"OK", b"1"]
        assert failure_of(proxy, lambda db: db.command("INCRBY", table, "many"))[0] == "failed"


SHOP = """
import ycsbpy

shop = ycsbpy.Scenario("NAME", recordcount=40, tables=["NAME[a]*", "ycsbpy.table"])

@shop.load
async def stock(db, draw):
    await db.command("SET", f"NAME[a]*{draw.number}", 1)

@shop.operation
async def look(db, draw):
    assert await db.command("GET", "NAME[a]*0")

@shop.check
async def restock(db):
    await db.command("SET", "NAME[a]*0", 2)
"""


@on_both
def test_only_the_prefixes_of_a_load_are_dropped(server, table, tmp_path):
    def command(*words):
        return answer_of(server, lambda db: db.command(*words))

    (tmp_path / "shop.py").write_text(SHOP.replace("NAME", table))
    shop, others = f"-P {tmp_path / 'shop.py'}", f"{table}a-of-others"
    command([("SET", others, 1), ("SET", f"{table}[a]*old", 1)])
    for refused in ("load", "load -p dropdata=true", "drop --yes --all-keys"):
        assert f"has not created the prefix {table}[a]*" in said(server, f"{refused} {shop}", 2)
    command("DEL", f"{table}[a]*old")
    said(server, f"load {shop} --threads 4")
    assert "an earlier load has filled" in said(server, f"load {shop}", 2)
    said(server, f"run {shop}", operationcount=5)
    assert "a check cannot write" in said(server, f"verify data {shop}", 1)
    assert f"dropped the prefix {table}[a]*" in said(server, f"drop --yes {shop}")
    assert command("KEYS", f"*{table}*") == [others.encode()]


@on_one
def test_a_dry_run_refuses_what_a_run_would(server, table, tmp_path):
    shop = tmp_path / "shop.py"
    shop.write_text(SHOP.replace("NAME", table).replace('"GET"', '"BLPOP"'))
    assert "shop.py:12: BLPOP would block" in said(server, f"run -P {shop} --dry-run", 1)
    shop.write_text(SHOP.replace("NAME", table).replace("@shop.operation", "@shop.operation(transaction=True)"))
    assert "leave out transaction=" in said(server, f"load -P {shop} --dry-run", 2)


@on_both
def test_the_model_leaderboard_holds_until_a_ranking_is_changed(server):
    model = "-P leaderboard -p recordcount=1100 --threads 8"
    assert "ZADD" in said(server, f"load {model} --dry-run")
    said(server, f"load {model}")
    assert "over the limit" in said(server, f"run {model}", operationcount=200, games=1, skew=2)
    assert "1,100 players have the points" in said(server, "verify data -P leaderboard")
    answer_of(server, lambda db: db.command("ZINCRBY", "leaderboard:{1}:ranking", 1, 1050))
    assert "player 1050 has other points" in said(server, "verify data -P leaderboard", 3)
    said(server, "drop --yes -P leaderboard")


@on_one
def test_the_example_of_the_manual(server, tmp_path):
    manual = (Path(__file__).parents[4] / "docs/databases/redis.md").read_text()
    (tmp_path / "blog.py").write_text(re.search(r"## Custom commands\n.*?```python\n(.*?)```", manual, re.DOTALL)[1])
    for command in ("load", "run", "drop --yes"):
        said(server, f"{command} -P {tmp_path / 'blog.py'}", recordcount=20, operationcount=20)
    assert server.cli("keys", "post:*") == ""


@on_one
def test_the_scenario_of_the_manual_does_the_work_of_memtier_benchmark(server, tmp_path):
    manual = (Path(__file__).parents[4] / "docs/coming-from/memtier.md").read_text()
    (tmp_path / "memtier.py").write_text(re.search(r"```python\n(.*?)```", manual, re.DOTALL)[1])
    summary = run(server, tmp_path / "memtier.py", pipeline=11, operationcount=200, seed=1)
    counts = {name: statement.count for name, statement in summary.calls["request"].statements.items()}
    assert counts == pytest.approx({"SET": 200, "GET": 2000}, abs=50)
    keys = server.cli("keys", "memtier-*").split()
    assert (len(keys), server.cli("strlen", keys[0])) == (counts["SET"], "32")
    said(server, f"drop --yes -P {tmp_path / 'memtier.py'}")
