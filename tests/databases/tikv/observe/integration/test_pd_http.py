"""Questions to a PD with several members, of which some are not able to answer."""

from __future__ import annotations

import contextlib
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import TYPE_CHECKING

import pytest

from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterator


@contextlib.contextmanager
def member(status: int, answer: bytes, *, missing: int = 0) -> Iterator[tuple[str, list[str]]]:
    """A member of PD that gives the same answer to all requests, without its last ``missing`` bytes: its address, and
    the requests."""
    requests: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requests.append(f"{self.command} {self.path}")
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer) + missing))
            self.end_headers()
            self.wfile.write(answer)

        def do_POST(self) -> None:
            self.do_GET()

        def log_message(self, *_: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
            thread.join()


def test_the_member_that_answers_is_asked_first_from_then_on() -> None:
    with member(503, b"no leader") as (cut_off, asked), member(200, b"[1]") as (healthy, _):
        pd = PdHttp([cut_off, healthy])
        assert [pd.get("/operators"), pd.get("/operators")] == [[1], [1]]
        assert len(asked) == 1


def test_what_pd_said_is_told_if_no_member_answers() -> None:
    with member(500, b'"not bootstrapped"') as (address, _), pytest.raises(ClusterError) as caught:
        PdHttp([address, "127.0.0.1:1"]).get("/regions")
    assert str(caught.value) == f"PD at {address}: not bootstrapped"


def test_an_answer_that_breaks_off() -> None:
    for status in (200, 500):
        with member(status, b"[1]", missing=1) as (address, _), pytest.raises(ClusterError, match=address):
            PdHttp([address]).get("/regions")


def test_an_answer_that_another_member_would_not_change_is_final() -> None:
    with member(404, b"no such page") as (first, _), member(500, b"no") as (second, asked):
        with pytest.raises(ClusterError, match="no such page"):
            PdHttp([first, second]).get("/nothing")
        with pytest.raises(ClusterError, match="no"):  # it may have had an effect, so it is not repeated
            PdHttp([second, first]).start_operator("split-region", 2)
        assert len(asked) == 1
