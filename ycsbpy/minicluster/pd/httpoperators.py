"""PD's HTTP API: list, create and cancel operators."""

from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.pd.configuration import duration_text
from ycsbpy.minicluster.pd.httpkit import (
    Json,
    RequestError,
    json_body,
    json_response,
    key_of,
    natural,
    naturals,
    number,
    path_number,
    required_number,
)
from ycsbpy.minicluster.pd.httpregions import region_of
from ycsbpy.minicluster.pd.regionjobs import JobError
from ycsbpy.minicluster.peerchange import roles_by_store
from ycsbpy.minicluster.placement.operators import ImpossibleError, Kind, Operator, Status, move, split, transfer_leader
from ycsbpy.wording import format_go_duration

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.minicluster.pd.components import Pd
    from ycsbpy.minicluster.placement.view import RegionInfo
    from ycsbpy.webserver import Request, Response, Route

STATUS_NUMBERS = {Status.RUNNING: 1, Status.SUCCESS: 2, Status.CANCEL: 3, Status.REPLACE: 4, Status.TIMEOUT: 6}
ENDINGS = {Status.SUCCESS: "finished", Status.CANCEL: "canceled", Status.REPLACE: "replaced", Status.TIMEOUT: "timeout"}
KINDS = {"leader": Kind.LEADER, "region": Kind.REGION, "admin": Kind.ADMIN, "replica": Kind.REPLICA}


def operator_routes(pd: Pd) -> list[Route]:
    """The routes, with paths below the base."""
    api = _Operators(pd)
    return [
        ("GET", "/operators", api.all),
        ("POST", "/operators", api.create),
        ("DELETE", "/operators", api.cancel_all),
        ("GET", "/operators/records", api.records),
        ("GET", "/operators/{id}", api.one),
        ("DELETE", "/operators/{id}", api.cancel),
    ]


def _go_time(wall_ns: int) -> str:
    """A time as Go prints it in UTC."""
    seconds, fraction = divmod(wall_ns, NS_PER_SECOND)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S}.{fraction:09d} +0000 UTC"


def _describe(operator: Operator) -> str:
    """An operator as PD writes it."""
    steps = ", ".join(f"{number}:{{{step}}}" for number, step in enumerate(operator.steps))
    text = (
        f"{operator.desc} {{{operator.brief}}} (kind:{operator.kind_text()}, region:{operator.region_id}"
        f"({operator.origin.version}, {operator.origin.conf_ver}), createAt:{_go_time(operator.created_ns)}, "
        f"startAt:{_go_time(operator.created_ns)}, currentStep:{operator.current}, size:{operator.size_mib}, "
        f"steps:[{steps}], timeout:[{duration_text(operator.timeout_s())}])"
    )
    if operator.status is Status.RUNNING:
        return text
    took = format_go_duration(operator.finished_ns - operator.created_ns)
    return f"{text} {ENDINGS[operator.status]} (finishAt:{_go_time(operator.finished_ns)}, duration:{took})"


def _object(operator: Operator) -> Json:
    return {
        "desc": operator.desc,
        "brief": operator.brief,
        "region_id": operator.region_id,
        "region_epoch": {"conf_ver": operator.origin.conf_ver, "version": operator.origin.version},
        "kind": operator.kind.value,
        "timeout": duration_text(operator.timeout_s()),
        "status": STATUS_NUMBERS[operator.status],
    }


class _Operators:
    def __init__(self, pd: Pd) -> None:
        self._pd = pd
        self._running = pd.coordinator.operators

    def all(self, request: Request) -> Response:
        kinds = request.query_values("kind")
        unknown = [kind for kind in kinds if kind not in (*KINDS, "waiting")]
        if unknown:
            raise RequestError(f"unknown operator kind {unknown[0]!r}")
        chosen = [
            operator
            for operator in sorted(self._running.running.values(), key=lambda each: -each.priority)
            if not kinds or any(KINDS[kind] in operator.kind for kind in kinds if kind in KINDS)
        ]
        if "object" in request.query:
            return json_response([_object(operator) for operator in chosen])
        return json_response([_describe(operator) for operator in chosen])

    def one(self, request: Request) -> Response:
        region_id = path_number(request, "id", "region")
        operator = self._pd.jobs.find_operator(region_id)
        if operator is None:
            raise RequestError("operator not found", 404)
        return json_response(f"status: {operator.status.name}, operator: {_describe(operator)}")

    def records(self, request: Request) -> Response:
        text = request.query.get("from", "0")
        since_s = number(text)
        if since_s is None:
            raise RequestError(f"strconv.ParseInt: parsing {text!r}: invalid syntax")
        since = since_s * NS_PER_SECOND
        return json_response([_describe(each) for each in self._running.records if each.finished_ns >= since])

    def cancel(self, request: Request) -> Response:
        region_id = path_number(request, "id", "region")
        if not self._running.cancel(region_id, self._pd.state.clock.wall_ns()):
            raise RequestError("operator not found", 404)
        return json_response("The pending operator is canceled.")

    def cancel_all(self, _request: Request) -> Response:
        for region_id in list(self._running.running):
            self._running.cancel(region_id, self._pd.state.clock.wall_ns())
        return json_response("The operators are canceled.")

    # ---- creating ----

    async def create(self, request: Request) -> Response:
        values = json_body(request)
        name = values.get("name")
        makers: dict[str, Callable[[Json], Operator]] = {
            "transfer-leader": self._transfer_leader,
            "transfer-region": self._transfer_region,
            "transfer-peer": self._transfer_peer,
            "add-peer": self._add_peer,
            "add-learner": self._add_learner,
            "remove-peer": self._remove_peer,
            "split-region": self._split,
        }
        if not isinstance(name, str):
            raise RequestError("missing operator name")
        if name in ("scatter-region", "scatter-regions"):
            return await self._scatter(values)
        if name not in makers:
            raise RequestError(f"unknown operator; use {', '.join(makers)} or scatter-region")
        try:
            operator = makers[name](values)
        except ImpossibleError as error:
            raise RequestError(str(error), 500) from None
        if not self._pd.jobs.start(operator):
            raise RequestError("failed to add operator, maybe already have one", 500)
        return json_response("The operator is created.")

    def _region(self, values: Json) -> RegionInfo:
        return region_of(self._pd, required_number(values, "region_id"))

    def _store(self, store_id: int) -> int:
        view = self._pd.coordinator.view().stores.get(store_id)
        if view is None:
            raise RequestError(f"[PD:core:ErrStoreNotFound]store {store_id} not found", 404)
        if not view.up:
            raise RequestError(f"store {store_id} is {view.state}")
        return store_id

    def _move(self, info: RegionInfo, desc: str, target: dict[int, Role]) -> Operator:
        joint = self._pd.coordinator.schedule.enable_joint_consensus
        new_id = self._pd.state.alloc_ids
        return move(info, f"admin-{desc}", target, kind=Kind.REGION, new_id=new_id, joint=joint)

    def _transfer_leader(self, values: Json) -> Operator:
        to = self._store(required_number(values, "to_store_id"))
        return transfer_leader(self._region(values), "admin-transfer-leader", to)

    def _transfer_region(self, values: Json) -> Operator:
        stores = naturals(values.get("to_store_ids"))
        if stores is None:
            raise RequestError("invalid store ids to transfer region to")
        target = {self._store(each): Role.VOTER for each in stores}
        return self._move(self._region(values), "move-region", target)

    def _transfer_peer(self, values: Json) -> Operator:
        info = self._region(values)
        origin, to = required_number(values, "from_store_id"), self._store(required_number(values, "to_store_id"))
        roles = roles_by_store(info.region)
        if origin not in roles:
            raise RequestError(f"region {info.region.id} has no peer in store {origin}", 500)
        if to in roles:
            raise RequestError(f"region {info.region.id} already has peer in store {to}", 500)
        role = roles.pop(origin)
        return self._move(info, "move-peer", {**roles, to: role})

    def _add_peer(self, values: Json, role: Role = Role.VOTER, desc: str = "add-peer") -> Operator:
        info, to = self._region(values), self._store(required_number(values, "store_id"))
        if to in roles_by_store(info.region):
            raise RequestError(f"region {info.region.id} already has peer in store {to}", 500)
        return self._move(info, desc, {**roles_by_store(info.region), to: role})

    def _add_learner(self, values: Json) -> Operator:
        return self._add_peer(values, Role.LEARNER, "add-learner")

    def _remove_peer(self, values: Json) -> Operator:
        info, origin = self._region(values), required_number(values, "store_id")
        roles = roles_by_store(info.region)
        if roles.pop(origin, None) is None:
            raise RequestError(f"region {info.region.id} has no peer in store {origin}", 500)
        return self._move(info, "remove-peer", roles)

    def _split(self, values: Json) -> Operator:
        info = self._region(values)
        policy = str(values.get("policy", "scan")).upper()
        if policy not in ("SCAN", "APPROXIMATE", "USEKEY"):
            raise RequestError(f"check policy {values['policy']!r} is not supported")
        keys = values.get("keys", [])
        if (
            not isinstance(keys, list)
            or not all(isinstance(key, str) for key in keys)
            or (policy == "USEKEY" and not keys)
        ):
            raise RequestError("keys must be a list of hexadecimal strings")
        return split(info, "admin-split-region", policy, [key_of(key, is_hex=True) for key in keys])

    async def _scatter(self, values: Json) -> Response:
        wanted = values.get("region_ids", values.get("regions_id", [values.get("region_id")]))
        region_ids = naturals(wanted)
        if region_ids is None:
            raise RequestError("missing region id")
        for region_id in region_ids:
            region_of(self._pd, region_id)
        retries = natural(values.get("retry_limit"))
        try:
            done = await self._pd.jobs.scatter(region_ids, str(values.get("group", "")), retries or 0)
        except JobError as error:
            raise RequestError(str(error), 500) from None
        if done.failed:
            raise RequestError("; ".join(done.failed.values()), 500)
        return json_response("The operator is created.")
