"""Runs the simulation with many seeds, and with bugs that it must find.

A failure names its seed. ``python tests/minicluster/raft/simulation.py SEED`` prints everything that happens with it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from levels import seeds
from raft.planted import PLANTED
from raft.simchecks import Violation
from raft.simulation import World, run

if TYPE_CHECKING:
    from collections.abc import Callable

    from raft.simulation import Settings

    from ycsbpy.minicluster.raft.core import Raft

SEEDS = 5
"""In each group, which takes less than a second."""


@pytest.mark.parametrize("group", seeds(60))
def test_many_seeds(group: int) -> None:
    for seed in range(group * SEEDS, (group + 1) * SEEDS):
        run(seed)


@pytest.mark.ondemand
@pytest.mark.parametrize("thousand", range(10))
def test_ten_thousand_seeds(thousand: int) -> None:
    for seed in range(1000 * (thousand + 1), 1000 * (thousand + 2)):
        run(seed)


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED, ids=lambda bug: bug.__name__)
def test_planted_bugs_are_found(bug: type[Raft]) -> None:
    most, worlds = PLANTED[bug]
    for seed in range(most):
        try:
            run(seed, raft_type=bug, adjust=worlds)
        except Violation:
            return
    pytest.fail(f"not found within {most} seeds: {bug.__doc__}")


@pytest.mark.long
@pytest.mark.parametrize("worlds", list(dict.fromkeys(worlds for _, worlds in PLANTED.values())))
def test_no_bug_is_found_where_none_is(worlds: Callable[[Settings], None]) -> None:
    """Simulations for a certain bug find no error in the correct code."""
    for seed in range(5):
        run(seed, adjust=worlds)


def test_a_failure_names_its_seed() -> None:
    bug = next(iter(PLANTED))
    with pytest.raises(Violation, match=r"seed 0 \(python tests/minicluster/raft/simulation.py 0\): no quorum: leader"):
        run(0, raft_type=bug)


def test_a_seed_is_one_story() -> None:
    """The result depends only on the seed, so failures can be repeated."""

    def story(seed: int) -> list[str]:
        world = World(seed)
        world.run()
        return [str(one) for one in world.history]

    assert story(7) == story(7)
    assert story(7) != story(8)


@pytest.mark.long
def test_worlds_are_eventful() -> None:
    """There are enough reads, writes, elections and changes. Otherwise the simulation would prove little."""
    worlds = [World(seed) for seed in range(20)]
    for world in worlds:
        world.run()
    kinds = [one.kind for world in worlds for one in world.history if one.returned is not None]
    assert min(kinds.count(kind) for kind in ("read", "write", "cas")) > 500
    terms = [node.raw.term for world in worlds for node in world.nodes.values()]
    assert max(terms) > 12
    assert max(node.storage.truncated[0] for world in worlds for node in world.nodes.values()) > 100
    assert max(max(world.nodes) for world in worlds) > 8  # ids are given to newcomers
