"""Recognises the logs of database servers, which are for ``ycsbpy import`` and must never be replayed as traces."""

import re

POSTGRES_JSON = "PostgreSQL's jsonlog"
POSTGRES_CSV = "PostgreSQL's csvlog"
POSTGRES_STDERR = "PostgreSQL's stderr log"
MYSQL_SLOW = "a slow log of MySQL, MariaDB or TiDB"
MYSQL_GENERAL = "a general log of MySQL or MariaDB"
REDIS_MONITOR = "the output of Redis's MONITOR"

CSV_RECORD_START = r'"?\d{4}-\d\d-\d\d [\d:.]+ [\w+-]+"?,'
GENERAL_RECORD_START = (
    r"(\d{4}-\d\d-\d\dT[\d:.Z+-]{8,30}(?=\s)|\d{6} [ \d]\d:\d\d:\d\d|\t)[\t ]*+(\d+) "
    r"([A-Z][a-z]+(?: [A-Za-z]+)?)(?:\t| {2,}|(?=\n))"
)
"""Captures the time, the connection and the command."""

_SIGN_BY_FORMAT = {
    REDIS_MONITOR: r'\d+\.\d+ \[\d+ \S+\] "',
    POSTGRES_JSON: r'\{"timestamp": ?".*"error_severity":',
    POSTGRES_CSV: CSV_RECORD_START + r".*,(?:LOG|ERROR|FATAL),\w{5},",
    MYSQL_SLOW: r"# (?:User@Host|Query_time): ",
    MYSQL_GENERAL: GENERAL_RECORD_START,
    POSTGRES_STDERR: r'[^"\n]{0,500}(?:LOG|ERROR|DETAIL):  ',
}


def detect_server_log(beginning: str) -> str:
    """Return the format of the log that begins with this text, or an empty string. The earliest sign decides."""
    signs = {name: re.search(f"^(?:{sign})", beginning, re.MULTILINE) for name, sign in _SIGN_BY_FORMAT.items()}
    positions = {name: sign.start() for name, sign in signs.items() if sign}
    return min(positions, key=positions.__getitem__, default="")
