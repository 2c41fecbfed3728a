"""The choice of the cluster, and the messages if no PD answers."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from typing import TYPE_CHECKING, Any

import grpc
import pytest

from ycsbpy.config.tls import TlsFiles
from ycsbpy.databases.tikv.playground.locate import ClusterSource, LocatedCluster, PdInfo, find_tikv_cluster, probe_pd
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ycsbpy.minicluster import MiniCluster


CLOSED = "127.0.0.1:1"
"""An address at which nothing listens."""


@contextlib.contextmanager
def listener(serve: Callable[[socket.socket], None] | None = None) -> Iterator[str]:
    """A server that runs ``serve`` for each connection."""
    with socket.create_server(("127.0.0.1", 0)) as server:

        def work() -> None:
            with contextlib.suppress(OSError):
                while True:
                    connection, _ = server.accept()
                    with connection:
                        if serve is not None:
                            serve(connection)

        if serve is not None:
            threading.Thread(target=work, daemon=True).start()
        yield f"127.0.0.1:{server.getsockname()[1]}"


@contextlib.contextmanager
def grpc_server(answer: pdpb.GetMembersResponse | str | None) -> Iterator[str]:
    """A gRPC server that answers like PD, or with an error (a string); without an answer it has no methods."""
    from concurrent.futures import ThreadPoolExecutor

    def get_members(_request: bytes, context: grpc.ServicerContext) -> bytes:
        assert answer is not None
        if isinstance(answer, str):
            context.abort(grpc.StatusCode.UNAVAILABLE, answer)
        return answer.SerializeToString()

    server = grpc.server(ThreadPoolExecutor(1))
    if answer is not None:
        handler: Any = grpc.unary_unary_rpc_method_handler(get_members)
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("pdpb.PD", {"GetMembers": handler}),))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        server.stop(None).wait()


def test_what_the_user_says_wins(cluster: MiniCluster) -> None:
    never = LocatedCluster(ClusterSource.PLAYGROUND, ("x:1",), "not asked")
    found = asyncio.run(find_tikv_cluster([cluster.pd_address], playground=lambda: never))
    assert (found.kind, found.endpoints) == (ClusterSource.USER_SPECIFIED, (cluster.pd_address,))
    assert found.details_for_report["cluster_id"] == cluster.cluster_id
    assert found.details_for_report["version"].startswith("v8.5.0")


def test_then_a_playground() -> None:
    playground = LocatedCluster(ClusterSource.PLAYGROUND, ("127.0.0.1:1",), "the playground t1")
    assert asyncio.run(find_tikv_cluster([], playground=lambda: playground)) is playground


def test_then_a_pd_where_go_ycsb_would_look(cluster: MiniCluster) -> None:
    found = asyncio.run(find_tikv_cluster([], default=cluster.pd_address))
    assert (found.kind, found.endpoints) == (ClusterSource.FOUND_AT_DEFAULT_ADDRESS, (cluster.pd_address,))
    assert cluster.pd_address in found.selection_reason
    assert found.details_for_report["cluster_id"] == cluster.cluster_id


def test_else_none_is_there() -> None:
    found = asyncio.run(find_tikv_cluster([], default=CLOSED))
    assert found == LocatedCluster(ClusterSource.EMBEDDED, (), f"no --pd given and nothing at {CLOSED}")


def test_a_server_that_is_not_pd_is_not_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.databases.tikv.playground.locate.RESPONSE_TIMEOUT_S", 0.3)
    with listener() as silent, grpc_server(None) as etcd:
        for address in (silent, etcd):
            found = asyncio.run(find_tikv_cluster([], default=address))
            assert found == LocatedCluster(ClusterSource.EMBEDDED, (), f"no --pd given and no PD responds at {address}")


@pytest.mark.parametrize(
    ("answer", "text"),
    [
        (pdpb.GetMembersResponse(header=pdpb.ResponseHeader(cluster_id=1)), "PD has no leader"),
        (pdpb.GetMembersResponse(header=pdpb.ResponseHeader(error=pdpb.Error(message="not now"))), "not now"),
        ("server not started", "server not started"),
    ],
)
def test_a_pd_that_is_not_ready_is_not_replaced_by_an_embedded_cluster(
    answer: pdpb.GetMembersResponse | str, text: str
) -> None:
    """Otherwise a load would write its data to a cluster that is deleted at the end."""
    with grpc_server(answer) as address, pytest.raises(ClusterError, match=text):
        asyncio.run(find_tikv_cluster([], default=address))


def test_a_pd_is_asked_who_it_is(cluster: MiniCluster) -> None:
    info = probe_pd([CLOSED, cluster.pd_address], 5.0)
    assert info == PdInfo(cluster.cluster_id, cluster.pd_address, info.version)


def test_the_version_of_a_real_pd_comes_over_http(monkeypatch: pytest.MonkeyPatch) -> None:
    pages = {"/version": {"version": "v8.5.0", "build_time": "", "hash": "", "branch": ""}}
    answer = pdpb.GetMembersResponse(header={"cluster_id": 1}, leader={"client_urls": [f"http://{CLOSED}"]})
    with grpc_server(answer) as address:
        assert probe_pd([address], 5.0).version == ""  # this server speaks only gRPC
        monkeypatch.setattr("ycsbpy.databases.tikv.observe.pd_http.PdHttp.get", lambda _, path: pages[path])
        assert probe_pd([address], 5.0).version == "v8.5.0"


def test_no_pd_answers() -> None:
    with listener() as silent, listener(lambda connection: connection.sendall(b"SSH-2.0-x\r\n")) as other:
        for endpoints, text in [
            ([CLOSED], "connection refused"),
            ([silent], "no response within 0.3 s"),
            ([CLOSED, silent], "; "),
            (["no.such.host.invalid:2379"], "the host name cannot be resolved"),
            ([other], ""),
        ]:
            with pytest.raises(ClusterError, match="no PD responds: ") as caught:
                probe_pd(endpoints, 20.0 if text.startswith(("connection", "the host")) else 0.3)
            assert text in str(caught.value)
            assert "\n" not in str(caught.value)
            assert caught.value.exit_code == 4


@pytest.mark.parametrize(
    ("answer", "text"),
    [
        (None, "the server at this address is not PD"),
        (pdpb.GetMembersResponse(), "PD has no leader"),
        (pdpb.GetMembersResponse(header=pdpb.ResponseHeader(cluster_id=1)), "PD has no leader"),
        (pdpb.GetMembersResponse(header=pdpb.ResponseHeader(error=pdpb.Error(message="not now"))), "not now"),
    ],
)
def test_a_pd_that_cannot_be_used(answer: pdpb.GetMembersResponse | None, text: str) -> None:
    with grpc_server(answer) as address, pytest.raises(ClusterError, match=text):
        probe_pd([address], 5.0)


def test_tls(tmp_path: Path, cluster: MiniCluster) -> None:
    with pytest.raises(ClusterError, match=r"nothing\.pem: No such file"):
        probe_pd([cluster.pd_address], 1.0, TlsFiles(tmp_path / "nothing.pem"))
    (tmp_path / "ca.pem").write_text("no certificate")
    with pytest.raises(ClusterError, match="no PD responds"):
        probe_pd([cluster.pd_address], 1.0, TlsFiles(tmp_path / "ca.pem"))


def test_tls_without_a_cluster_is_refused(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="TLS needs the address of a cluster"):
        asyncio.run(find_tikv_cluster([], tls=TlsFiles(tmp_path / "ca.pem")))


def test_grpc_does_not_write_to_the_terminal(capfd: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(ClusterError):
        probe_pd([CLOSED], 0.3)
    assert capfd.readouterr() == ("", "")
