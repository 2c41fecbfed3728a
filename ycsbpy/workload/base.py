"""The base class of workloads. A workload generates an operation for each operation number.

A workload does no I/O and uses no clock. Its only state is which keys have been inserted. Subclass ``Workload`` to
generate operations in Python. Only ``draw`` is required. The other members declare optional features, and custom
workloads can use them just as the built-in ones do.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

from ycsbpy.config.user_code import signature_of
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import KIND_NAMES

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
    from typing import Self

    from ycsbpy._native.workload import IntegrityChecker, OperationSource
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.engine_adapter import SqlPlanner
    from ycsbpy.measure.load_steps import DataLoadStepPlan
    from ycsbpy.ops import Operation, OpKind, Phase, Result
    from ycsbpy.workload.explain import WorkloadEstimates
    from ycsbpy.workload.key_order import PerKeySequencer


class Fields:
    """Declares the fields that a ``Workload`` uses, which become the columns of an SQL table.

    Assign it to the workload's attribute ``fields``, as in ``fields = Fields("owner", "items", length=200)``.
    ``length`` is that of the longest value; you can leave it out if ``fieldlength`` is enough. A workload that only
    reads declares ``Fields()``.
    """

    def __init__(self, *names: str, length: int = 0) -> None:
        if not all(isinstance(name, str) and name for name in names) or len(set(names)) < len(names):
            raise TypeError(f'Fields takes distinct names, as in Fields("owner", "items"), not {names!r:.80}')
        if not isinstance(length, int) or length < 0:
            raise TypeError(f"the length of Fields must be a whole number from 0, not {length!r:.40}")
        self.names = names
        self.length = length


class Workload(ABC):
    """Generates the operations of a benchmark. Each thread needs its own instance; see ``for_thread``.

    A subclass may also have these two attributes:

    - ``fields``: a ``Fields`` object. Without it, a new SQL table has YCSB's columns, and another field ends the job.
    - ``properties``: a list of ``Property`` objects, as in a driver. ``from_config`` can read their values.
    """

    table: str = "usertable"
    warnings: tuple[str, ...] = ()
    """Warning messages about settings that are valid but probably unintended."""
    batches: bool = False
    """Whether the workload supports a ``batch.size`` above 1. If so, it must implement ``draw_as``, which generates an
    operation of a given type."""
    checks: bool = False
    """Whether ``check`` verifies the data that the database returns."""
    seed: int | None = None
    """The random seed, if the workload implements ``with_seed``."""
    kind_names: Sequence[str] = KIND_NAMES
    """The display name of each operation type, such as ``"READ"``, indexed by ``Operation.kind``. If the workload adds
    operation types with ``own_calls``, append their names."""
    finds_all: bool = True
    """Whether the workload asks only for records that should exist, so that too many "not found" results fail the run.

    Set it to ``False`` if the workload is meant to miss, for example because it deletes. A class that does not set it
    may miss 1 %. One that sets it to ``True`` may miss nothing that a complete load has written.
    """
    needs_load: bool = False
    """Whether to reject a run on a table that was never loaded. Set this if the run's operations would appear to
    succeed on an empty table."""
    absent_share: float = 0.0
    """The fraction of reads that deliberately request a nonexistent key. For these reads, "not found" is a success.

    If you set this, implement ``asks_for_absent`` to identify these reads. Also append a name such as ``"READ_ABSENT"``
    to ``kind_names``; the report lists the reads under that name.
    """
    blind_updates: bool = False
    """Whether an update replaces the record without reading it, like an insert."""
    appends_from: int = 0
    """The record number at which a run starts inserting new records, or 0 if it inserts none.

    Earlier runs may have used this number already. So if you set it, also implement ``key``, with which ycsbpy looks
    for the first unused number, and ``with_inserts_from``, which makes the inserts start there.
    """
    describes_table: bool = False
    """Whether a load stores metadata about its table in the database.

    Later runs read the record count and format from the metadata, and ``--resume`` reads the load's progress. If you
    set this, implement ``loaded_operations``, and make the load begin with record ``insertstart``.
    """
    checks_table: bool = False
    """Whether the workload can verify its table's data with ``check_table``. The commands ``ycsbpy verify data`` and
    ``ycsbpy chaos`` (fault injection) use this."""
    key_order: PerKeySequencer | None = None
    """If set, operations on the same key run in the order in which they were generated, even with many concurrent
    clients."""
    native_source: OperationSource | None = None
    """An optional native generator of operations. The native engine can use it without calling the workload's
    methods."""
    strict_data: IntegrityChecker | None = None
    """The verifier for ``dataintegrity=strict``. It tags and logs each value that the native engine writes, and checks
    reads against that log."""

    @classmethod
    def from_config(cls, config: Config, seed: int) -> Self:
        """Create the workload from properties. By default the class is called without arguments. Raises ``UsageError``
        if the properties are invalid."""
        try:
            signature_of(cls).bind()
        except TypeError as error:
            raise UsageError(f"workload: {cls.__name__} needs arguments ({error}); define from_config") from error
        return cls()

    @abstractmethod
    def draw(self, phase: Phase, number: int) -> Operation:
        """Generate operation ``number`` (from 0) of a phase.

        For reproducible runs, the operation must depend only on the seed, the phase and the number. As an exception,
        inserts may take their keys from a counter.
        """

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        """Generate operation ``number``, forcing its type to ``kind``. This is used to fill a batch, whose operations
        must all have the same type."""
        raise NotSupportedError(f"batch.size: {type(self).__name__} generates no batches; leave the setting out")

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:  # noqa: B027  optional
        """Called when an operation has finished. A workload can use this to learn which inserted records are ready to
        be read."""

    def check(self, operation: Operation, result: Result) -> str:
        """Check the data of a result that is ``OK`` or ``NOT_FOUND``. Return one line that describes the error, or an
        empty string."""
        return ""

    def asks_for_absent(self, operation: Operation) -> bool:
        """Whether an operation deliberately reads a nonexistent key, to measure negative lookups."""
        return False

    def for_thread(self) -> Self:
        """Return an instance for use on another thread. It must share this workload's record of inserted keys. A
        thread-safe workload returns itself."""
        return self

    def operation_names(self, phase: Phase) -> Sequence[str]:
        """Return the names of the operations that can occur in a phase. A workload without a load returns none for the
        load phase."""
        return self.kind_names

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        """Return async functions that execute operations in place of the driver's standard methods, keyed by
        ``Operation.kind``. New kinds can be added too.

        Raises ``NotSupportedError`` if the driver lacks a feature that the functions need.
        """
        return {}

    async def check_table(self, driver: DriverBase, say: Callable[[str], None]) -> str:
        """Verify the table's data while no writes are running, and return a one-line summary.

        Raises ``DataIntegrityError`` if the data are wrong. ``say`` receives progress messages.
        """
        raise NotSupportedError(f"{type(self).__name__} has no check of its data")

    def dry_run(self, commands: Collection[str]) -> Iterable[str]:
        """Return lines that describe what ``load``, ``run`` or both would do, for ``--dry-run`` and ``explain``."""
        return [f"workload {type(self).__name__} creates its operations in Python"]

    def explanation(self) -> WorkloadEstimates | None:
        """Return estimates of the data size, operation mix and key skew, for ``--dry-run`` to show. Return ``None`` if
        there are no estimates; the text from the ``dry_run`` method is then shown."""
        return None

    def with_seed(self, seed: int) -> Self:
        """Return a version of this workload with a different random seed, so that consecutive runs do not request the
        same keys."""
        return self

    def key(self, number: int) -> bytes:
        """Return the key of a record, without the table's name."""
        raise NotSupportedError(f"{type(self).__name__} does not number its records; define key")

    def with_inserts_from(self, number: int) -> Self:
        """Return a version of this workload whose inserts start at record ``number``."""
        raise NotSupportedError(f"{type(self).__name__} has appends_from; define with_inserts_from")

    def loaded_operations(self) -> int:
        """Return how many records this process has loaded, up to its first failed or unfinished insert."""
        return 0

    def load_keys(self) -> Sequence[bytes]:
        """Return a uniform sample of the keys that a load writes, from which ``--pre-split`` chooses split points. Do
        not prefix the keys with the table name."""
        return ()

    def load_bytes(self) -> int:
        """Estimate the bytes of keys and values that the whole load writes; 0 if unknown."""
        return 0

    def sets_ttl(self, phase: Phase) -> bool:
        """Whether a phase is known to set TTLs on its writes. If so, a cluster without TTL support is rejected."""
        return False


class PhaseHooks:
    """What a phase asks of ycsbpy's own workloads, such as scenarios, beyond the public ``Workload``."""

    load_step_sizes: tuple[DataLoadStepPlan, ...] | None = None
    """The record count and batch size of each step, if this is a scenario's load."""
    sql_scenario_name: str = ""
    """The scenario's name if this workload is a scenario on an SQL server; otherwise empty."""
    tpmc_operation: str = ""
    """The operation whose rate per minute is reported as tpmC."""
    generates_ops_lazily: bool = False
    """Whether each operation is generated just before it is sent, rather than in advance.

    Set this if every generated operation must be sent: pregenerated operations are discarded when the phase ends. Not
    supported for workloads that preserve the order of operations on each key.
    """

    @property
    def samples_loaded_rows(self) -> bool:
        """Whether this is a scenario whose runs ask only for keys that its load has written, and look up a sample."""
        return False

    @property
    def records_left(self) -> tuple[int, ...]:
        """How many of how many rows that sample has found before the run; empty if there was none."""
        return ()

    def loaded_record_counts(self) -> Mapping[str, int]:
        """Return how many records each user-defined ``@scenario.load`` function has written so far, by function name.
        Empty unless such functions are loading data in batches."""
        return {}

    def is_safe_to_retry(self, operation: Operation, result: Result) -> bool:
        """Whether a load may retry a custom operation after a transient error. Even a failed call may have been partly
        applied."""
        return False

    def reads_no_sql_values(self, driver: DriverBase, phase: Phase) -> bool:
        """Whether all of the phase's operations declare that they read no values, on a database with SQL. The driver
        need not be open."""
        return False

    def create_sql_planner(self, driver: DriverBase, phase: Phase) -> SqlPlanner:
        """Return the planner for such a phase. Raises ``UnsupportedByNativeEngineError`` if an operation needs Python
        for another reason."""
        raise NotImplementedError

    async def before_phase(self, driver: DriverBase, phase: Phase) -> None:
        """Called before a phase's clients connect, so that the workload can fetch data that its operations need."""

    async def try_open_client_sessions(self, driver: DriverBase, phase: Phase, clients: int) -> bool:
        """Called before a phase is timed, so that the workload can connect its own clients. Return True if it did, or
        False to leave connecting to the driver."""
        return False

    async def sample_loaded_rows(self, driver: DriverBase) -> tuple[int, ...]:
        """Look up a sample of the loaded rows now. Return how many of how many were found, or nothing if the workload
        has no such sample."""
        return ()


def declares_finds_all(workload: Workload) -> bool:
    """Return whether a workload has set ``finds_all`` itself, instead of inheriting the default."""
    owners = (workload, *type(workload).__mro__)
    return any("finds_all" in vars(owner) for owner in owners if owner is not Workload)


def hooks_of(workload: Workload) -> PhaseHooks:
    """Return a workload's hooks, or the defaults if it has none."""
    return workload if isinstance(workload, PhaseHooks) else PhaseHooks()
