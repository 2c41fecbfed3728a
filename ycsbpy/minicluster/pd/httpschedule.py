"""PD's HTTP API: schedulers, settings and placement rules."""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.pd.configuration import BALANCE_LEADER_BATCH, SCHEDULERS
from ycsbpy.minicluster.pd.httpkit import Json, RequestError, amount, json_body, json_response, natural
from ycsbpy.minicluster.pd.httpstores import store_limits
from ycsbpy.webserver import Handler, Request, Response, Route

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.components import Pd

SECTIONS = {"schedule": "schedule", "replicate": "replication", "pd-server": "pd-server"}


def schedule_routes(pd: Pd) -> list[Route]:
    """The routes, with paths below the base."""
    api = _Schedule(pd)
    return [
        ("GET", "/schedulers", api.schedulers),
        ("POST", "/schedulers", api.add_scheduler),
        ("POST", "/schedulers/{name}", api.pause),
        ("DELETE", "/schedulers/{name}", api.remove_scheduler),
        ("GET", "/scheduler-config/balance-leader-scheduler/list", api.balance_leader),
        ("POST", "/scheduler-config/balance-leader-scheduler/config", api.set_balance_leader),
        ("GET", "/scheduler-config/balance-region-scheduler/.*", api.not_configurable),
        ("GET", "/config", api.config),
        ("POST", "/config", api.set_config("")),
        ("GET", "/config/default", api.config),
        ("GET", "/config/cluster-version", api.cluster_version),
        *[("GET", f"/config/{path}", api.section(name)) for path, name in SECTIONS.items()],
        *[("POST", f"/config/{path}", api.set_config(name)) for path, name in SECTIONS.items()],
        ("GET", "/config/rules", api.rules),
        ("GET", "/config/rules/group/{group}", api.rules),
        ("GET", "/config/rule/{group}/{id}", api.rule),
        ("GET", "/config/placement-rule", api.placement_rule),
        ("GET", "/config/region-label/rules", api.label_rules),
    ]


class _Schedule:
    def __init__(self, pd: Pd) -> None:
        self._pd = pd

    # ---- schedulers ----

    def schedulers(self, request: Request) -> Response:
        schedule = self._pd.coordinator.schedule
        now = self._pd.state.clock.wall_ns()
        paused = [name for name, until in self._pd.coordinator.paused_until_ns.items() if until > now]
        status = request.query.get("status", "")
        if status == "paused":
            return json_response(
                [name for name in SCHEDULERS if name in paused and name not in schedule.removed_schedulers]
            )
        if status == "disabled":
            return json_response([])
        return json_response([name for name in SCHEDULERS if name not in schedule.removed_schedulers])

    def add_scheduler(self, request: Request) -> Response:
        name = json_body(request).get("name")
        if not isinstance(name, str) or name not in SCHEDULERS:
            raise RequestError("unknown scheduler" if isinstance(name, str) else "missing scheduler name")
        self._set_removed(self._pd.configuration.schedule.removed_schedulers - {name})
        return json_response("The scheduler is created.")

    def remove_scheduler(self, request: Request) -> Response:
        name = self._known(request)
        self._set_removed(self._pd.configuration.schedule.removed_schedulers | {name})
        return json_response("The scheduler is removed.")

    def pause(self, request: Request) -> Response:
        name = request.path_parameters["name"]
        if name != "all":
            self._known(request)
        delay = amount(json_body(request).get("delay"))
        if delay is None:
            raise RequestError("missing pause time")
        until = self._pd.state.clock.wall_ns() + int(delay * NS_PER_SECOND)
        for each in SCHEDULERS if name == "all" else (name,):
            self._pd.coordinator.paused_until_ns[each] = until
        return json_response("Pause or resume the scheduler successfully.")

    def balance_leader(self, _request: Request) -> Response:
        batch = self._pd.coordinator.schedule.balance_leader_batch
        return json_response({"ranges": [{"start-key": "", "end-key": ""}], "batch": batch})

    def set_balance_leader(self, request: Request) -> Response:
        values = json_body(request)
        if "batch" not in values or values.keys() - {"batch"}:
            raise RequestError("Config item is not found.")
        if natural(values["batch"]) is None:
            raise RequestError("the batch is not a whole number")
        if values["batch"] == self._pd.configuration.schedule.balance_leader_batch:
            return json_response("Config is the same with origin, so do nothing.")
        self._pd.configure({BALANCE_LEADER_BATCH: values["batch"]})
        return json_response("Config is updated.")

    def not_configurable(self, _request: Request) -> Response:
        return Response("not implements")

    def _known(self, request: Request) -> str:
        name = request.path_parameters["name"]
        if name not in SCHEDULERS or name in self._pd.configuration.schedule.removed_schedulers:
            raise RequestError("[PD:scheduler:ErrSchedulerNotFound]scheduler not found", 404)
        return name

    def _set_removed(self, removed: frozenset[str]) -> None:
        self._pd.configure({"paused-schedulers": sorted(removed)})

    # ---- configuration ----

    def config(self, _request: Request) -> Response:
        member, state = self._pd.member, self._pd.state
        url = member.client_urls[0]
        facts = {
            "client-urls": url,
            "peer-urls": url,
            "advertise-client-urls": url,
            "advertise-peer-urls": url,
            "name": member.name,
            "data-dir": member.deploy_path,
            "cluster-version": state.cluster_version,
        }
        return json_response(self._pd.configuration.everything(facts, store_limits(self._pd)))

    def cluster_version(self, _request: Request) -> Response:
        return json_response(self._pd.state.cluster_version)

    def section(self, name: str) -> Handler:
        """The handler of one section."""

        def handler(_request: Request) -> Response:
            return json_response(self._pd.configuration.section(name, store_limits(self._pd)))

        return handler

    def set_config(self, section: str) -> Handler:
        """The handler that takes settings, of one section or of any."""

        def handler(request: Request) -> Response:
            self._pd.configure(json_body(request), section)
            return json_response("The config is updated.")

        return handler

    # ---- placement rules: the one that max-replicas stands for ----

    def _rule(self) -> Json:
        schedule = self._pd.coordinator.schedule
        rule: Json = {
            "group_id": "pd",
            "id": "default",
            "start_key": "",
            "end_key": "",
            "role": "voter",
            "is_witness": False,
            "count": schedule.max_replicas,
        }
        return rule | ({"location_labels": list(schedule.location_labels)} if schedule.location_labels else {})

    def rules(self, request: Request) -> Response:
        return json_response([self._rule()] if request.path_parameters.get("group", "pd") == "pd" else [])

    def rule(self, request: Request) -> Response:
        if (request.path_parameters["group"], request.path_parameters["id"]) != ("pd", "default"):
            raise RequestError("rule not found", 404)
        return json_response(self._rule())

    def placement_rule(self, _request: Request) -> Response:
        return json_response([{"group_id": "pd", "group_index": 0, "group_override": False, "rules": [self._rule()]}])

    def label_rules(self, _request: Request) -> Response:
        return json_response([])
