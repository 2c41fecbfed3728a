import pytest


@pytest.fixture(scope="module")
def pd(tikv_clusters):
    with tikv_clusters.shared("raw") as cluster:
        yield cluster.pd_address


@pytest.fixture
def table(pd, request):
    """The properties of a table that only this test uses."""
    name = request.node.name.replace("[", ".").rstrip("]")
    return {"tikv.pd": pd, "table": name, "threadcount": 8, "fieldcount": 1, "diagnosis": False}
