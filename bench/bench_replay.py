"""CPU time and memory of ``ycsbpy replay`` for traces of two lengths, in Twitter's format and on the memory driver."""

from __future__ import annotations

import gzip
import json
import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

LINES = (50_000, 500_000)


def measure(folder: Path, lines: int) -> tuple[float, float, float]:
    """The CPU seconds of the process and of its measured phase, and its peak memory in MiB."""
    trace, report = folder / "trace.gz", folder / "report.json"
    with gzip.open(trace, "wt", compresslevel=1) as file:  # the driver keeps what is written, so few keys are
        file.writelines(f"{n // 9999},k{n},30,200,1,get,0\n" if n % 10 else f"{n // 9999},k{n % 999},30,200,1,set,0\n"
                        for n in range(lines))  # fmt: skip
    command = ["replay", str(trace), "memory", "--threads", "64", "--target", "0", "--json", str(report)]
    quiet = [(os.POSIX_SPAWN_OPEN, stream, os.devnull, os.O_WRONLY, 0) for stream in (1, 2)]
    child = os.posix_spawn(sys.executable, [sys.executable, "-m", "ycsbpy", *command], os.environ, file_actions=quiet)
    _, status, used = os.wait4(child, 0)
    if status:
        sys.exit("the replay failed")
    phase = json.loads(report.read_text())["phases"][0]
    return used.ru_utime + used.ru_stime, phase["cpu_ns"] / 1e9, used.ru_maxrss / 1024


def main() -> None:
    with TemporaryDirectory() as folder:
        short, long = (measure(Path(folder), lines) for lines in LINES)
    whole, running = ((long[part] - short[part]) / (LINES[1] - LINES[0]) * 1e6 for part in (0, 1))
    print(f"CPU per operation: {whole - running:.1f} µs to read it, {running:.1f} µs to run it")
    print(f"memory: {short[2]:.0f} MiB for {LINES[0]:,} lines, {long[2] / short[2]:.2f} times that for {LINES[1]:,}")


if __name__ == "__main__":
    main()
