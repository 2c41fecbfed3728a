import pytest


@pytest.fixture
def table(cluster, request):
    """The properties of a table that only this test uses."""
    name = request.node.name.replace("[", ".").rstrip("]")
    return {"tikv.pd": cluster.pd_address, "table": name, "threadcount": 8, "fieldcount": 1, "diagnosis": False}
