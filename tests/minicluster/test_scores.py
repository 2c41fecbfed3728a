"""The embedded PD's scores."""

from __future__ import annotations

import pytest
from placementkit import GIB, store

from ycsbpy.minicluster.placement.scores import region_score


@pytest.mark.parametrize("free_gib", [0, 20, 49, 900])
def test_the_score_is_the_size_with_any_free_space(free_gib: int) -> None:
    view = store("1 Up 100", capacity=1000 * GIB, available=free_gib * GIB)
    assert (region_score(view), region_score(view, 50)) == (100, 150)
