"""A URL with one host of a replica set: Java's driver stays on that host, whereas PyMongo looks for the primary."""

import pytest
from click.testing import CliRunner
from mongodb_clusters import Member
from processes import until
from slow_proxy import Proxy

from ycsbpy.cli.app import app

pytestmark = pytest.mark.long


def invoke(program, command, member, code=0, options=""):
    line = f"{command} mongodb -P workloadc -p recordcount=5 -p mongodb.url=mongodb://{member.address}/ycsb{options}"
    result = CliRunner().invoke(app, line, prog_name=program, catch_exceptions=False)
    assert result.exit_code == code, result.output
    return result.stderr


def test_the_link_reads_from_the_secondary_that_it_is_given():
    with Member() as primary, Member() as secondary:
        hosts = [{"_id": 0, "host": primary.address}, {"_id": 1, "host": secondary.address, "priority": 0, "votes": 0}]
        primary.command("replSetInitiate", {"_id": "set", "members": hosts})
        assert until(lambda: primary.command("hello")["isWritablePrimary"] and secondary.command("hello")["secondary"])
        invoke("ycsb", "load", primary, options="?w=2")

        def queries():
            return secondary.command("serverStatus")["opcounters"]["query"]

        for program, engine in (("ycsb", "native"), ("ycsb", "python"), ("ycsbpy", "auto")):
            before = queries()
            invoke(program, f"run -p engine={engine}", secondary)
            assert (queries() - before >= 1000) == (program == "ycsb")
        assert "replicaSet" in invoke("ycsb", "load", secondary, 2)


def test_a_forwarded_port_works_through_the_link_and_otherwise_gets_a_hint():
    with Member() as member:
        with Proxy(member.port, own_port=member.reserve_port()) as inside:  # the address that only the set can reach
            member.command(
                "replSetInitiate", {"_id": "set", "members": [{"_id": 0, "host": f"127.0.0.1:{inside.port}"}]}
            )
            assert until(lambda: member.command("hello")["isWritablePrimary"])
        invoke("ycsb", "load", member)
        assert "directConnection=true" in invoke("ycsbpy", "run", member, 4, "?serverSelectionTimeoutMS=3000")
        invoke("ycsbpy", "run", member, options="?directConnection=true")
