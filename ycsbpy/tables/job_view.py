"""Type definitions that let the ``tables`` package use a ``Job`` without importing the higher-level ``jobs``
package."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol

from ycsbpy.measure.problems import Problem

if TYPE_CHECKING:
    from ycsbpy.config import Command, Config
    from ycsbpy.config.settings import RunSettings
    from ycsbpy.measure.overview import IngestMethod
    from ycsbpy.workload.base import Workload

ProblemCallback = Callable[[Problem], None]
"""A callback that shows a problem now, and keeps it for the report."""


class ReadOnlyJobView(Protocol):
    """A read-only interface to a benchmark job (a load or a run). See ``Job`` for the meaning of each property."""

    @property
    def command(self) -> Command: ...
    @property
    def config(self) -> Config: ...
    @property
    def settings(self) -> RunSettings: ...
    @property
    def workload(self) -> Workload: ...
    @property
    def seed(self) -> int: ...
    @property
    def needs_existing_data(self) -> bool: ...
    @property
    def can_remake_workload(self) -> bool: ...
    @property
    def config_matches_workload(self) -> bool: ...
    @property
    def expects_all_records_to_exist(self) -> bool: ...
    @property
    def drops_table(self) -> bool: ...
    @property
    def ingest_method(self) -> IngestMethod | None: ...
    @property
    def loads_by_key_ranges(self) -> bool: ...
    @property
    def may_write(self) -> bool: ...
