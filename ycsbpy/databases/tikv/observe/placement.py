"""Reads PD's placement rules, and checks that replicas are in different failure domains, such as zones or racks.

PD's own check (``/regions/replicated``) covers the rest of the rules, but ignores failure domains. PD considers those
only when it adds a replica.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp


@dataclass(frozen=True, slots=True)
class PlacementRule:
    """A PD placement rule: the keys from ``start`` to ``end`` must have ``count`` replicas with the given ``role``.

    Each rule belongs to a named ``group``. With ``overrides_groups``, the rule replaces those of all earlier groups.
    """

    count: int
    role: str = "voter"
    start: bytes = b""
    end: bytes = b""
    group: str = "pd"
    overrides: bool = False
    """Whether this rule replaces the earlier rules of its group."""
    overrides_groups: bool = False
    constraints: tuple[tuple[str, str, tuple[str, ...]], ...] = ()
    """Conditions for the labels of stores: key, operator and values."""
    isolation: tuple[str, ...] = ()
    """The store labels, such as ("zone", "rack"), that keep replicas apart. The stores of any two replicas must differ
    in at least one of these labels."""

    @property
    def is_for_tiflash(self) -> bool:
        return any(key == "engine" and operator == "in" for key, operator, _ in self.constraints)

    def describe_colocated_replicas(self, replicas: Iterable[tuple[str, Mapping[str, str]]]) -> str:
        """Return a message if replicas share a location, such as a zone, although this rule requires them to be apart.
        Otherwise return an empty string.

        Each replica is given as its role and its store's labels.
        """
        locations = [
            tuple(labels.get(key, "") for key in self.isolation)
            for role, labels in replicas
            if (role == "Learner") == (self.role == "learner") and self._matches_labels(labels)
        ]
        if len(set(locations)) >= min(self.count, len(locations)):
            return ""
        crowded = max(sorted(locations), key=locations.count)
        where = ", ".join(f"{key}={value or '(none)'}" for key, value in zip(self.isolation, crowded, strict=True))
        return (
            f"{locations.count(crowded)} replicas are in {where}, although the isolation level is {self.isolation[-1]}"
        )

    def _matches_labels(self, labels: Mapping[str, str]) -> bool:
        return all(
            (labels.get(key) in values if operator in ("in", "notIn") else key in labels) != operator.startswith("not")
            for key, operator, values in self.constraints
        )


def read_rules(pd: PdHttp) -> tuple[PlacementRule, ...]:
    """Fetch the replica placement rules for TiKV stores from PD.

    If placement rules are disabled, return one rule that is equivalent to PD's replication settings.

    If any rule requires replicas in separate zones, racks or hosts, the rules are returned in the order in which PD
    applies them. Otherwise their order does not matter.
    """
    settings = pd.get("/config/replicate")
    if str(settings.get("enable-placement-rules", "false")).lower() == "false":
        isolation = _failure_domain_labels(
            settings.get("isolation-level"), str(settings.get("location-labels", "")).split(",")
        )
        return (PlacementRule(int(settings.get("max-replicas", 3)), isolation=isolation),)
    raw_rules = pd.get("/config/rules")  # sorted by the group's id, then in the order of the group
    overriding = set()
    if (
        any(raw_rule.get("isolation_level") for raw_rule in raw_rules)
        and len({raw_rule["group_id"] for raw_rule in raw_rules}) > 1
    ):
        groups = pd.get("/config/rule_groups")
        overriding = {group["id"] for group in groups if group.get("override")}
        indexes = {group["id"]: group.get("index", 0) for group in groups}
        raw_rules = sorted(raw_rules, key=lambda raw_rule: indexes.get(raw_rule["group_id"], 0))
    rules = (_parse_rule(raw_rule, overrides_groups=raw_rule["group_id"] in overriding) for raw_rule in raw_rules)
    return tuple(rule for rule in rules if not rule.is_for_tiflash)


def required_voters_per_region(rules: Sequence[PlacementRule]) -> int:
    """Return the number of voting replicas that the placement rules require of every Region.

    Return 0 if one number cannot describe the rules, because they use key ranges, overrides, learners or several
    groups.
    """
    special = any(rule.start or rule.end or rule.overrides or rule.role == "learner" for rule in rules)
    return 0 if special or len({rule.group for rule in rules}) > 1 else sum(rule.count for rule in rules)


def rules_by_range(rules: Sequence[PlacementRule]) -> Iterator[tuple[bytes, list[PlacementRule]]]:
    """Divide the key space at the boundaries of the placement rules. Yield each range's start key and its rules, in key
    order."""
    for key in sorted({b"", *(rule.start for rule in rules), *(rule.end for rule in rules)}):
        applied: list[PlacementRule] = []
        for rule in rules:
            if rule.start <= key and (not rule.end or key < rule.end):
                applied = [
                    earlier
                    for earlier in applied
                    if not (rule.overrides if earlier.group == rule.group else rule.overrides_groups)
                ]
                applied.append(rule)
        yield key, applied


def _parse_rule(raw_rule: Any, *, overrides_groups: bool) -> PlacementRule:
    return PlacementRule(
        count=int(raw_rule["count"]),
        role=str(raw_rule["role"]),
        start=bytes.fromhex(raw_rule.get("start_key") or ""),
        end=bytes.fromhex(raw_rule.get("end_key") or ""),
        group=str(raw_rule["group_id"]),
        overrides=bool(raw_rule.get("override")),
        overrides_groups=overrides_groups,
        constraints=tuple(
            (one["key"].lower(), str(one["op"]), tuple(one.get("values") or ()))
            for one in raw_rule.get("label_constraints") or ()
        ),
        isolation=_failure_domain_labels(raw_rule.get("isolation_level"), raw_rule.get("location_labels") or []),
    )


def _failure_domain_labels(level: str | None, labels: Sequence[str]) -> tuple[str, ...]:
    """Return the location labels from the top of the hierarchy down to PD's isolation ``level``, in lower case.

    For example, ``labels=["zone", "rack", "host"]`` and ``level="rack"`` give ``("zone", "rack")``: any two replicas
    must differ in zone or rack. As in PD, an unknown level selects only the first label.
    """
    if not level:
        return ()
    return tuple(label.lower() for label in labels[: labels.index(level) + 1 if level in labels else 1] if label)
