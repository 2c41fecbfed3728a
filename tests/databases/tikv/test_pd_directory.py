"""What the directory makes of PD's answers."""

from __future__ import annotations

import socket
from typing import Any

import pytest

from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.tables.pre_split import split_and_scatter
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

SETTINGS = TikvSettings(("pd:1",), "auto", "raw", "V1", 1, 20.0)


class Pd:
    """Gives the same answer to all calls of a method."""

    def __init__(self, **answers: Any) -> None:
        self.answers = answers

    def call(self, _calls: Any, method: str, _request: Any, answer_class: Any, **_: Any) -> Any:
        return self.answers.get(method, answer_class())


def directory_of(pd: Any) -> PdDirectory:
    return PdDirectory(SETTINGS, client=pd)


def test_tiflash_is_no_store_of_the_client() -> None:
    """It gets no operations, and the client may not be able to reach it."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        tikv = metapb.Store(id=1, address=f"127.0.0.1:{server.getsockname()[1]}")
        tikv.labels.add(key="zone", value="a")
        tiflash = metapb.Store(id=64, address="127.0.0.1:1", labels=[metapb.StoreLabel(key="engine", value="tiflash")])
        directory = directory_of(Pd(GetAllStores=pdpb.GetAllStoresResponse(stores=[tikv, tiflash])))
        assert [store.id for store in directory.stores()] == [1]
        assert directory.unreachable_stores() == []


@pytest.mark.parametrize(
    ("percentage", "result"),
    [(100, "distributed over the stores"), (83, "but PD refused to move some of them")],
)
def test_regions_that_pd_does_not_move_are_told(percentage: int, result: str) -> None:
    """PD does so if stores have reached their limits, for example."""
    pd = Pd(
        ScanRegions=pdpb.ScanRegionsResponse(regions=[pdpb.Region(region={"id": 7}, leader={"id": 1})]),
        ScatterRegion=pdpb.ScatterRegionResponse(finished_percentage=percentage),
    )
    line = split_and_scatter(directory_of(pd), b"", [], sleep=lambda _: None)
    assert line == f"split the table into 1 Region, {result}"


def test_a_region_that_was_too_new_to_be_scattered_is_offered_again() -> None:
    pd = Pd(
        ScanRegions=pdpb.ScanRegionsResponse(regions=[pdpb.Region(region={"id": 7}, leader={"id": 1})]),
        ScatterRegion=pdpb.ScatterRegionResponse(failed_regions_id=[7]),
    )

    def catch_up(_seconds: float) -> None:
        pd.answers["ScatterRegion"] = pdpb.ScatterRegionResponse(finished_percentage=100)

    assert split_and_scatter(directory_of(pd), b"", [], sleep=catch_up).endswith("distributed over the stores")
