"""Reads the report files of several load generators, and merges them into one report.

The files are validated first, because they can be damaged or come from an earlier ycsbpy version. The merged report is
treated as confidential (``is_private``) if any input is.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config import PROPERTY_TABLE, make_config
from ycsbpy.config.shard import Shard
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.fleet.legacy import merge_legacy_reports
from ycsbpy.fleet.merge import validate_and_merge_reports
from ycsbpy.fleet.merge_concurrent import merge_concurrent_reports
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.report.document import read_document

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.report.document import Document

_DAY_NS = 86_400 * NS_PER_SECOND


def merge_files(paths: Iterable[str]) -> Document:
    """Merge the report files of all load generators of a run. Raises ``UsageError`` if a file is invalid or from
    another run."""
    documents = {path: read_document(path) for path in paths}
    if all(has_problem(document.problems, ProblemKind.OLD_REPORT) for document in documents.values()):
        merged = merge_legacy_reports(documents)
    else:
        begun = [phase.started_wall_ns for document in documents.values() for phase in document.phases]
        if begun and max(begun) - min(begun) > _DAY_NS:
            raise UsageError("these reports began more than a day apart, so they are not of the same run")
        are_shards = len(documents) == 1 or any("shard" in document.config for document in documents.values())
        merged = (validate_and_merge_reports if are_shards else merge_concurrent_reports)(
            {path: _validate_settings(path, document) for path, document in documents.items()}
        )
    return replace(merged, private=any(document.is_private for document in documents.values()))


def _validate_settings(path: str, document: Document) -> Document:
    """Validate the settings that merging reads from a report, and return the report with missing settings defaulted.

    Raises ``UsageError`` if a setting cannot be parsed.
    """
    everything = {**make_config().everything(), **document.everything}
    try:
        Shard.parse(document.config.get("shard", "0/1"))
        for name in ("target", "allowerrors", "giveupafter"):
            PROPERTY_TABLE[name].parse(everything[name])
        for text in filter(None, everything["slo"].split(",")):
            Objective.parse(text)
    except ValueError as error:
        raise UsageError(f"{path}: a setting in it is damaged: {printable(str(error))}") from None
    return replace(document, everything=everything)
