"""The base class of workloads. A workload creates an operation for each operation number.

It does no I/O and uses no clock. Its only state is which keys have been inserted. Subclass ``Workload`` to create each
operation in Python. Only ``draw`` is required. With the other members a workload says what it does, and commands ask
nothing else: the built-in workloads have no powers that yours cannot have.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from inspect import signature
from typing import TYPE_CHECKING

from ycsbpy.deprecated import keep_old_names
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import KIND_NAMES

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
    from typing import Self

    from ycsbpy._native.workload import OperationSource, StrictData
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.native_path import SingleStatements
    from ycsbpy.measure.load_steps import StepSize
    from ycsbpy.ops import Operation, OpKind, Phase, Result
    from ycsbpy.workload.explain import Explanation
    from ycsbpy.workload.key_order import KeyOrder

__all__ = ["Workload"]


class Workload(ABC):
    """Creates operations. Each thread needs an object of its own, see ``for_thread``."""

    table: str = "usertable"
    warnings: tuple[str, ...] = ()
    """One line for each setting that works but is probably not intended."""
    batches: bool = False
    """Whether ``draw_as`` is implemented, which ``batch.size`` needs."""
    checks: bool = False
    """Whether the data of answers are checked by ``check``."""
    seed: int | None = None
    """The seed of its random choices, if it has ``with_seed``."""
    kind_names: Sequence[str] = KIND_NAMES
    """The name of each ``Operation.kind`` in results. Append names for kinds that ``own_calls`` does."""
    finds_all: bool = False
    """Whether each record that a run asks for must exist, unless records expire. A run that misses many then fails."""
    needs_load: bool = False
    """Whether a run is refused on a table that was never loaded, since absent keys would not show that."""
    absent_share: float = 0.0
    """The share of reads that ask for an absent key on purpose (``asks_for_absent``). They succeed without a record,
    and count under the last of ``kind_names``."""
    blind_updates: bool = False
    """Whether an update replaces the record without reading it, like an insert."""
    appends_from: int = 0
    """If a run inserts numbered records after the loaded ones: the first number. With ``key`` and
    ``with_inserts_from``, it then begins after the records of earlier runs."""
    describes_table: bool = False
    """Whether a load stores its properties and its progress in the database, for later commands and ``--resume``. Its
    operation 0 must then write the record ``insertstart``, and it needs ``loaded_operations``."""
    checks_table: bool = False
    """Whether ``check_table`` is implemented, which ``verify data`` and ``chaos`` then call."""
    key_order: KeyOrder | None = None
    """If set, operations on one key run in the order of their numbers, with any number of clients."""
    native_source: OperationSource | None = None
    """If set, the native engine may draw from this, and call no method of the workload."""
    strict_data: StrictData | None = None
    """Stamps, logs and checks what the native engine writes and reads, with ``dataintegrity=strict``."""
    _ycsbpy_steps: tuple[StepSize, ...] | None = None
    """The steps of a load that forms its own blocks."""
    _ycsbpy_sql_scenario: str = ""
    """The name of a scenario whose ``own_calls`` go to an SQL server."""
    _ycsbpy_tpmc_operation: str = ""
    """The operation whose rate per minute is reported as tpmC."""
    _ycsbpy_draws_late: bool = False
    """Whether clients in Python draw an operation only when it begins, instead of before they wait for its time.
    This cannot be combined with ``key_order``."""

    @classmethod
    def from_config(cls, config: Config, seed: int) -> Self:
        """Create the workload from properties. By default the class is called without arguments. Raises ``UsageError``
        if the properties are invalid."""
        try:
            signature(cls).bind()
        except TypeError as error:
            raise UsageError(f"workload: {cls.__name__} needs arguments ({error}); define from_config") from error
        return cls()

    @abstractmethod
    def draw(self, phase: Phase, number: int) -> Operation:
        """Return operation ``number`` (from 0) of a phase. It must depend only on the seed, the phase and the number.
        Only the keys of inserts are assigned in the order of the calls."""

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        """Return operation ``number`` with the given kind. All operations of a batch have the kind of the first one."""
        raise NotSupportedError(f"batch.size: {type(self).__name__} generates no batches; write 1")

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:  # noqa: B027  optional
        """An operation ended. If it is an insert with the outcome ``OK``, later operations may read the record."""

    def check(self, operation: Operation, result: Result) -> str:
        """Check the data of a result that is ``OK`` or ``NOT_FOUND``. Return one line that describes the error, or an
        empty string."""
        return ""

    def asks_for_absent(self, operation: Operation) -> bool:
        """Whether an operation reads a key that is meant not to exist."""
        return False

    def for_thread(self) -> Self:
        """Return a workload for another thread that shares the inserted keys. A thread-safe one returns itself."""
        return self

    def operation_names(self, phase: Phase) -> Sequence[str]:
        """The names of the operations that can occur in a phase. A workload without a load has none for it."""
        return self.kind_names

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        """The kinds of operations that are not the driver's method of that name, each with the function that does it.
        Raises ``NotSupportedError`` if the driver lacks what they need."""
        return {}

    async def check_table(self, driver: DriverBase, say: Callable[[str], None]) -> str:
        """Check the data while nothing writes them, and return one line about what holds. Raises
        ``DataIntegrityError`` if they are wrong. ``say`` shows progress."""
        raise NotSupportedError(f"{type(self).__name__} has no check of its data")

    def dry_run(self, commands: Collection[str]) -> Iterable[str]:
        """Lines about what ``load``, ``run`` or both would do, for ``--dry-run`` and ``explain``."""
        return [f"workload {type(self).__name__} creates its operations in Python"]

    def explanation(self) -> Explanation | None:
        """The sizes, the mix and the skew. If there are such figures, they are shown instead of ``dry_run``."""
        return None

    def with_seed(self, seed: int) -> Self:
        """Return this workload with other random choices, so that the steps of a search do not repeat their keys."""
        return self

    def key(self, number: int) -> bytes:
        """Return the key of a record, without the table's name."""
        raise NotSupportedError(f"{type(self).__name__} does not number its records; define key")

    def with_inserts_from(self, number: int) -> Self:
        """Return this workload with ``number`` as the first record that a run inserts."""
        raise NotSupportedError(f"{type(self).__name__} has appends_from; define with_inserts_from")

    def loaded_operations(self) -> int:
        """How many of this load generator's first records are loaded, up to the first one that may be missing."""
        return 0

    def load_keys(self) -> Sequence[bytes]:
        """An even sample of the keys that a load writes, without the table's name. ``--pre-split`` needs it."""
        return ()

    def load_bytes(self) -> int:
        """About how many bytes of keys and values the whole load writes; 0 if that is not known."""
        return 0

    def sets_ttl(self, phase: Phase) -> bool:
        """Whether a phase is known to write with times to live of its own. A cluster without them is then refused."""
        return False

    def _ycsbpy_for_load(self) -> Workload:
        """The workload that loads the records which this one runs on."""
        return self

    def _ycsbpy_records_by_kind(self) -> Mapping[str, int]:
        """The records in the successful operations so far, if the workload forms its own blocks."""
        return {}

    def _ycsbpy_is_safe_to_retry(self, operation: Operation, result: Result) -> bool:
        """Whether a load may repeat one of the ``own_calls`` after a transient error. Even a failed call may have
        been applied in part."""
        return False

    def _ycsbpy_seed_values(self, seed: int) -> None:  # noqa: B027  optional
        """Give the values other bytes from now on, and change nothing else. At first, this seed is 0."""

    def _ycsbpy_single_statements(self, driver: DriverBase, phase: Phase) -> SingleStatements | None:
        """The statements that the native engine can send instead of ``own_calls``. The driver need not be open."""
        return None

    async def _ycsbpy_before_phase(self, driver: DriverBase, phase: Phase) -> None:  # noqa: B027  optional
        """Read what the operations need from the database, before the clients of a phase connect on either path."""

    async def _ycsbpy_connect(self, driver: DriverBase, phase: Phase, clients: int) -> bool:
        """Get ready for a phase, before its clock starts. Return whether this has connected the clients."""
        return False

    def _ycsbpy_check_driver(self, driver: DriverBase) -> None:  # noqa: B027  optional
        """Raise what ``own_calls`` would, for a driver that need not be open."""


keep_old_names(__name__)
