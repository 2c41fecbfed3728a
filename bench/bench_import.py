"""Measures the time and memory of ``ycsbpy import`` on a large log of each format.

    python bench/bench_import.py [--megabytes 1000] [FORMAT ...]

Each log has a shop's short statements, which are the hardest case, because a gigabyte has the most of them. Half of
them are in transactions, 16 sessions take turns, and all values differ. ``all`` is stderr with ``log_statement``.
In ``shapes``, each statement also names another table, so the import must refuse the log. Exits with 1 if an import
takes over two minutes of CPU time for a gigabyte, or over 300 MB.
"""

import argparse
import itertools
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

SECONDS_PER_GIGABYTE, MEGABYTES = 120, 300
TIME = "2027-01-09 16:12:38.696 UTC"
STATEMENTS = (
    "SELECT id, name FROM customers WHERE email = '{0}@example.org'",
    "SELECT id, total FROM orders WHERE customer = {0} ORDER BY id LIMIT 10",
    "SELECT name FROM customers WHERE id IN ({0}, 7{0}, 8{0})",
    "UPDATE customers SET seen = now() WHERE id = {0}",
    "BEGIN",
    "SELECT spent FROM customers WHERE id = {0}",
    "INSERT INTO orders VALUES ({0}, 7{0}, 1.5, 'gift')",
    "COMMIT",
)
COMMANDS = (
    '"GET" "session:{0}"',
    '"HGETALL" "user:{0}"',
    '"MGET" "item:{0}" "item:7{0}"',
    '"SET" "session:{0}" "{0}{0}" "EX" "600"',
    '"MULTI"',
    '"HGET" "user:{0}" "name"',
    '"ZINCRBY" "board" "1" "user:{0}"',
    '"EXEC"',
)


def stderr_line(session: int, text: str) -> str:
    return f"{TIME} [{session}] app@shop LOG:  duration: 0.054 ms  statement: {text}\n"


def csv_line(session: int, text: str) -> str:
    return (
        f'{TIME},"app","shop",{session},"10.0.0.7:45908",6b411a76.{session:x},7,"SELECT",2027-01-09 16:12:38 UTC,3/7,0,'
        f'LOG,00000,"duration: 0.054 ms  statement: {text}",,,,,,,,,"","client backend",,0\n'
    )


def json_line(session: int, text: str) -> str:
    record = {"timestamp": TIME, "user": "app", "dbname": "shop", "pid": session, "session_id": f"6b411a76.{session:x}"}
    record |= {"error_severity": "LOG", "message": f"statement: {text}", "backend_type": "client backend"}
    return "{" + json.dumps(record, separators=(",", ":")) + "}\n"  # the braces are doubled for format


def slow_record(session: int, text: str) -> str:
    return (
        f"# Time: 2027-01-09T16:13:10.459720Z\n# User@Host: app[app] @ localhost [127.0.0.1]  Id: {session:5}\n"
        "# Query_time: 0.000146  Lock_time: 0.000000 Rows_sent: 1  Rows_examined: 1\n"
        f"SET timestamp=1799511190;\n{text};\n"
    )


FORMATS: dict[str, tuple[Callable[[int, str], str], tuple[str, ...]]] = {
    "stderr": (stderr_line, STATEMENTS),
    "all": (lambda session, text: f"{TIME} [{session}] app@shop LOG:  statement: {text}\n", STATEMENTS),
    "csvlog": (csv_line, STATEMENTS),
    "jsonlog": (json_line, STATEMENTS),
    "slow": (slow_record, STATEMENTS),
    "general": (lambda session, text: f"2027-01-09T16:13:10.459631Z\t{session:5} Query\t{text}\n", STATEMENTS),
    "monitor": (lambda session, text: f"1799511216.352697 [0 10.0.0.7:{session}] {text}\n", COMMANDS),
    "shapes": (stderr_line, ("SELECT id FROM table_{0} WHERE id = {0}",)),
}


def log_lines(name: str) -> Iterator[str]:
    format_record, texts = FORMATS[name]
    templates = [format_record(session, text) for text in texts for session in range(41000, 41016)]
    return map(str.format, itertools.cycle(templates), itertools.count(100_000))


def measure(name: str, megabytes: int, folder: Path) -> bool:
    """Print the figures of one import, and return whether they are within the limits."""
    log = folder / "log"
    lines = log_lines(name)
    with log.open("w") as file:
        while file.tell() < megabytes * 10**6:
            file.writelines(itertools.islice(lines, 2**12))
    command = [sys.executable, "-m", "ycsbpy", "import", str(log), "-o", str(folder / "app.py"), "--force"]
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    seconds, cpu_s = time.monotonic() - began, usage.ru_utime + usage.ru_stime
    peak = usage.ru_maxrss / (10**6 if sys.platform == "darwin" else 10**6 / 1024)
    exit_code = os.waitstatus_to_exitcode(status)
    print(f"{name:8} {megabytes:6} {seconds:8.1f} {cpu_s:8.1f} {peak:8.0f} {exit_code:5}", flush=True)
    is_fast = cpu_s <= SECONDS_PER_GIGABYTE * max(1, megabytes / 1000)
    return is_fast and peak <= MEGABYTES and exit_code == (2 if name == "shapes" else 0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("formats", nargs="*", choices=FORMATS)
    parser.add_argument("--megabytes", type=int, default=1000)
    arguments = parser.parse_args()
    print("format   log MB   wall s    CPU s  peak MB  exit")
    with tempfile.TemporaryDirectory() as folder:
        results = [measure(name, arguments.megabytes, Path(folder)) for name in arguments.formats or FORMATS]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
