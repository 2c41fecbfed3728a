"""The session variables that the user sets on MySQL, MariaDB and TiDB.

The usual form is ``mysql.session.NAME=VALUE``.

``mysql.db=test?NAME=VALUE&…`` is also accepted, because it works in go-ycsb. Its client library, go-sql-driver, treats
every unknown option after the database name as a session variable.
"""

import re
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import parse_qsl

from asyncmy.constants import ER
from asyncmy.errors import MySQLError

from ycsbpy.config.masking import masked, sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.databases.mysql.connection import int_or_zero, query_text_rows
from ycsbpy.databases.mysql.session_setup import MODES_THAT_CHANGE_VALUES
from ycsbpy.databases.sql.settings import split_name_and_options
from ycsbpy.errors import PropertyError

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.databases.sql.dialect import SqlConnection

_PROPERTY_PREFIX = "mysql.session."
_UNQUOTED_VALUE_PATTERN = re.compile(r"-?[0-9]+(\.[0-9]+)?|true|false|default|null", re.IGNORECASE)
_STRING_VALUE_PATTERN = re.compile(r"""(['"]?)(?P<text>[^'"\\]*)\1""")
_GO_DRIVER_OPTION_PATTERN = re.compile(r"[a-z]+[A-Z][A-Za-z]*|charset|collation|compress|loc|strict|timeout|tls")
"""Matches the option names of go-sql-driver: a few fixed words, and camel case names such as ``parseTime``."""
_TIDB_VARIABLE_INFO_QUERY = (
    "SELECT variable_scope, is_noop FROM information_schema.variables_info WHERE variable_name = '{}'"
)
_ALLOWED_SESSION_VARIABLE_VALUES = (
    ("autocommit", "1|on|true", "writes would count without being committed"),
    ("completion_type", "0|no_chain", "COMMIT would begin a transaction or close the connection"),
    ("sql_select_limit", str(2**64 - 1), "reads would miss rows"),
    ("character_set_(client|connection|results)", "utf8mb4", "ycsbpy sends and expects utf8mb4"),
    ("sql_mode", f"(?!.*({'|'.join(MODES_THAT_CHANGE_VALUES)})).*", "reads would not return what was written"),
    ("tidb_snapshot", "", "checks would read old data"),
    ("tidb_batch_commit", "0|off|false", "a transaction could be committed in part"),
)
"""The session variables that users may set only to certain values, because other values would distort the results. Each
entry is (name pattern, allowed value pattern, reason)."""
_WORKLOAD_ONLY_VARIABLES_PATTERN = re.compile(
    "tidb_(read_staleness|read_consistency|low_resolution_tso|enable_external_ts_read|isolation_read_engines)"
    "|max_(execution|statement)_time|max_join_size|sql_big_selects|sql_safe_updates"
)
"""Matches the session variables that are set only on the workload's connections in ``ycsbpy run``. These variables
would break loads and metadata queries, by causing stale reads or rejecting valid statements.

Do not add ``transaction_read_only`` here. It must apply to all connections, because users may set it to protect their
data.
"""
_MAX_STALE_READ_LAG_S = 30
"""The maximum time to wait before a benchmark with ``tidb_read_staleness``, so that its stale reads see all loaded
rows.

TiDB serves stale reads from a snapshot that advances every 20 s, so a longer wait is never needed.
"""


class SessionVariable(NamedTuple):
    """A session variable, with its value as an SQL literal and the origin of the setting."""

    name: str
    value_sql: str
    config_source: str

    @property
    def assignment_sql(self) -> str:
        if self.name == "sql_mode":  # sessions stay strict, as in ``DEFAULT_SESSION_SETUP``
            modes = self.value_sql.replace("DEFAULT", "@@sql_mode")
            return f"@@SESSION.sql_mode = CONCAT({modes}, ',STRICT_ALL_TABLES')"
        return f"@@SESSION.{self.name} = {self.value_sql}"

    @property
    def applies_only_to_run_phase(self) -> bool:
        """Whether the variable is set only for the clients of ``ycsbpy run``, because it would break loads and metadata
        queries."""
        return _WORKLOAD_ONLY_VARIABLES_PATTERN.fullmatch(self.name) is not None

    @property
    def stale_read_lag_s(self) -> int:
        """The seconds by which this variable makes reads lag behind writes; 0 except for ``tidb_read_staleness``."""
        seconds = int_or_zero(self.value_sql.strip("'-")) if self.name == "tidb_read_staleness" else 0
        return min(seconds, _MAX_STALE_READ_LAG_S)

    def build_error(self, reason: str) -> PropertyError:
        return PropertyError(_PROPERTY_PREFIX + printable(self.name), sanitize_for_output(reason), self.config_source)


def session_variables(config: Config) -> list[SessionVariable]:
    """Return the session variables that the user has configured. Raises ``PropertyError`` if one is invalid.

    A variable can be set as ``mysql.session.NAME=VALUE`` or as ``mysql.db=test?NAME=VALUE``. The first form takes
    precedence.
    """
    written = {}
    for name, value in parse_qsl(split_name_and_options(config.text("mysql.db"))[1], keep_blank_values=True):
        if not _GO_DRIVER_OPTION_PATTERN.fullmatch(name):
            written[name.lower()] = value, "mysql.db"
        elif (name, value.split(",")[0]) != ("charset", "utf8mb4"):
            advice = "for TLS, set mysql.sslmode, and for timeouts mysql.timeout"
            raise config.error("mysql.db", f"{name} is an option of Go's library, not a session variable; {advice}")
    for name in config.settings:
        if name.startswith(_PROPERTY_PREFIX) and config.was_set(name):
            written[name.removeprefix(_PROPERTY_PREFIX).lower()] = config.text(name), config.origin(name)
    return [_validate_variable(SessionVariable(name, value.strip(), where)) for name, (value, where) in written.items()]


def _validate_variable(variable: SessionVariable) -> SessionVariable:
    """Validate a variable, and convert its value to an SQL literal that is safe to embed in a SET statement."""
    if not re.fullmatch(r"[a-z]\w*", variable.name, re.ASCII):
        raise variable.build_error("is not the name of a session variable")
    value = _STRING_VALUE_PATTERN.fullmatch(variable.value_sql)
    if value is None or not variable.value_sql.isprintable():
        raise variable.build_error("the value must be a number, or printable text without backslashes and inner quotes")
    for names, allowed, reason in _ALLOWED_SESSION_VARIABLE_VALUES:
        if re.fullmatch(names, variable.name) and not re.fullmatch(allowed, value["text"], re.IGNORECASE):
            raise variable.build_error(f"cannot be {printable(variable.value_sql) or 'empty'}, because {reason}")
    if _UNQUOTED_VALUE_PATTERN.fullmatch(variable.value_sql):
        return variable._replace(value_sql=variable.value_sql.upper())
    return variable._replace(value_sql=f"'{value['text']}'")


async def set_and_verify_variable(connection: SqlConnection, variable: SessionVariable, *, is_tidb: bool) -> str:
    """Set a session variable, read it back, and return ``name=value`` for the report. Any server warnings are appended
    in parentheses.

    Raises ``PropertyError`` if the server rejects the variable or adjusts the value, for example to fit a range.
    """
    remarks = await _check_tidb_variable(connection, variable) if is_tidb else []
    try:
        await connection.execute_unprepared(f"SET {variable.assignment_sql}")
        warnings = {code: message for _, code, message in await query_text_rows(connection, "SHOW WARNINGS")}
        ((value,),) = await query_text_rows(connection, f"SELECT @@{variable.name}")
        if variable.applies_only_to_run_phase:
            await connection.execute_unprepared(f"SET @@SESSION.{variable.name} = DEFAULT")
            remarks.append("only in runs")
    except MySQLError as error:
        if not getattr(error, "sqlstate", None):  # the connection has failed
            raise
        raise variable.build_error(f"the server rejects it: {printable(str(error.args[-1]), 200)}") from error
    if variable.name == "optimizer_switch":  # the server lists dozens of switches that the user has not set
        value = variable.value_sql
    shown = printable(masked(variable.name, str(value)), 200).replace(",", ", ")  # so that lines can wrap
    if ER.TRUNCATED_WRONG_VALUE in warnings:
        raise variable.build_error(f"the server would use {shown} instead of {variable.value_sql}")
    return f"{variable.name}={shown}" + "".join(f" ({printable(text, 200)})" for text in (*remarks, *warnings.values()))


async def _check_tidb_variable(connection: SqlConnection, variable: SessionVariable) -> list[str]:
    """Check a session variable for two mistakes that TiDB itself accepts. Raise ``PropertyError`` if the variable would
    affect the whole node, and return a warning if it has no effect."""
    with suppress(MySQLError):  # old versions lack the table
        for scope, is_noop in await query_text_rows(connection, _TIDB_VARIABLE_INFO_QUERY.format(variable.name)):
            if "INSTANCE" in scope:
                raise variable.build_error(
                    "is not a session variable: TiDB would change it for all clients of the node"
                )
            if is_noop == "YES":
                return ["no effect in TiDB"]
    return []
