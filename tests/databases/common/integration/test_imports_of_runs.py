"""A plain run imports the code of its own database only, and nothing while it measures."""

from imported_modules import NOT_IN_A_PLAIN_RUN, imported_by
from serverkit import arguments, invoke
from shared_servers import FIVE_DATABASES, on


@on(*FIVE_DATABASES)
def test_the_imports_of_a_plain_run(server, table):
    invoke(server, "load -P workloadc", table=table, recordcount=20)
    words = arguments(server, "run -P workloadc", {"table": table, "recordcount": 20, "operationcount": 20})
    imported = imported_by(*words, has_phases=True)
    assert imported.among(*NOT_IN_A_PLAIN_RUN, "ycsbpy.databases.tikv") == []
    assert imported.in_phases == [[]]
    assert len(imported.ours) <= 350
