"""The HTTP servers: routes, limits, clients that do not speak HTTP, and the end while a connection is open."""

from __future__ import annotations

import asyncio
import logging

import pytest

from ycsbpy.webserver import MAX_BODY_BYTES, Request, Response, listen, make_router, serve_http


def shown(request: Request) -> Response:
    return Response(f"{request.query.get('q')} {len(request.body)}")


def broken(_request: Request) -> Response:
    raise ValueError


HANDLER = make_router([("GET HEAD", "/shown", shown), ("POST", "/shown", shown), ("GET", "/broken/.*", broken)])


def answered(sent: bytes) -> tuple[str, str]:
    """The headers and the body of the answer, after which the server closes the connection."""

    async def ask() -> bytes:
        listener = listen("127.0.0.1", 0)
        async with serve_http(listener, HANDLER, "127.0.0.1"):
            reader, writer = await asyncio.open_connection(*listener.getsockname())
            writer.write(sent)
            answer = await reader.read()
            writer.close()
            return answer

    head, _, body = asyncio.run(ask()).decode().partition("\r\n\r\n")
    return head, body


@pytest.mark.parametrize(
    ("line", "status", "body"),
    [
        ("GET /shown?q=a%20b&r", "200 OK", "a b 0"),
        ("HEAD /shown", "200 OK", ""),
        ("GET /shown/", "404 Not Found", "404: Not Found"),
        ("PUT /shown", "405 Method Not Allowed", "405: Method Not Allowed"),
        ("GET /broken/x", "500 Internal Server Error", "500: Internal Server Error"),
    ],
)
def test_answers(line: str, status: str, body: str) -> None:
    head, found = answered(f"{line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
    assert head.startswith(f"HTTP/1.1 {status}\r\n")
    assert found == body
    assert ("Allow: GET,HEAD,POST" in head) == line.startswith("PUT")
    assert ("Content-Length: 6" in head) == line.startswith("HEAD")


@pytest.mark.parametrize(("size", "status"), [(MAX_BODY_BYTES, 200), (MAX_BODY_BYTES + 1, 413)])
def test_large_bodies(size: int, status: int) -> None:
    head, _ = answered(
        b"POST /shown HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % size + bytes(size)
    )
    assert head.startswith(f"HTTP/1.1 {status} ")


@pytest.mark.parametrize("sent", [b"\x16\x03\x01\x02\x00", b"GET / HTTP/1.1\r\nConnection: close\r\n\r\n"])
def test_invalid_requests_are_refused_at_once(caplog: pytest.LogCaptureFixture, sent: bytes) -> None:
    with caplog.at_level(logging.WARNING):
        assert answered(sent)[0].startswith("HTTP/1.1 400 Bad Request")
    assert caplog.records == []


def test_the_end_closes_open_connections() -> None:
    async def look() -> None:
        listener = listen("127.0.0.1", 0)
        async with serve_http(listener, HANDLER, "127.0.0.1"):
            reader, writer = await asyncio.open_connection(*listener.getsockname())
            writer.write(b"GET /shown HTTP/1.1\r\nHost: x\r\n\r\nGET /sh")
            assert (await reader.readuntil(b"None 0")).startswith(b"HTTP/1.1 200 OK")
        assert await reader.read() == b""
        writer.close()

    asyncio.run(look())
