"""PD's HTTP API: the handler of all requests, and the routes that do not need a bootstrapped cluster.

Responses have PD's format: Region sizes in MiB, store sizes as strings such as ``97.59GiB``, keys in upper-case
hexadecimal, and zero fields omitted where PD omits them. Until the cluster is bootstrapped, other requests fail with
status 500 and PD's error message.
"""

import re
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.pd import httpjson
from ycsbpy.minicluster.pd.configuration import ConfigurationError
from ycsbpy.minicluster.pd.httpkit import Json, RequestError, json_response
from ycsbpy.minicluster.pd.httpoperators import operator_routes
from ycsbpy.minicluster.pd.httpregions import region_routes
from ycsbpy.minicluster.pd.httpschedule import schedule_routes
from ycsbpy.minicluster.pd.httpstores import store_routes
from ycsbpy.minicluster.pd.metrics import exposition
from ycsbpy.minicluster.pd.state import PdError
from ycsbpy.webserver import Handler, Request, Response, Route, make_router

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.components import Pd

BASE = "/pd/api/v1"
NOT_BOOTSTRAPPED = "[PD:cluster:ErrNotBootstrapped]TiKV cluster not bootstrapped, please start TiKV first"


def handler(pd: Pd) -> Handler:
    """The handler of all requests to a PD."""
    # In the paths of routes, {name} stands for one part.
    routes = [(method, re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+)", path), answer) for method, path, answer in _routes(pd)]
    choose = make_router(routes, "404 page not found\n", "")

    async def converted(request: Request) -> Response:
        try:
            answer = choose(request)
            return answer if isinstance(answer, Response) else await answer
        except ConfigurationError as error:
            return json_response(str(error), status=400)
        except RequestError as error:
            return json_response(str(error), status=error.status)
        except PdError as error:
            return json_response(str(error), status=500)

    return converted


def _routes(pd: Pd) -> list[Route]:
    version = {"version": pd.member.binary_version, "build_time": "", "hash": "", "branch": ""}
    routes: list[Route] = [
        ("GET", "/members", lambda _: json_response(_members(pd))),
        ("GET", "/leader", lambda _: json_response(httpjson.member(pd.member))),
        ("GET", "/health", lambda _: json_response(_health(pd))),
        ("GET", "/ping", lambda _: Response("")),
        ("GET", "/version", lambda _: json_response(version)),
        ("GET", "/status", lambda _: json_response(_status(pd))),
        ("GET", "/cluster", lambda _: json_response(_cluster(pd))),
        ("GET", "/cluster/status", lambda _: json_response(_cluster_status(pd))),
    ]
    for group in (store_routes, region_routes, operator_routes, schedule_routes):
        routes += [(method, path, _needs_cluster(pd, answer)) for method, path, answer in group(pd)]
    return [
        *((method, BASE + path, answer) for method, path, answer in routes),
        ("GET", "/pd/api/v2/ready", lambda _: Response("", status=200 if _ready(pd) else 503)),
        ("GET", "/metrics", lambda _: Response(*exposition(pd))),
    ]


def _needs_cluster(pd: Pd, answer: Handler) -> Handler:
    return lambda request: answer(request) if pd.state.bootstrapped else json_response(NOT_BOOTSTRAPPED, status=500)


def _members(pd: Pd) -> Json:
    member = httpjson.member(pd.member)
    header = {"cluster_id": pd.state.cluster_id}
    return {"header": header, "members": [member], "leader": member, "etcd_leader": member}


def _health(pd: Pd) -> Json:
    member = pd.member
    urls = list(member.client_urls)
    return [{"name": member.name, "member_id": member.member_id, "client_urls": urls, "health": True}]


def _ready(pd: Pd) -> bool:
    return not pd.state.bootstrapped or pd.coordinator.ready()


def _status(pd: Pd) -> Json:
    return {
        "build_ts": "None",
        "version": pd.member.binary_version,
        "git_hash": pd.member.git_hash,
        "start_timestamp": pd.state.started_wall_ns // NS_PER_SECOND,
        "kernel_type": "Classic",
    }


def _cluster(pd: Pd) -> Json:
    return {"id": pd.state.cluster_id, "max_peer_count": pd.state.max_replicas} if pd.state.bootstrapped else None


def _cluster_status(pd: Pd) -> Json:
    at_ns = pd.state.bootstrapped_wall_ns
    return {
        "raft_bootstrap_time": "0001-01-01T00:00:00Z" if at_ns is None else httpjson.timestamp(at_ns),
        "is_initialized": at_ns is not None,
        "replication_status": "",
    }
