"""Requests from web pages of other sites are refused. Requests from tools and from the server's own pages are
accepted."""

from __future__ import annotations

import pytest

from ycsbpy.webserver import rejection_reason


@pytest.mark.parametrize(
    "host",
    [
        "127.0.0.1:2379", "localhost:2379", "LOCALHOST", "[::1]:2379", "10.0.1.5", "pd0:2379", "host.docker.internal:1",
        "box.corp.example:2379", "",
    ],
)  # fmt: skip
def test_hosts_of_tools(host: str) -> None:
    assert rejection_reason(host, "", ["Box.corp.example"]) == ""


@pytest.mark.parametrize("host", ["evil.example", "evil.example:2379", "127.0.0.1.evil.example", "[x", "a@b.example"])
def test_names_that_a_web_site_can_have(host: str) -> None:
    assert rejection_reason(host, "").startswith(f"Host {host} is refused")


@pytest.mark.parametrize(
    ("origin", "refused"),
    [
        ("http://127.0.0.1:2379", False),
        ("http://127.0.0.1:8888", True),
        ("http://localhost:2379", True),
        ("https://evil.example", True),
        ("null", True),
        ("http://[x", True),
    ],
)
def test_only_own_pages_have_a_say(origin: str, *, refused: bool) -> None:
    assert bool(rejection_reason("127.0.0.1:2379", origin)) == refused
