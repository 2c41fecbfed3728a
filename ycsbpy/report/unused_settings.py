"""Finds the settings that had no effect on a run. Runs that differ only in such settings have done the same work."""

from fnmatch import filter as matching
from typing import TYPE_CHECKING

from ycsbpy.comparison.settings import INGEST_SETTINGS
from ycsbpy.report.document import is_table_ingested
from ycsbpy.report.legacy import unused_settings_in_legacy_report
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.report.document import Document


def unused_settings(document: Document) -> dict[str, str]:
    """Return the settings that had no effect on a run, each with the reason."""
    unused: dict[str, str] = {}
    for patterns, reason in _inapplicable_properties(document):
        for pattern in patterns.split():
            unused |= dict.fromkeys(matching(document.everything, pattern), reason)
    unused |= unused_settings_in_legacy_report(document.warnings)
    unused |= document.environment.get("unused_settings", {})
    parameters = document.environment.get("unused_parameters", ())
    return unused | dict.fromkeys(parameters, "no operation of this run uses it")


def _inapplicable_properties(document: Document) -> Iterator[tuple[str, str]]:
    """Yield (name patterns, reason) for the properties that do not apply to this run.

    An example is ``native.threads`` if the clients ran in Python. The run itself does not warn about these properties,
    because workload files often set them just in case.
    """
    value = document.everything.get
    if document.database == "tikv" and value("tikv.type") == "raw":
        yield "tikv.async_commit tikv.one_pc tikv.pessimistic txn.*", "it needs tikv.type=txn"
    if document.command == "run" and ("true" in map(value, INGEST_SETTINGS)) != is_table_ingested(document):
        yield " ".join(INGEST_SETTINGS), "it is for loads"
    if any(phase.engine == "python" for phase in document.phases[-1:]):
        yield "native.threads", "the clients ran in Python"
    if value("workload") in CORE_WORKLOAD_NAMES and "workload_class" not in document.environment:
        yield from _inapplicable_core_properties(document)


def _inapplicable_core_properties(document: Document) -> Iterator[tuple[str, str]]:
    value = document.everything.get
    if document.database != "tikv" and "server" in document.driver and "checkout" not in document.driver:
        yield "tikv.* txn.timestamps", "it is for TiKV"
    for distribution in ("hotspot", "exponential"):
        if value("requestdistribution") != distribution:
            yield f"{distribution}*", f"it needs requestdistribution={distribution}"
    if value("fieldlengthdistribution") == "constant":
        yield "minfieldlength fieldlengthhistogram", "it needs another fieldlengthdistribution"
    for patterns, operations in (
        ("*scanlength*", "scan"),
        ("insertfrom", "insert"),
        ("writeallfields blindupdates", "update readmodifywrite"),
        ("readallfields* absentreadfraction", "read scan readmodifywrite"),
        ("requestdistribution zipfian.exponent", "read update scan readmodifywrite delete"),
    ):
        if all(value(f"{operation}proportion") == "0" for operation in operations.split()):
            yield patterns, "no operation of the workload uses it"
