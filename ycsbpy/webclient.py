"""Sends HTTP requests to the servers of a cluster. It uses no proxy and follows no redirect."""

import json
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from http.client import HTTPResponse
    from ssl import SSLContext


@contextmanager
def http_request(
    address: str,
    path: str,
    timeout_s: float,
    tls: SSLContext | None = None,
    *,
    method: str = "GET",
    body: Mapping[str, object] | None = None,
) -> Iterator[HTTPResponse]:
    """Send a request to ``host:port``, with ``body`` as JSON, and yield the response, whatever its status.

    Raises ``OSError`` if the request fails, or reading the response does.
    """
    data, headers = (None, {}) if body is None else (json.dumps(body), {"Content-Type": "application/json"})
    try:
        if tls is None:
            connection = HTTPConnection(address, timeout=timeout_s)
        else:
            connection = HTTPSConnection(address, timeout=timeout_s, context=tls)
        with closing(connection):
            connection.request(method, path, data, {**headers, "Connection": "close"})
            with connection.getresponse() as response:
                yield response
    except HTTPException as error:
        raise OSError("no valid HTTP") from error
