"""On SQL databases, each class in ``class_cases.py`` gets what it got from the latest release that succeeded."""

import secrets

import pytest
from class_cases import CASES
from class_sessions import Session, has_succeeded
from record import read_recorded
from servers import MariaDB, PostgreSQL

RECORDED = read_recorded()
RELEASES = ("2271ee0c", "6b790a5e", "9e89d579")
"""The latest first. Only the first made no trial calls of ``draw``."""

FROM_ANOTHER_RECORD = {
    # 2271ee0c reported success, but wrote other keys, or returned other rows.
    "a_user_without_the_metadata_reads_whole_rows": "{database} 6b790a5e",
    "an_old_table_with_ten_fields_and_one_more": "{database} 6b790a5e",
    "capitals_in_the_names_of_an_old_table": "{database} 6b790a5e",
    "draw_keeps_a_thread_local_counter": "{database} 6b790a5e",
    "keys_continue_after_the_rows_with_dropdata": "{database} 6b790a5e",
    # Only a trial call knew the columns of the run.
    "an_index_on_a_column_of_the_run": "{database} 2271ee0c",
    "another_user_runs_and_writes_a_new_field": "{database} 2271ee0c",
    # No release could do this on a server.
    "verify_data": "sqlite 2271ee0c",
    "verify_data_with_declared_fields": "sqlite 2271ee0c",
}
DIFFERENCES = {
    # A read alters no table.
    "a_read_names_a_misspelt_field": {
        "results": ["load ok", "run ok", "run ok | owner=ann", "sql failed"],
        "columns": "items owner",
    },
    # The new table keeps YCSB's ten columns.
    "a_run_creates_the_table": {"columns": "(12)"},
    "shards": {"columns": "(11)"},
    "workers": {"columns": "(13)"},
    ("a_user_who_may_only_create_tables_loads_a_shard", "sqlite"): {"columns": "(12)"},
    ("a_user_who_may_only_create_tables_loads_a_shard", "pg"): {"columns": "(12)"},
    # Only a trial call knew the names that PostgreSQL has converted.
    ("capitals_in_the_names_of_an_old_table", "pg"): {"results": ["run ok | customfield=v id=v my_field=v"]},
    # Each operation is drawn once, where 2271ee0c failed and the others made trial calls.
    "keys_continue_after_the_rows_of_a_new_table": {"draws": ["LOAD 0-2", "LOAD 0-2"]},
    "each_key_continues_after_the_rows": {"draws": ["LOAD 0-2"]},
    "draw_writes_a_row_and_an_index_into_a_new_table": {"draws": ["LOAD 0-2"]},
    "a_read_names_the_key": {"draws": ["LOAD 0-2", "RUN 0-2", "RUN 0-2"]},
    # A load that is refused at its drop draws nothing.
    "dropdata_spares_a_column_that_the_user_has_added": {"draws": ["LOAD 0-2", ""]},
    "dropdata_spares_a_table_of_an_application": {"draws": [""]},
}
"""What differs from all records. The changelog lists each difference that a user can see."""
MESSAGES = {
    "a_read_names_a_misspelt_field": "ownr",
    "an_index_on_a_column_of_the_run": "Fields",
    "another_user_runs_and_writes_a_new_field": "Fields",
}
"""What the last job of a case must mention."""


def expected_of(case, database):
    records = RECORDED[case]
    latest_first = [records[f"{database} {release}"] for release in RELEASES]
    expected = next(filter(has_succeeded, latest_first), latest_first[0])
    if case in FROM_ANOTHER_RECORD:
        expected = records[FROM_ANOTHER_RECORD[case].format(database=database)]
    without_trials = [latest_first[0], *(records[f"{other} {RELEASES[0]}"] for other in ("sqlite", "pg", "mysql"))]
    draws = next(filter(has_succeeded, without_trials), latest_first[0])["draws"]
    return expected | {"draws": draws} | DIFFERENCES.get(case, {}) | DIFFERENCES.get((case, database), {})


def parameters():
    """The gate has all cases on SQLite, and on a server those in which the releases differ in more than trial calls."""
    for case in CASES:
        for kind in (None, PostgreSQL, MariaDB):
            database = "sqlite" if kind is None else kind.database
            records = [RECORDED[case][f"{database} {release}"] for release in RELEASES]
            is_disputed = len({str([record["results"], record["rows"]]) for record in records}) > 1
            is_in_gate = kind is None or is_disputed or case == "verify_data" or "only_create" in case
            mark = pytest.mark.long if is_in_gate else pytest.mark.release
            yield pytest.param(case, kind, marks=mark, id=f"{case}-{database}")


@pytest.mark.parametrize(("case", "kind"), list(parameters()))
def test_a_class_gets_what_it_got_from_the_releases(case, kind, shared_servers, tmp_path):
    table = f"t{secrets.token_hex(6)}"
    if kind is None:
        session = Session("sqlite", {"sqlite.db": str(tmp_path / "db")}, table, tmp_path)
    else:
        session = Session(kind.database, shared_servers.of(kind).properties, table, tmp_path)
    assert session.play(CASES[case]) == expected_of(case, session.database), session.messages
    if case in MESSAGES:
        assert MESSAGES[case] in session.messages[-1]
