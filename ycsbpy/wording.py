"""The common parts of messages: counts, times, commands, and the type of a warning."""

from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Iterable

_LATENCY_UNITS = ((1e9, "s"), (1e6, "ms"), (1e3, "µs"))


class WarningLine(str):
    """A warning as it is printed. The one way to warn is to pass it to the ``notify`` that shows other lines too.

    A job recognises it by its type, and keeps ``message`` for the report (``RunningJob.notify``). It is a ``str``
    because users' callbacks, such as ``print``, get it too. Pass it on unchanged: a text made from it is a plain line.
    """

    __slots__ = ("message",)
    message: str

    def __new__(cls, message: str) -> Self:
        line = super().__new__(cls, f"warning: {message}")
        line.message = message
        return line

    def __reduce__(self) -> tuple[type[Self], tuple[str]]:
        return type(self), (self.message,)


def without_warning_prefix(line: str) -> str:
    """Return a line as a report has it."""
    return line.message if isinstance(line, WarningLine) else line


def format_command(*words: object) -> str:
    """Format a command, or a part of one, for the user to paste into a shell. Every suggested command comes from here.

    >>> print(format_command("ycsbpy", "drop", "--table", "my run$(x)"))
    ycsbpy drop --table 'my run$(x)'
    """
    return " ".join(_quote_for_shell(str(word)) for word in words)


def _quote_for_shell(word: str) -> str:
    import shlex

    if word.isprintable():
        return shlex.quote(word)
    # A terminal must not get control characters, so the shell makes them from escapes.
    try:
        data = word.encode(errors="surrogateescape")
    except UnicodeEncodeError:  # a damaged file can have any surrogate
        data = word.encode(errors="replace")
    return "$'" + "".join(chr(byte) if bytes([byte]).isalnum() else f"\\{byte:03o}" for byte in data) + "'"


def format_bytes(size: float) -> str:
    """Format a size with four significant digits, such as ``128 MiB``.

    Reports store servers' settings in this form, and comparisons compare these texts.
    """
    for unit, unit_bytes in (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10), ("B", 1)):
        if size >= unit_bytes:
            rounded = float(f"{size / unit_bytes:.4g}")
            return f"{rounded:.10g} {unit}"  # without an exponent
    return f"{size:g}"


def format_count(number: int, noun: str) -> str:
    """Format a number with its noun: ``1 Region``, ``1,000 Regions``, ``0 Regions``."""
    return f"{number:,} {noun}" if number == 1 else f"{number:,} {noun}s"


def format_latency(ns: float) -> str:
    """Format a latency with two or three digits and its unit: ``640 µs``, ``4.8 ms``, ``12 ms``, ``1.3 s``."""
    for size, unit in _LATENCY_UNITS:
        if ns >= size * 0.9995:  # 999.6 µs are 1.0 ms
            return f"{ns / size:.1f} {unit}" if ns < 9.95 * size else f"{ns / size:,.0f} {unit}"
    return f"{ns / 1e3:.1f} µs"


def format_rate(rate: float) -> str:
    """Format a rate without its unit: ``20,000``, ``12.5``, ``0.1``."""
    return f"{rate:,.0f}" if rate >= 100 else f"{rate:.3g}"


def format_seconds(seconds: float) -> str:
    """Format a duration: ``0.04 s``, ``5.3 s``, ``2 min 30 s``, ``1 h 05 min``."""
    if seconds < 59.95:
        return f"{seconds:.2f} s" if seconds < 0.1 else f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    if minutes < 60:
        return f"{minutes} min {rest:02} s"
    return f"{minutes // 60} h {minutes % 60:02} min"


def format_elapsed_hms(seconds: float) -> str:
    """Format the time since the start like a clock: ``0:45``, ``2:30``, ``1:05:00``."""
    minutes, rest = divmod(int(seconds), 60)
    return f"{minutes}:{rest:02}" if minutes < 60 else f"{minutes // 60}:{minutes % 60:02}:{rest:02}"


def format_go_duration(ns: int) -> str:
    """Format a duration like Go: ``85.301µs``, ``1.743429045s``, ``1m30.5s``."""
    for size, unit in ((1, "ns"), (1_000, "µs"), (1_000_000, "ms")):
        if 0 < ns < 1000 * size:
            return f"{ns / size:.12g}{unit}"
    minutes, rest = divmod(ns, 60 * 10**9)
    seconds = f"{rest / 1e9:.9f}".rstrip("0").rstrip(".")
    hours, minutes = divmod(minutes, 60)
    return (f"{hours}h" if hours else "") + (f"{minutes}m" if hours or minutes else "") + f"{seconds}s"


def format_truncated_list(names: Iterable[str], limit: int = 4) -> str:
    """Format the first few distinct names: ``a, b, c, d and 2 more``."""
    distinct = list(dict.fromkeys(names))
    text = ", ".join(distinct[:limit])
    return f"{text} and {len(distinct) - limit} more" if len(distinct) > limit else text
