"""A small client for PD's HTTP interface: its health, the stores and the Regions without a leader.

It uses only the standard library. Requests are few, and the process that supervises a local cluster should stay small.
Paths and JSON are those of PD's ``/pd/api/v1``. Proxies set in the environment are ignored.
"""

from __future__ import annotations

import json
import ssl
from base64 import b64decode, b64encode
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError
from ycsbpy.webclient import http_request

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import datetime

    from ycsbpy.config.tls import TlsFiles

TIMEOUT_S = 5.0
MIN_SERVER_ERROR_STATUS = 500
"""The lowest HTTP status that means a server error. After such an error, a GET is retried on another PD member, because
the failing member may be cut off from PD's leader."""


@dataclass(frozen=True, slots=True)
class StoreView:
    """The status of a TiKV store, as PD reports it.

    - ``address``, ``status_address``: the store's gRPC address, and its HTTP address for metrics.
    - ``state``: Up, Offline, Tombstone, Disconnected or Down.
    - ``regions``, ``leaders``: how many Region replicas and leaders the store holds.
    - ``started_at``: when the store's process last started, in whole Unix seconds.
    - ``heartbeat``: the time of its last heartbeat, in PD's format.
    - ``node_state``: PD's number for the stage of its life; ``None`` while it is Preparing, or if PD is too old.
    """

    id: int
    address: str
    status_address: str
    state: str
    regions: int
    leaders: int
    started_at: int = 0
    version: str = ""
    git_hash: str = ""
    labels: Mapping[str, str] = field(default_factory=dict, hash=False)
    size_mib: int = 0
    score: float = 0.0
    weight: float = 1.0
    pending_replicas: int = 0
    heartbeat: str = ""
    node_state: int | None = None

    @property
    def is_tiflash(self) -> bool:
        return any(key.lower() == "engine" and value.startswith("tiflash") for key, value in self.labels.items())


def answer_or[T, FallbackT](ask: Callable[[], T], otherwise: FallbackT) -> T | FallbackT:
    """Return the result of the PD request ``ask()``, or the default ``otherwise`` if it raises ``ClusterError``.

    Use this where failures are expected. For example, PD rejects requests until the first store has joined.
    """
    try:
        return ask()
    except ClusterError:
        return otherwise


class PdHttp:
    """An HTTP client for the PD members at the given addresses (host:port).

    Once a member has responded, later requests try that member first. Every failure raises ``ClusterError``, even an
    invalid certificate.

    The attribute ``date`` holds the time on PD's clock at its latest response.
    """

    def __init__(self, endpoints: Sequence[str], timeout_s: float = TIMEOUT_S, tls: TlsFiles | None = None) -> None:
        self._endpoints = list(endpoints)
        self._timeout_s = timeout_s
        self.tls = tls
        self.date: datetime | None = None
        self._context = None if tls is None else ssl_context(tls)

    @property
    def address(self) -> str:
        """The address of the preferred PD member."""
        return self._endpoints[0]

    def stored(self, prefix: str) -> dict[str, str]:
        """Read the keys and values with this prefix from PD's etcd, where other cluster components register."""
        bounds = {"key": prefix, "range_end": prefix[:-1] + chr(ord(prefix[-1]) + 1)}
        body = {name: b64encode(key.encode()).decode() for name, key in bounds.items()}
        response = self._request("POST", "/kv/range", body, root="/v3")
        try:
            pairs = [(each["key"], each.get("value", "")) for each in response.get("kvs", ())]
            return {b64decode(key).decode(): b64decode(value).decode() for key, value in pairs}
        except AttributeError, KeyError, TypeError, ValueError:
            raise ClusterError("PD sent an unexpected response: /v3/kv/range") from None

    def healthy(self) -> bool:
        """Return whether PD responds and has a leader."""
        try:
            return bool((self._request("GET", "/members") or {}).get("leader"))
        except ClusterError:
            return False

    def stores(self) -> list[StoreView]:
        """Fetch all stores except Tombstone ones."""
        return parse_stores(self.get("/stores"))

    def store(self, store_id: int) -> StoreView:
        """Fetch a store in any state, including Tombstone. Raises ``ClusterError`` for an unknown store."""
        return parse_stores({"stores": [self._request("GET", f"/store/{store_id}")]})[0]

    def delete_store(self, store_id: int) -> None:
        """Start to remove a store. Raises ``ClusterError`` with PD's reason if it refuses."""
        self._request("DELETE", f"/store/{store_id}")

    def leaderless(self) -> int:
        """Count the Regions without a leader. A cluster that has no Region yet counts as 1, so that it does not appear
        ready."""
        response = self._request("GET", "/regions")
        regions = response.get("regions") or []
        return sum(not (region.get("leader") or {}).get("store_id") for region in regions) if regions else 1

    def get(self, path: str) -> Any:
        """GET a path below ``/pd/api/v1``."""
        return self._request("GET", path)

    def start_operator(self, name: str, region: int, **arguments: object) -> None:
        """Make PD start a scheduling action (an "operator") on a Region, such as ``transfer-leader``. Raises
        ``ClusterError`` if PD rejects it."""
        self._request("POST", "/operators", {"name": name, "region_id": region, **arguments})

    def _request(
        self, method: str, path: str, body: Mapping[str, object] | None = None, root: str = "/pd/api/v1"
    ) -> Any:
        problem, server_error = "no address is given", None
        for endpoint in self._endpoints:
            try:
                with http_request(
                    endpoint, root + path, self._timeout_s, self._context, method=method, body=body
                ) as response:
                    value = _parse_body(response.read())
            except (OSError, ValueError) as error:
                problem = f"{endpoint}: {getattr(error, 'strerror', None) or error}"
                continue
            if response.status < HTTPStatus.MULTIPLE_CHOICES:
                self.date = _parse_date(response.headers["Date"])
                self._endpoints = [endpoint, *(other for other in self._endpoints if other != endpoint)]
                return value
            refusal = ClusterError(f"PD at {endpoint}: {_collapse_to_one_line(value) or f'status {response.status}'}")
            if method != "GET" or response.status < MIN_SERVER_ERROR_STATUS:
                raise refusal
            server_error = server_error or refusal
        raise server_error or ClusterError(f"PD does not respond ({problem})")


def ssl_context(tls: TlsFiles) -> ssl.SSLContext:
    """Create the SSL context for HTTPS to the cluster. Raises ``ClusterError`` if the TLS files are unusable."""
    try:
        context = ssl.create_default_context(cafile=tls.ca)
        # Accept the same certificates as gRPC and the native engine. Python's strict mode, the default since 3.13,
        # refuses certificates of private authorities that lack an extension.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if tls.cert is not None:
            context.load_cert_chain(tls.cert, tls.key)
    except OSError as error:  # includes ssl.SSLError
        raise ClusterError(f"cannot use the certificates for PD: {error.strerror or error}") from None
    return context


def _parse_date(header: str | None) -> datetime | None:
    try:
        return parsedate_to_datetime(header) if header else None
    except ValueError:
        return None


def _parse_body(data: bytes) -> Any:
    text = data.decode(errors="replace")
    try:
        return json.loads(text)
    except ValueError:
        return text


def _collapse_to_one_line(text: Any) -> str:
    return " ".join(str(text).split())[:300]


def parse_stores(response: Any) -> list[StoreView]:
    """Parse PD's ``/stores`` response, for all code that reads it. Raises ``ClusterError`` if it is malformed."""
    try:
        return [_parse_store(item) for item in response.get("stores") or []]
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise ClusterError(f"PD sent an unexpected response: {type(error).__name__} {error}") from None


def _parse_store(item: Any) -> StoreView:
    store, status = item["store"], item.get("status") or {}
    return StoreView(
        id=int(store["id"]),
        address=str(store.get("address", "")),
        status_address=str(store.get("status_address", "")),
        state=str(store.get("state_name", "")),
        regions=int(status.get("region_count", 0)),
        leaders=int(status.get("leader_count", 0)),
        started_at=int(store.get("start_timestamp", 0)),
        version=str(store.get("version") or ""),
        git_hash=str(store.get("git_hash", "")),
        labels={str(label["key"]): str(label.get("value", "")) for label in store.get("labels") or ()},
        size_mib=int(status.get("region_size", 0)),
        score=float(status.get("region_score", 0)),
        weight=float(status.get("region_weight", 1)),
        pending_replicas=int(status.get("pending_peer_count", 0)),
        heartbeat=str(status.get("last_heartbeat_ts") or ""),
        node_state=store.get("node_state"),
    )
