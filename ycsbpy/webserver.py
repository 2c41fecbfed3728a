"""A small HTTP server that runs on the current event loop and rejects cross-site requests.

A handler is a plain or async function that takes a ``Request`` and returns a ``Response``. ``page_router`` and
``make_router`` choose among several handlers by the request's path.

Any web page can make the user's browser send requests to 127.0.0.1. Two headers reveal such a request:

- ``Origin`` names the foreign site in an ordinary cross-site request.
- ``Host`` names the foreign site if its domain was pointed at 127.0.0.1 (DNS rebinding).

Curl, Prometheus, Grafana and ``pd-ctl`` pass both checks, because they send no ``Origin`` and use an IP address or a
local host name.
"""

import asyncio
import ipaddress
import json
import logging
import re
import socket
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from email.utils import formatdate
from http import HTTPStatus
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qsl, unquote, urlsplit

from tornado import httputil
from tornado.httpserver import HTTPServer
from tornado.iostream import IOStream
from tornado.netutil import add_accept_handler

if TYPE_CHECKING:
    from collections.abc import Collection

log = logging.getLogger(__name__)

MAX_BODY_BYTES = 8 << 20

_LOCAL_DOMAIN_SUFFIXES = (".localhost", ".internal")
"""Domain suffixes that are trusted in an HTTP ``Host`` header, because no attacker can register such a domain."""


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request. ``path`` is still percent-encoded."""

    method: str
    path: str
    query: Mapping[str, str]
    headers: Mapping[str, str]
    body: bytes
    query_pairs: tuple[tuple[str, str], ...] = ()
    path_parameters: Mapping[str, str] = field(default_factory=dict)
    """The path parameters, from the named groups of the route's regular expression."""

    def query_values(self, name: str) -> list[str]:
        """Return all values of a repeated query parameter."""
        return [value for key, value in self.query_pairs if key == name]


@dataclass(frozen=True, slots=True)
class Response:
    body: str | bytes
    content_type: str = "text/plain; charset=utf-8"
    status: int = 200
    headers: Mapping[str, str] = field(default_factory=dict)


type Handler = Callable[[Request], Response | Awaitable[Response]]
type Route = tuple[str, str, Handler]
"""An HTTP route: space-separated methods, a regular expression for the whole path, and the handler."""


def json_response(value: Any) -> Response:
    """Return a response with ``value`` as its JSON body."""
    return Response(json.dumps(value), "application/json; charset=utf-8")


def page_router(handlers: Mapping[str, Handler]) -> Handler:
    """Return a handler that dispatches GET and HEAD requests by exact path."""
    return make_router([("GET HEAD", re.escape(path), handler) for path, handler in handlers.items()])


def make_router(
    routes: Iterable[Route], not_found: str = "404: Not Found", not_allowed: str = "405: Method Not Allowed"
) -> Handler:
    """Return a handler that dispatches to the first matching route. ``not_found`` and ``not_allowed`` are the bodies of
    its 404 and 405 responses."""
    known = [(methods.split(), re.compile(path), handler) for methods, path, handler in routes]

    def choose(request: Request) -> Response | Awaitable[Response]:
        allowed: set[str] = set()
        for methods, path, handler in known:
            if match := path.fullmatch(request.path):
                if request.method in methods:
                    return handler(
                        replace(
                            request, path_parameters={name: unquote(text) for name, text in match.groupdict().items()}
                        )
                    )
                allowed.update(methods)
        if allowed:
            return Response(not_allowed, status=405, headers={"Allow": ",".join(sorted(allowed))})
        return Response(not_found, status=404)

    return choose


def listen(host: str, port: int) -> socket.socket:
    """Open a listening socket, preferring IPv4. Raises ``OSError`` with a short reason."""
    try:
        families = {found[0] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)}
        family = socket.AF_INET if socket.AF_INET in families else socket.AF_INET6
        return socket.create_server((host, port), family=family)
    except OSError as error:
        raise OSError(error.errno, str(error.strerror).partition(" (while")[0].lower()) from None


@asynccontextmanager
async def serve_http(listener: socket.socket, handler: Handler, host: str) -> AsyncIterator[None]:
    """Serve HTTP on a listening socket, and close it and all connections on exit. ``host`` is the server's name."""
    names = {host, socket.gethostname()}

    def guarded(request: Request) -> Response | Awaitable[Response]:
        problem = rejection_reason(request.headers.get("Host", ""), request.headers.get("Origin", ""), names)
        return Response(f"{problem}\n", status=403) if problem else handler(request)

    listener.setblocking(False)
    server = HTTPServer(_ConnectionDelegate(guarded), max_body_size=sys.maxsize)
    stop = add_accept_handler(
        listener, lambda accepted, address: server.handle_stream(_StreamThatRejectsNonHttp(accepted), address)
    )
    try:
        yield
    finally:
        stop()
        listener.close()
        await server.close_all_connections()


class _StreamThatRejectsNonHttp(IOStream):
    """A connection that rejects non-HTTP data, such as a TLS handshake, at once. Tornado's own stream would keep
    waiting for the end of the HTTP headers."""

    _has_received_data = False

    def read_from_fd(self, buf: bytearray | memoryview) -> int | None:
        count = super().read_from_fd(buf)
        if count and not self._has_received_data:
            self._has_received_data = True
            if not bytes(buf[:1]).isupper():
                self.write_to_fd(memoryview(b"HTTP/1.1 400 Bad Request\r\n\r\n"))
                return 0  # as if the client had closed the connection
        return count


class _ConnectionDelegate(httputil.HTTPServerConnectionDelegate):
    def __init__(self, handler: Handler) -> None:
        self._handler = handler

    def start_request(self, server_conn: object, request_conn: httputil.HTTPConnection) -> _RequestDelegate:
        return _RequestDelegate(self._handler, request_conn)


class _RequestDelegate(httputil.HTTPMessageDelegate):
    """Receives one HTTP request and sends the response."""

    def __init__(self, handler: Handler, connection: httputil.HTTPConnection) -> None:
        self._handler = handler
        self._connection = connection
        self._body = bytearray()

    def headers_received(self, start_line: Any, headers: httputil.HTTPHeaders) -> None:
        self._method, target, self._version = start_line
        self._path, _, self._query = target.partition("?")
        self._headers = headers

    def data_received(self, chunk: bytes) -> None:
        if len(self._body) <= MAX_BODY_BYTES:  # drain the rest: clients send everything before they read the response
            self._body += chunk

    def finish(self) -> None:
        self._responding = asyncio.ensure_future(self._respond())

    async def _respond(self) -> None:
        response = await self._build_response()
        body = response.body.encode() if isinstance(response.body, str) else response.body
        headers = httputil.HTTPHeaders({"Content-Type": response.content_type, "Date": formatdate(usegmt=True)})
        headers.update({"Content-Length": str(len(body)), **response.headers})
        start_line = httputil.ResponseStartLine("HTTP/1.1", response.status, HTTPStatus(response.status).phrase)
        self._connection.write_headers(start_line, headers, b"" if self._method == "HEAD" else body)
        self._connection.finish()

    async def _build_response(self) -> Response:
        if self._version == "HTTP/1.1" and "Host" not in self._headers:
            return Response("the request has no Host header\n", status=400)
        if len(self._body) > MAX_BODY_BYTES:
            return Response(f"the body has more than {MAX_BODY_BYTES} bytes\n", status=413)
        query = tuple(parse_qsl(self._query, keep_blank_values=True, errors="surrogateescape"))
        try:
            response = self._handler(
                Request(self._method, self._path, dict(query), self._headers, bytes(self._body), query)
            )
            return response if isinstance(response, Response) else await response
        except Exception:
            log.exception("%s %s failed", self._method, self._path)
            return Response("500: Internal Server Error", status=500)


def rejection_reason(host: str, origin: str, server_names: Collection[str] = ()) -> str:
    """Return why a request with these ``Host`` and ``Origin`` headers must be rejected, or an empty string."""
    if host and not _is_local_host(host, server_names):
        return f"Host {host[:80]} is refused: use this machine's IP address or localhost"
    if origin and (not host or origin.partition("://")[2].lower() != host.lower()):
        return f"Origin {origin[:80]} is refused: pages of other sites cannot use this server"
    return ""


def _is_local_host(host: str, server_names: Collection[str]) -> bool:
    """Return whether a ``Host`` header is an IP address, or a name that no public web site can have."""
    try:
        name = urlsplit(f"//{host}").hostname or ""
    except ValueError:
        return False
    if (
        name in {own_name.lower() for own_name in server_names}
        or "." not in name.rstrip(".")
        or name.endswith(_LOCAL_DOMAIN_SUFFIXES)
    ):
        return bool(name)
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True
