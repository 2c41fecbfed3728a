"""The settings for output: which measurements are written, in which format, and where."""

import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.settings import add_property_names_to_error, conflicting_properties_error
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

_RAW_MEASUREMENT_TYPES = ("raw", "csv", "hdrhistogram+raw")
_DEFAULT_PERCENTILES = (50.0, 90.0, 95.0, 99.0, 99.9, 99.99)
_EXPORTER_PERCENTILES = (50.0, 95.0, 99.0)
_MAX_PERCENTILE_DIGITS = 12


@dataclass(frozen=True, slots=True)
class OutputSettings:
    """The formats and files in which a job's results are written. File names are stored exactly as the user typed them.

    - ``tables_file``: the file for result tables; empty for standard output.
    - ``raw``: whether to write one latency line per operation.
    - ``raw_file``: the file for those lines; empty for standard output.
    - ``hlog``: the file for the HdrHistogram log; empty for none.
    - ``warnings``: messages for the user about questionable settings.
    """

    style: str = "plain"
    """The style of tables: ``plain``, ``table`` or ``json``."""
    exporter: str = "none"
    """The Java YCSB format of the final results: ``text``, ``json``, ``jsonarray`` or ``none``."""
    as_go_ycsb: bool = False
    """Whether the output's columns, names and metrics match go-ycsb's exactly."""
    percentiles: tuple[float, ...] = _DEFAULT_PERCENTILES
    tables_file: str = ""
    raw: bool = False
    raw_file: str = ""
    summary: bool = True
    """Whether result tables are printed."""
    percentile_files: str | None = None
    """The prefix of go-ycsb's percentile files; None for no such files."""
    hgrm: str | None = None
    """The prefix of ``.hgrm`` files; None for no such files."""
    hlog: str = ""
    metrics: tuple[str, int] | None = None
    """The host and the port at which Prometheus metrics are served during the run."""
    logs: str | None = None
    """The path prefix for HdrHistogram log files, one per operation type. None disables these files."""
    history: str = ""
    """The file that records every call and its response, for the linearizability check; empty for none."""
    write_log: str = ""
    """The file for the log of acknowledged writes; empty for none."""
    width: int | None = None
    """The terminal's width, if tables are shown on a terminal."""
    log_unit: str = "ns"
    """The unit of the latencies in interval logs: ``ns`` or ``us``."""
    warnings: tuple[str, ...] = ()
    time_series_ms: int = 0
    """The length of each interval in an exporter's time series; 0 for no time series."""

    @classmethod
    def from_config(cls, config: Config) -> OutputSettings:
        """Read and check the settings. Raises ``PropertyError``."""
        raw = config.text("measurementtype") in _RAW_MEASUREMENT_TYPES
        raw_file, tables_file = _latency_log_and_summary_paths(config, raw=raw)
        exporter, style = config.text("exporter"), config.text("outputstyle")
        time_series_ms, chosen_by = _parse_time_series_granularity(config), "exporter"
        if time_series_ms and exporter == "none":
            exporter, chosen_by = "text", "measurementtype"
        if exporter != "none" and config.was_set("outputstyle") and style != "plain":
            raise conflicting_properties_error(
                config, "both set the output format; leave one of them out", chosen_by, "outputstyle"
            )
        if config.text("writelog") and config.text("dataintegrity") != "strict":
            reason = "only tables that were loaded with dataintegrity=strict have such a log"
            raise add_property_names_to_error(("dataintegrity",), config.error("writelog", reason))
        has_no_table = raw and (config.boolean("measurement.raw.no_summary") or not (raw_file or tables_file))
        return cls(
            style=style,
            exporter=exporter,
            as_go_ycsb=(config.value("outputprofile") or config.text("profile")) == "go-ycsb",
            percentiles=_parse_percentiles(
                config, _EXPORTER_PERCENTILES if exporter != "none" else _DEFAULT_PERCENTILES
            ),
            tables_file=tables_file,
            raw=raw,
            raw_file=raw_file,
            summary=exporter != "none" or not has_no_table,  # YCSB's exporters follow the raw lines
            percentile_files=_file_prefix_if_enabled(
                config, "histogram.percentiles.export", "histogram.percentiles.export.filepath"
            ),
            hgrm=config.text("measurement.hgrm") or None,
            hlog=config.text("measurement.hlog"),
            history=config.text("history"),
            write_log=config.text("writelog"),
            metrics=_parse_listen_address(config, "metrics.listen"),
            logs=_file_prefix_if_enabled(config, "hdrhistogram.fileoutput", "hdrhistogram.output.path"),
            log_unit=config.text("hdrhistogram.unit"),
            warnings=(*_histogram_unit_warnings(config), *_unused_granularity_warnings(config)),
            time_series_ms=time_series_ms,
        )

    @property
    def measurement_window_s(self) -> float:
        """How often latencies are collected: every second, or more often if the time series needs that."""
        return math.gcd(self.time_series_ms, 1000) / 1000

    @property
    def raw_on_stdout(self) -> bool:
        """Whether the latency of every single operation is written to standard output."""
        return self.raw and not self.raw_file

    @property
    def stdout_is_data(self) -> bool:
        """Whether standard output is reserved for machine-readable data, so that messages go to standard error.

        This is never the case with the go-ycsb profile, which mixes the two as go-ycsb does.
        """
        tables = self.summary and not self.tables_file and (self.style == "json" or self.exporter != "none")
        return not self.as_go_ycsb and (self.raw_on_stdout or tables)


def _parse_time_series_granularity(config: Config) -> int:
    if config.text("measurementtype") != "timeseries":
        return 0
    if (milliseconds := config.integer("timeseries.granularity")) <= 0 or milliseconds % 10:
        raise config.error("timeseries.granularity", "is in milliseconds; write a positive multiple of 10")
    return milliseconds


def _unused_granularity_warnings(config: Config) -> tuple[str, ...]:
    if config.is_default("timeseries.granularity") or config.text("measurementtype") == "timeseries":
        return ()
    return (no_effect_warning("timeseries.granularity", "it needs measurementtype=timeseries"),)


def _histogram_unit_warnings(config: Config) -> tuple[str, ...]:
    if config.boolean("hdrhistogram.fileoutput") and not config.was_set("hdrhistogram.unit"):
        return (
            "the .hdr logs are in nanoseconds; tools for YCSB's logs need -p hdrhistogram.unit=us (ns hides this note)",
        )
    return ()


def _latency_log_and_summary_paths(config: Config, *, raw: bool) -> tuple[str, str]:
    output, raw_file, export = (
        config.text(name) for name in ("measurement.output_file", "measurement.raw.output_file", "exportfile")
    )
    if raw and raw_file and output and raw_file != output:
        raise conflicting_properties_error(
            config,
            "they name different files; leave one of them out",
            "measurement.raw.output_file",
            "measurement.output_file",
        )
    if not raw and export and output and export != output:
        raise conflicting_properties_error(
            config, "they name different files; leave one of them out", "exportfile", "measurement.output_file"
        )
    if raw and export and export == (raw_file or output):
        names = ("exportfile", "measurement.raw.output_file" if raw_file else "measurement.output_file")
        raise conflicting_properties_error(
            config, "raw lines and final results cannot share a file; name two files", *names
        )
    return (raw_file or output, export) if raw else ("", export or output)


def _file_prefix_if_enabled(config: Config, switch: str, prefix: str) -> str | None:
    return config.text(prefix) if config.boolean(switch) else None


def _parse_listen_address(config: Config, name: str) -> tuple[str, int] | None:
    """Parse a HOST:PORT property, or return None if it is empty. The host defaults to 127.0.0.1."""
    text = config.text(name).strip()
    host, _, port = text.rpartition(":")
    if text and not (port.isascii() and port.isdigit() and int(port) < 1 << 16):
        raise config.error(name, f'"{printable(text, 60)}" is not HOST:PORT; write for example 127.0.0.1:9090')
    return (host.strip("[]") or "127.0.0.1", int(port)) if text else None


def _parse_percentiles(config: Config, default: tuple[float, ...]) -> tuple[float, ...]:
    name = "hdrhistogram.percentiles"
    ranks = []
    for text in config.items(name):
        try:
            rank = float(text)
        except ValueError:
            raise config.error(name, f'"{printable(text, 40)}" is not a number') from None
        if not 0 < rank <= 100:
            raise config.error(name, f"{printable(text, 40)} is not above 0 and at most 100")
        ranks.append(round(rank, _MAX_PERCENTILE_DIGITS))
    if len(set(ranks)) != len(ranks):
        raise config.error(name, "contains a percentile twice")
    return tuple(ranks) or default
