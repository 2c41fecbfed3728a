"""A load claims the records of an earlier, larger load only if they are still there."""

import pytest
from serverkit import lose, said
from servers import MariaDB, Redis
from shared_servers import FIVE_DATABASES, TIKV, on

CLAIM = "the table has 30 records from an earlier load"


@pytest.mark.in_ci_with(server=[MariaDB, Redis])
@on(*FIVE_DATABASES, TIKV)
@pytest.mark.parametrize(
    ("deleted", "is_claimed", "exit_code"), [(range(0), True, 0), (range(25, 30), False, 3), (range(30), False, 2)]
)
def test_a_smaller_load_after_the_user_has_deleted_records(server, table, deleted, is_claimed, exit_code):
    shared = {"table": table, "insertorder": "ordered"}
    said(server, "load", recordcount=30, **shared)
    lose(server, table, deleted)
    assert (CLAIM in said(server, "load", recordcount=10, **shared)) == is_claimed
    assert "10 of 10 records" in said(server, "verify data", **shared)
    said(server, "verify data", exit_code, recordcount=30, **shared)
    assert "the load is complete" in said(server, "load --resume", **shared)
