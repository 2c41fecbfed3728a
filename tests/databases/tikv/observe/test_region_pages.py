"""Regions that are read in pages and packed give the same verdict as those of one response."""

from itertools import pairwise
from urllib.parse import parse_qsl

import pytest

from ycsbpy.databases.tikv.observe import snapshot
from ycsbpy.databases.tikv.observe.health import replication

PEERS = [{"id": number, "store_id": number} for number in (1, 2, 3)]


class Pd:
    """Each layout has a letter for each boundary. The next layout applies after each page, and the last one stays."""

    date = None

    def __init__(self, *layouts, missing=None):
        self.layouts, self.missing = list(layouts), missing

    def get(self, path):
        if path == "/stores":
            return {"stores": [{"store": {"id": peer["id"], "state_name": "Up"}} for peer in PEERS]}
        if not path.startswith("/regions/key?"):
            return {}
        query = dict(parse_qsl(path.partition("?")[2], keep_blank_values=True))
        layout = self.layouts.pop(0) if self.layouts[1:] else self.layouts[0]
        regions = [
            {
                "id": n,
                "start_key": start.encode().hex(),
                "end_key": end.encode().hex(),
                "peers": PEERS,
                "leader": PEERS[0],
            }
            for n, (start, end) in enumerate(pairwise(["", *layout, ""]))
            if (not end or end > query["key"]) and start != self.missing
        ]
        return {"regions": regions[: int(query["limit"])]}


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    monkeypatch.setattr(snapshot, "REGIONS_PER_PAGE", 2)
    monkeypatch.setattr(snapshot, "REGION_LIST_COMPRESSION_THRESHOLD", 2)


def test_packed_regions_are_used_like_a_tuple():
    packed = snapshot.take_snapshot(Pd("bdfh")).regions
    plain = snapshot.regions_of(Pd("bdfh").get("/regions/key?key=&limit=9"))
    assert (len(packed), tuple(packed), packed[-1], packed[1:4]) == (5, plain, plain[-1], plain[1:4])
    assert packed == snapshot.take_snapshot(Pd("bdfh")).regions
    with pytest.raises(IndexError):
        packed[5]


@pytest.mark.parametrize("later", ["bfh", "bcfh", "h", "bdefh"])
def test_merges_and_splits_between_two_pages_are_no_fault(later):
    seen = snapshot.take_snapshot(Pd("bdfh", later))
    assert b"".join(region.start for region in seen.regions) == later.encode()
    assert replication(seen).good


@pytest.mark.parametrize("missing", ["", *"bdfh"])
def test_a_hole_is_found_at_any_place_of_a_page(missing):
    seen = snapshot.take_snapshot(Pd("bdfh", missing=missing))
    assert (len(seen.regions), [finding.kind for finding in replication(seen).findings]) == (4, ["hole"])
