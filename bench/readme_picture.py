"""Makes the picture at the top of the manual: the result of a real run, as a terminal shows it.

    python bench/readme_picture.py docs/pictures/result.svg

The server is PostgreSQL on a disk whose syncs take 40 ms (``tests/support/slow_disk.py``). Nothing tells ycsbpy so.
"""

from __future__ import annotations

import io
import os
import shlex
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from rich.console import Console
from rich.terminal_theme import DIMMED_MONOKAI
from rich.text import Text

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))
from slow_disk import SlowPostgreSQL

COLUMNS = 114
RUN = "-P workloada --threads 16 --duration 30s --slo 'p99<50ms'"

SVG = """<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {terminal_width} {terminal_height}">
<style>
.{unique_id}-matrix {{ font: {char_height}px "DejaVu Sans Mono", Menlo, Consolas, monospace }}
{styles}
</style>
<defs>{lines}</defs>
<rect width="100%" height="100%" rx="10" fill="#191919"/>
<g class="{unique_id}-matrix">{matrix}</g>
</svg>
"""
"""Rich's own frame would fetch a font."""


def output_of(command: str, url: str, flags: str) -> str:
    """What ycsbpy prints if its standard output is a terminal."""
    words = [sys.executable, "-m", "ycsbpy", command, url, *shlex.split(flags), "--interval", "0"]
    variables = {**os.environ, "COLUMNS": str(COLUMNS), "TERM": "xterm"}
    variables.pop("NO_COLOR", None)
    screen, terminal = os.openpty()
    output = b""
    with subprocess.Popen(words, env=variables, stdout=terminal), os.fdopen(screen, "rb", buffering=0) as reader:
        os.close(terminal)
        with suppress(OSError):  # Linux ends a terminal's output with an error
            while chunk := reader.read(4096):
                output += chunk
    return output.decode().replace("\r\n", "\n")


def picture(result: str) -> str:
    console = Console(file=io.StringIO(), record=True, width=COLUMNS + 4)
    console.print()
    for line in Text.from_ansi(result).split():
        line.rstrip()
        console.print(Text("  ") + line)
    console.print()
    return console.export_svg(theme=DIMMED_MONOKAI, code_format=SVG, unique_id="r")


def main() -> None:
    (path,) = sys.argv[1:]
    with SlowPostgreSQL() as server:
        url = f"postgres://root@{server.address}/postgres"
        output_of("load", url, "-P workloada -p recordcount=2000 --threads 16")
        with server.slow("sync"):
            result = output_of("run", url, RUN)
    print(result)
    Path(path).write_text(picture(f"$ ycsbpy run {url} {RUN}\n{result}"))


if __name__ == "__main__":
    main()
