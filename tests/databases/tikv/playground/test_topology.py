"""Topologies can be written as JSON and read again, also by another version."""

from __future__ import annotations

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from ycsbpy.databases.tikv.playground.topology import Display, Instance, Phase, Role, Row, Spec, Topology
from ycsbpy.measure.dataclass_json import InvalidFieldError

STORE = Instance("tikv-0", Role.TIKV, 7, "x", 1.5, "h:1", "h:2", "h:1", "log", 3, "signal 9")
TOPOLOGY = Topology("t1", "minicluster", Phase.RUNNING, endpoints=("h:1",), instances=(STORE,))


def there_and_back(value: object) -> dict[str, object]:
    answer: dict[str, object] = json.loads(json.dumps(value))
    return answer


def test_there_and_back() -> None:
    spec = Spec(kv_config=Path("a.toml"), region_split_size=5, tag="t")
    assert Spec.from_json(there_and_back(spec.to_json())) == spec
    assert Topology.from_json(there_and_back(TOPOLOGY.to_json())) == TOPOLOGY
    shown = Display(TOPOLOGY, (Row("tikv-0", Role.TIKV, 7, 1.0, regions=3),), "none")
    assert Display.from_json(there_and_back(shown.to_json())) == shown
    assert TOPOLOGY.stores == (STORE,)


def test_the_names_of_files_may_have_any_bytes():
    name = os.fsdecode(b"caf\xe9\r")
    topology = replace(TOPOLOGY, data_dir=name, prometheus=name, instances=(replace(STORE, log=name),))
    assert Topology.from_json(there_and_back(topology.to_json())) == topology
    spec = Spec(data_dir=Path(name), tiup=name)
    assert Spec.from_json(there_and_back(spec.to_json())) == spec


def test_fields_of_a_newer_version_are_left() -> None:
    assert Topology.from_json({**TOPOLOGY.to_json(), "colour": "blue"}) == TOPOLOGY


@pytest.mark.parametrize("wrong", [{}, {"tag": "x", "backend": "tiup"}, {**TOPOLOGY.to_json(), "phase": "asleep"}])
def test_invalid_topologies(wrong: dict[str, object]) -> None:
    with pytest.raises(InvalidFieldError):
        Topology.from_json(wrong)
