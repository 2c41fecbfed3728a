"""The manual's page of limits has the numbers that the source enforces."""

import pkgutil
from pathlib import Path

import pytest

from ycsbpy.config import PROPERTY_TABLE

PAGE = (Path(__file__).parents[2] / "docs/reference/limits.md").read_text().splitlines()
LIMITS = {
    "| Property file": "config.properties_file: _MAX_FILE_SIZE _MAX_PROPERTIES",
    "| `${name}`": "config.variable_expansion: _MAX_REFERENCES _MAX_VARIABLE_VALUE_CHARS",
    "| Length histogram": "config.length_histogram: _MAX_FILE_SIZE _MAX_BUCKETS",
    "| `pg_service.conf`": "databases.postgres.libpq: _MAX_FILE_SIZE",
    "| JSON report": "report.document: _MAX_REPORT_BYTES _MAX_PHASES",
    "| Values in a report": "config.input_files: _MAX_DENSE_JSON_VALUES _MIN_CHARS_PER_JSON_VALUE",
    "| Trace": "workload.trace_formats.reader: _MAX_LINE_BYTES _MAX_PREAMBLE_BYTES _MAX_LINES_BEFORE_HEADER",
    "| An operation in a trace": "workload.trace_formats.request: MAX_KEY_BYTES MAX_TTL MAX_SCAN_LENGTH",
    "| `op_count`": "workload.trace_formats.reader: _MAX_REPEATS _MAX_MEAN_OP_COUNT",
    "| Input of `shell`": "cli.shell.language: MAX_SCAN_RECORDS",
    "| A line of JSON": "config.json_lines: _MAX_BRACKETS",
    "| Conditions": "comparison.gate: _MAX_CONDITIONS",
    "| Workers": "config.shard: MAX_SHARDS",
    "| Sweep": "experiment.plan: _MAX_SETTING_COMBINATIONS _MAX_RUNS",
    "| Target rate": "config.stages: MAX_RATE",
    "| A duration": "config.values: MAX_DURATION_S",
    "| `--start-at`": "config.settings: _MAX_START_DELAY_DAYS",
    "| Batch": "config.settings: MAX_BATCH_BYTES",
    "| `trace --from`, if": "workload.trace: _MAX_OPS_TO_FAST_FORWARD",
    "| All": "config.settings: MAX_ROW_BYTES",
    "| TiKV": "config.settings: MAX_KEY_BYTES",
    "| SQL databases": "databases.sql.settings: MAX_KEY_LENGTH MAX_NAME_BYTES",
    "A scenario file": "scenario.definition: _MAX_DECLARED_OPERATIONS _MAX_LOAD_STEPS",
    "| Result of `db.sql`": "drivers.sessions: MAX_RESULT_BYTES",
    "| Parameters of an SQL": "databases.sql.statements.parsing: MAX_PARAMETERS",
    "| Key size in the key-value API": "databases.sql.key_value_table: _MAX_KEY_BYTES",
    "| Event names": "scenario.db: _MAX_EVENT_COUNTERS _MAX_EVENT_NAME_LENGTH",
    "| Amount": "scenario.db: _MAX_USER_COUNTER_INCREMENT",
}
"""The beginning of a line of the page → the module and the constants that it states."""
PROPERTIES = {
    "| Clients": "threadcount",
    "| SLOs": "slo",
    "| Percentiles": "hdrhistogram.percentiles",
    "| `--pre-split`": "presplit",
    "| Batch": "batch.size",
    "| All": "fieldcount",
}


def is_stated(number, beginning):
    (line,) = (line for line in PAGE if line.startswith(beginning))
    words = f"{line} ".replace(", ", " ").replace(". ", " ")
    spellings = (f"{number:,.0f}", f"{number / 2**20:g} MiB", f"{number / 2**30:g} GiB")
    return any(f" {spelling} " in words for spelling in spellings)


@pytest.mark.parametrize("beginning", LIMITS)
def test_constants(beginning):
    module, names = LIMITS[beginning].split(":")
    for name in names.split():
        assert is_stated(pkgutil.resolve_name(f"ycsbpy.{module}:{name}"), beginning), name


@pytest.mark.parametrize("beginning", PROPERTIES)
def test_properties(beginning):
    assert is_stated(PROPERTY_TABLE[PROPERTIES[beginning]].maximum, beginning)
