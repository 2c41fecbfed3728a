"""Reads and writes JSON reports, which hold a command's settings, environment and results.

The schema has a version (``"schema": 2``), and readers ignore unknown fields. Times are integers in nanoseconds, and
the names of fields end with their unit. Histograms are in HdrHistogram's V2 compressed encoding as base64, so
percentiles can be computed again and runs can be merged without loss. The per-second time series uses smaller
histograms with a custom encoding (``CoarseCounts``).
"""

from __future__ import annotations

import json
import platform
import sys
import time
from dataclasses import dataclass, field, replace
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from typing import TYPE_CHECKING, Any

from ycsbpy.config.input_files import MIB, path_for_display, read_json
from ycsbpy.config.masking import (
    MASK,
    mask_command_line,
    masked,
    register_secrets,
    replace_control_chars,
    sanitize_for_output,
)
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.measure.capacity import CapacitySearchResult
from ycsbpy.measure.dataclass_json import (
    InvalidFieldError,
    dataclass_from_json,
    dataclass_to_json,
    from_json_value,
    register_types_for_json_parsing,
)
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.facts import JobFacts
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.problems import Problem, worst_first
from ycsbpy.measure.summary import Summary, in_job_with_problems
from ycsbpy.measure.windows import added, window_json_lines
from ycsbpy.processes.cpus import usable_cpus
from ycsbpy.report.files import has_restricted_read_access, write_whole
from ycsbpy.report.summary_json import summary_from_json, summary_to_json, validate_summary
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ycsbpy.measure.windows import Window

SCHEMA = 2
ADDRESS_AT_END = "address_at_end"
"""The entry of ``Document.driver`` with the server's address after the job, if a failover has changed it."""

_REPORT_FILE_FORMAT = VersionedFormat("report", SCHEMA, version_key="schema")
_MAX_REPORT_BYTES = 2048 * MIB
_MAX_PHASES = 16
_ENVIRONMENT_FIELD_TYPES = {
    "cpus": int,
    "arguments": list[str],
    "versions": dict[str, str],
    "unused_parameters": list[str],
    "unused_settings": dict[str, str],
    "load_parameters": list[str],
    "records_left": list[int],
    "table_size": int,
    "ingested": bool,
    "sweep_block": str,
    "python": str,
    "system": str | None,
    "hostname": str | None,
}
"""The expected types of the ``environment`` entries that HTML reports and comparisons read."""

register_types_for_json_parsing(CapacitySearchResult, ClusterEvent, Summary)

_TIME_SERIES_JSON_PREFIX = '\n   "windows": ['
"""The text that opens the array of per-second metrics in a JSON report."""

_REPORTED_PACKAGES = ("hdrhistogram", "uvloop", "grpcio", "tikv-client", "protobuf", "rocksdict")


@dataclass(frozen=True, slots=True)
class Document:
    """The complete result of one command, as stored in a JSON report.

    Secrets and escape sequences are removed from all text when a document is created.

    - ``profile``: the compatibility mode, from the property of the same name.
    - ``config``, ``everything``: the properties that differ from their defaults, and all properties, as text.
    - ``cluster``: details of the measured cluster. Its ``kind`` is ``given`` if the user supplied the address. For a
      test cluster that ycsbpy started, it is ``playground``, ``local`` or ``embedded``.
    - ``driver``: details of the database driver, such as its name and client library.
    - ``environment``: the client's machine, software versions and command line.
    - ``phases``: the result of each phase, in the order in which they ran.
    - ``events``: the cluster events during the phases.
    - ``warnings``: messages about the settings and about limits of the results.
    - ``problems``: the problems outside the phases, such as a file that could not be written.
    - ``proofs``: a sentence for each consistency check that passed after the run.
    - ``unchecked``: if the consistency checks were skipped, a hint on how to run them.
    - ``private``: whether the document came from a file that other users cannot read.
    """

    command: str
    database: str
    profile: str
    seed: int
    config: Mapping[str, str]
    everything: Mapping[str, str]
    cluster: Mapping[str, str]
    driver: Mapping[str, str]
    phases: tuple[Summary, ...]
    warnings: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()
    events: tuple[ClusterEvent, ...] = ()
    proofs: tuple[str, ...] = ()
    environment: Mapping[str, Any] = field(default_factory=dict)
    written_at: str = ""
    capacity: CapacitySearchResult | None = None
    unchecked: str = field(default="", kw_only=True)
    private: bool = field(default=False, compare=False, kw_only=True)
    _facts: JobFacts | None = field(default=None, compare=False, repr=False, kw_only=True)

    def __post_init__(self) -> None:
        for name, value in _sanitize_fields(self).items():
            object.__setattr__(self, name, value)

    @property
    def is_private(self) -> bool:
        """Whether files written from this report should be readable only by their owner.

        This is true if the report was read from a private file. It is also true if a secret in the report was masked,
        because the masking may have missed other secrets.
        """
        errors = [phase.errors for phase in self.phases]
        texts = (self.config, self.everything, self.cluster, self.driver, self.environment, self.warnings, errors)
        return self.private or MASK in repr((texts, self.headlines, self.events))

    @property
    def headlines(self) -> tuple[Problem, ...]:
        """All problems, the worst first. Show them before the metrics. The first one determines the exit code."""
        return worst_first((*self.problems, *(problem for phase in self.phases for problem in phase.problems)))

    @property
    def is_embedded(self) -> bool:
        """Whether the run used ycsbpy's small test implementation of TiKV instead of a real TiKV.

        A test cluster that was started separately is recognised by ``+ycsbpy`` in its version.
        """
        return self.cluster.get("kind") == "embedded" or "+ycsbpy" in self.cluster.get("version", "")

    @property
    def exit_code(self) -> int:
        return self.headlines[0].exit_code if self.headlines else 0


def job_facts_of(document: Document) -> JobFacts:
    """Return the facts of a report's job. For a report from a file, its problems and proofs stand for them."""
    return document._facts or JobFacts(document.problems, document.proofs)  # noqa: SLF001  this module


def is_table_ingested(document: Document) -> bool:
    """Whether a report's table was loaded by ``--ingest`` as files or in key order."""
    return bool(document.environment.get("ingested"))


def deduplicated_warnings(document: Document) -> tuple[str, ...]:
    """Return a report's warnings for display, without those that ``document.headlines`` already shows.

    Reports store some messages in both lists, for the benefit of external tools.
    """
    repeated = set(map(str, document.headlines))
    return tuple(line for line in dict.fromkeys(document.warnings) if line not in repeated)


def replace_document_fields(document: Document, **changes: Any) -> Document:
    """Return a copy of a report with changed fields.

    A report stores each non-fatal problem twice: as an object in ``problems``, and as text in ``warnings``. Unlike
    ``dataclasses.replace``, this function keeps the two in sync.
    """
    changed = replace(document, **{"warnings": deduplicated_warnings(document), **changes})
    repeated = (str(problem) for problem in changed.headlines if not problem.exit_code)
    return replace(changed, warnings=(*deduplicated_warnings(changed), *repeated))


def _sanitize_fields(document: Document) -> dict[str, Any]:
    """Return a document's text fields without secrets and control characters. Problems are already sanitised."""
    safe: dict[str, Any] = {}
    for part in ("config", "everything", "cluster", "driver"):
        safe[part] = {
            name: replace_control_chars(masked(name, str(text))) for name, text in getattr(document, part).items()
        }
    if arguments := document.environment.get("arguments"):
        safe["environment"] = {**document.environment, "arguments": mask_command_line(arguments)}
    safe["warnings"] = tuple(map(sanitize_for_output, document.warnings))
    safe["proofs"] = tuple(map(sanitize_for_output, document.proofs))
    safe["unchecked"] = sanitize_for_output(document.unchecked)
    safe["events"] = tuple(replace(event, text=sanitize_for_output(event.text)) for event in document.events)
    safe["phases"] = tuple(
        in_job_with_problems(_redact_phase_errors(one), document.problems) for one in document.phases
    )
    return safe


def _redact_phase_errors(phase: Summary) -> Summary:
    """Return a copy of a phase's result without secrets or control characters in its error messages."""
    errors = tuple(
        replace(one, error=sanitize_for_output(one.error), example=sanitize_for_output(one.example))
        for one in phase.errors
    )
    attempts = phase.attempts
    if attempts is not None:
        attempts = replace(
            attempts, failed=added({sanitize_for_output(name): n} for name, n in attempts.failed.items())
        )
    stores = {store: replace_control_chars(address) for store, address in phase.stores.items()}
    example = sanitize_for_output(phase.integrity_example)
    return replace(phase, errors=errors, attempts=attempts, stores=stores, integrity_example=example)


def environment(secret: Collection[str] = ()) -> dict[str, Any]:
    """Describe the machine, the software versions and the command line, for a report.

    Known secrets in the command line are masked. ``secret`` names additional properties whose values must be masked.
    """
    return {
        "python": platform.python_version(),
        "implementation": platform.python_implementation(),
        "system": platform.platform(),
        "machine": platform.machine(),
        "cpus": usable_cpus(),
        "hostname": platform.node(),
        "clock": time.get_clock_info("monotonic").implementation,
        "clock_resolution_ns": round(time.get_clock_info("monotonic").resolution * 1e9),
        "arguments": mask_command_line(sys.argv[1:], secret),
        "versions": dict(_installed_package_versions()),
    }


@cache
def _installed_package_versions() -> dict[str, str]:
    """Return the installed versions of ycsbpy and its libraries. The result is cached, because the lookup is slow."""
    versions = {"ycsbpy": __version__}
    for name in _REPORTED_PACKAGES:
        try:
            versions[name] = version(name)
        except PackageNotFoundError:
            continue
    return versions


def write_document(document: Document, path: str) -> None:
    """Write a document as JSON. Raises ``RunError`` if it cannot be written."""
    beginning, *parts = json.dumps(to_json(document, windows=False), indent=1).split(f"{_TIME_SERIES_JSON_PREFIX}]")

    def text() -> Iterator[str]:
        yield beginning
        for phase, part in zip(document.phases, parts, strict=True):
            yield from _stream_windows_as_json(phase.windows)
            yield part
        yield "\n"

    write_whole(path, text(), private=document.is_private)


def _stream_windows_as_json(windows: Sequence[Window]) -> Iterator[str]:
    """Yield a phase's time series as JSON text, one time window per line, so that a long run needs little memory."""
    gap = _TIME_SERIES_JSON_PREFIX
    for text in window_json_lines(windows):
        yield f"{gap}\n{text}"
        gap = ","
    yield "]" if windows else f"{_TIME_SERIES_JSON_PREFIX}]"


def read_document(path: str) -> Document:
    """Read a JSON report written by this or an earlier ycsbpy version. Raises ``UsageError`` if it is unreadable."""
    try:
        document = from_json(read_json(path, _MAX_REPORT_BYTES), path_for_display(path))
        for index, phase in enumerate(document.phases):
            from_json_value(validate_summary, phase, "phases", index)
        if document.capacity is not None:
            from_json_value(_validate_capacity_result, document.capacity, "capacity")
    except InvalidFieldError as error:
        raise UsageError(
            f"{path_for_display(path)}: not a report that ycsbpy can read: {printable(str(error))}"
        ) from error
    return replace(document, private=True) if has_restricted_read_access(path) else document


def _validate_capacity_result(capacity: CapacitySearchResult) -> None:
    metrics = {Objective.parse(text).figure for text in (capacity.objective, *capacity.objectives)}
    if metrics == {"errors"} or min(capacity.rate, capacity.low, capacity.high or 0, capacity.client_rate) < 0:
        raise InvalidFieldError("has an impossible value")


def to_json(document: Document, *, windows: bool = True) -> dict[str, Any]:
    """Convert a report to JSON-compatible values. Pass ``windows=False`` to omit the per-second metrics."""
    data = dataclass_to_json(
        document,
        phases=[summary_to_json(phase, windows=windows) for phase in document.phases],
        exit_code=document.exit_code,  # derived, like the headlines; for readers without ycsbpy
        headlines=[str(problem) for problem in document.headlines],
    )
    del data["private"]
    return {**_REPORT_FILE_FORMAT.version_field, "tool": "ycsbpy", **data}


def from_json(data: Mapping[str, Any], where: str = "the JSON report") -> Document:
    """Build a document from parsed JSON.

    Raises ``ValueError`` for invalid data, and ``UsageError`` for an unknown schema version. ``where`` names the source
    in that error.
    """
    from ycsbpy.report.legacy import infer_failures_in_legacy_report, mark_recoveries_in_legacy_report

    if from_json_value(dict, data).get("tool") != "ycsbpy":
        raise InvalidFieldError('lacks "tool": "ycsbpy"')
    schema = _REPORT_FILE_FORMAT.check_version(data, where)
    for name, value in from_json_value(dict, data.get("environment", {}), "environment").items():
        from_json_value(_ENVIRONMENT_FIELD_TYPES.get(name, Any), value, "environment", name)
    for name, text in from_json_value(dict[str, str], data.get("config"), "config").items():
        register_secrets(name, text)  # earlier versions did not mask all secrets, and problems can repeat them
    stored = from_json_value(list, data.get("phases"), "phases")
    if len(stored) > _MAX_PHASES:
        raise InvalidFieldError(f"are too many; the limit is {_MAX_PHASES}", "phases")
    phases = tuple(from_json_value(summary_from_json, phase, "phases", index) for index, phase in enumerate(stored))
    document = dataclass_from_json(
        Document, data, **(infer_failures_in_legacy_report(data, phases) if schema == 1 else {"phases": phases})
    )
    return replace(document, events=mark_recoveries_in_legacy_report(document.events))
