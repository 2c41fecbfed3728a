"""The same statement on tables such as ``sbtest1`` to ``sbtest32`` is one statement."""

from dataclasses import replace

import pytest
from planted_causes import recorded

from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.drivers.sessions import StatementCountersByText
from ycsbpy.measure.call_counts import OTHER_STATEMENTS, StatementCounts
from ycsbpy.measure.diagnosis import get_most_time_consuming_call, get_server_counters
from ycsbpy.measure.statement_groups import sum_across_numbered_tables

USUAL = StatementCounts(10, sum_ns=100, max_ns=10)


@pytest.mark.parametrize(
    "form",
    [
        "SELECT c FROM sbtest{0} WHERE id = $1",
        "insert into `db`.`orders_{0}`(field1) values (1)",
        "SELECT t{0}.c FROM t{0} JOIN other2 USING (id)",
        "UPDATE shard{0}.item SET k = k + 1",
    ],
)
def test_a_group_is_named_after_its_tables(form):
    statements = {form.format(number): USUAL for number in ("", *range(2, 33))}
    assert sum_across_numbered_tables(statements) == {form.format("*"): StatementCounts(320, sum_ns=3200, max_ns=10)}


@pytest.mark.parametrize(
    ("form", "count"), [("SELECT field{} FROM t1", 9), ("SELECT {} FROM t", 9), ("SELECT c FROM t{}", 2)]
)
def test_other_differences_remain(form, count):
    statements = {form.format(number): USUAL for number in range(count)}
    assert sum_across_numbered_tables(statements) == statements


@pytest.mark.parametrize(("max_ns", "apart"), [(1000, ["TABLE t5"]), (9900, [])])
def test_a_slow_table_stays_apart_unless_it_had_one_stall(max_ns, apart):
    statements = {f"TABLE t{number}": USUAL for number in range(32)}
    statements["TABLE t5"] = replace(USUAL, sum_ns=10_000, max_ns=max_ns)
    assert list(sum_across_numbered_tables(statements)) == ["TABLE t*", *apart]


@pytest.mark.parametrize(("tables", "values", "kept"), [(32, 9, 288), (1, 300, 200), (25_100, 1, 25_000)])
def test_the_limit_counts_a_group_once(tables, values, kept):
    tally = StatementCountersByText()
    for table in range(tables):
        for value in range(values):
            tally.counter_for_statement(f"SELECT {value} FROM sbtest{table}")
    assert len(tally.keys() - {OTHER_STATEMENTS}) == kept


def test_scans_of_all_tables_add_up():
    summary = recorded("no_index_with_a_target-postgresql-untimed")
    counters, tables = get_server_counters(summary.diagnosis), [f"sbtest{number}" for number in range(1, 9)]
    ((operation, calls),) = summary.calls.items()
    (whole,) = calls.statements.values()
    part = replace(whole, count=whole.count // 8, sum_ns=whole.sum_ns // 8)
    calls = replace(calls, statements={f"SELECT id FROM {table} WHERE k = $1": part for table in tables})
    names = ("full_scans", "scanned_rows")
    growth = {
        f"{name}:{table}": sum(counters.counter_increase_by_label(name).values()) / 8
        for name in names
        for table in tables
    }
    recording = replace(summary.diagnosis, _counters=replace(counters, growth=growth))
    diagnosis = diagnose_from_recorded_metrics(replace(summary, calls={operation: calls}), recording)
    assert "rows of sbtest* for each call" in diagnosis.findings[0].evidence
    assert get_most_time_consuming_call(diagnosis).text == "SELECT id FROM sbtest* WHERE k = $1"
