"""Reads log files of any known format, in chunks that end between two records."""

import re
from contextlib import closing, suppress
from datetime import UTC, datetime
from itertools import chain
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, path_for_display, read_blocks
from ycsbpy.traffic.log_format import BadLogError, LogFormat
from ycsbpy.traffic.mysql_logs import GeneralLog, SlowLog
from ycsbpy.traffic.postgres_logs import CsvLog, JsonLog, StderrLog
from ycsbpy.traffic.redis_logs import MonitorOutput
from ycsbpy.workload.trace_formats import server_logs

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable, Iterator

_FORMATS: dict[str, type[LogFormat]] = {
    server_logs.POSTGRES_JSON: JsonLog,
    server_logs.POSTGRES_CSV: CsvLog,
    server_logs.MYSQL_SLOW: SlowLog,
    server_logs.MYSQL_GENERAL: GeneralLog,
    server_logs.REDIS_MONITOR: MonitorOutput,
}
_UNKNOWN_FORMAT_MESSAGE = (
    "not a known log; expected PostgreSQL's jsonlog, csvlog or stderr in English, a slow or general log of MySQL, "
    "MariaDB or TiDB, or the output of Redis's MONITOR, without a cloud's wrapping"
)
_MAX_RECORD_CHARS = 16 * MIB
_TIME_PATTERN = re.compile(
    r"(?P<iso>\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:\.\d+)?)|(?P<short>\d{6} [ \d]\d:\d\d:\d\d)|\b\d{10}(?:\.\d+)?\b"
)


class LogReader:
    """Reads the files of one import. ``prefix`` is PostgreSQL's ``log_line_prefix``, or empty to guess it."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self.formats: dict[str, LogFormat] = {}
        """The formats seen, by name. They keep what they know of sessions from one file to the next."""

    def chunks(self, path: str) -> Generator[tuple[LogFormat, str, bool]]:
        """Yield a file's format, its text in whole records, and whether that is its last record, which may be cut off.

        Raises ``UsageError`` if the file cannot be read, and ``BadLogError``.
        """
        with closing(read_blocks(path, path_for_display(path), decompress=True)) as blocks:
            beginning = "\n"
            while len(beginning) < MIB // 4 and (block := next(blocks, "")):
                beginning += block
            if beginning.strip():
                yield from _cut_between_records(chain([beginning], blocks), self._detect_format(beginning))

    def _detect_format(self, beginning: str) -> LogFormat:
        name = server_logs.detect_server_log(beginning)
        if not name:
            raise BadLogError(_UNKNOWN_FORMAT_MESSAGE)
        if name == server_logs.POSTGRES_STDERR:
            self.formats[name] = StderrLog(beginning, self._prefix)
        elif name not in self.formats:
            self.formats[name] = _FORMATS[name]()
        if other := next(
            (key for key, known in self.formats.items() if known.dialect != self.formats[name].dialect), ""
        ):
            raise BadLogError(f"is {name}, but an earlier file is {other}; import them separately")
        return self.formats[name]


def _cut_between_records(blocks: Iterable[str], log_format: LogFormat) -> Iterator[tuple[LogFormat, str, bool]]:
    text = ""
    for block in blocks:
        searched = max(1, text.rfind("\n"))
        text += block
        cut = text.rfind("\n", searched, -1)
        while cut > 0 and not log_format.record_start.match(text, cut):
            cut = text.rfind("\n", searched, cut)
        if cut > 0:
            yield log_format, text[:cut], False
            text = text[cut:]
        elif len(text) > _MAX_RECORD_CHARS:
            raise BadLogError(f"has a record that is longer than the limit of {_MAX_RECORD_CHARS // MIB} MiB")
    yield log_format, text, True


def parse_time(text: str) -> float | None:
    """Return the time that a text contains, in seconds. Time zones are ignored, because only differences matter."""
    with suppress(ValueError):
        if (time := _TIME_PATTERN.search(text)) is None:
            return None
        if time["short"]:
            return datetime.strptime(time[0], "%y%m%d %H:%M:%S").replace(tzinfo=UTC).timestamp()
        return datetime.fromisoformat(time[0]).replace(tzinfo=UTC).timestamp() if time["iso"] else float(time[0])
    return None
