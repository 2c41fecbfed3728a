"""Samples the functions of a pair's stores, for ``--functions``, under names that are the same in two builds.

Sampling can cost a store much of its throughput. So it happens in further turns, with jobs of their own, after the
turns that give the verdict.
"""

import asyncio
import re
import shutil
from collections import Counter, defaultdict
from contextlib import ExitStack, asynccontextmanager, suppress
from functools import partial
from pathlib import Path, PurePath
from typing import TYPE_CHECKING, Self

from ycsbpy.drivers.abilities import BuiltFromSource
from ycsbpy.errors import YcsbpyError
from ycsbpy.experiment.side_report import count_operations
from ycsbpy.experiment.turns import SideError, finish_all, run_in_turns
from ycsbpy.processes.perf import Recording, check_kernel_can_be_sampled
from ycsbpy.report.sweep.function_samples import CLIENT, KERNEL, STORE, FunctionSamples

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.experiment.own_store import OwnStore
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.processes.perf import Location
    from ycsbpy.runner.stop import StopSignal

_COMPILERS_ADDITIONS = re.compile(
    r"""
      \ \[clone\ [^]]*]                                               # C++: a copy that GCC has specialised
    | (?:\.(?:isra|part|constprop|cold|lto_priv|localalias|llvm|__uniq|specialized|abi0|abiinternal)
        | \.(?:func|gowrap|deferwrap)\d+ | -range\d+ | -fm            # Go numbers the closures of a function
        | \.\d+
      )+$
    | ::h[0-9a-f]{16}\b | 17h[0-9a-f]{16}(?=E) | \[[0-9a-f]{12,16}]   # Rust's hashes: plain, mangled, and of crates
    | ^_cgo(?:exp)?_[0-9a-f]{12}_                                     # cgo's hash of a package
    | @@[A-Z][\w.]*$                                                  # a symbol's version
    """,
    re.VERBOSE,
)
_CPP_PARAMETERS = re.compile(r"(?<=[^\s:.<(,])(?<!lambda)(?<!\boperator)\(.*\)(?: const| volatile| &&?)*$")
_RUST_V0_HASHES = re.compile(r"(?<=C)s[0-9A-Za-z]{1,11}_|(?<=B)[0-9A-Za-z]{0,3}_")
"""In a name that is still mangled: the crates' hashes, and references to positions, which depend on their lengths."""
_LIBRARY_VERSION = re.compile(r"(?<=\.so)[.\d]+$")
_GENERATED_CODE = re.compile(r".*/perf-\d+\.map$|//anon")
_OUR_GO_FUNCTION = re.compile(r"(?:main\.|_cgo).*ycsbpy|ycsbpy")
"""Every name in ``bridge.go`` has this word."""
_OUR_EXTENSIONS = Path(__file__).resolve().parents[1] / "_native"
_PYTHONS_FILE = re.compile(r"^(?:lib)?python\d|\.cpython-\d")


class FunctionSampler:
    """Samples each pair of a sweep, and keeps the latest recording of each side in ``folder``."""

    def __init__(self, folder: Path, stop: StopSignal, notify: Notify, *, is_user_only: bool) -> None:
        self._folder = folder
        self._stop = stop
        self._notify = notify
        self._is_user_only = is_user_only

    @classmethod
    async def create(cls, folder: Path, stop: StopSignal, notify: Notify) -> Self:
        """Find out what ``perf`` may sample. Raises ``UsageError`` if it is missing or not permitted."""
        return cls(folder, stop, notify, is_user_only=not await asyncio.to_thread(check_kernel_can_be_sampled))

    async def sample(self, jobs: Sequence[Job], stores: Sequence[OwnStore]) -> list[FunctionSamples] | None:
        """Return the samples of both sides, or ``None`` after a stop. A failure is a result, and spoils no verdict."""
        try:
            with ExitStack() as stack:
                for store in stores:
                    stack.enter_context(store.blaming_ended_server())
                return await self._sample(jobs, stores)
        except YcsbpyError as error:
            if self._stop.reason:
                return None
            self._notify(f"the functions were not sampled: {error}")
            return [FunctionSamples(failure=str(error))] * len(stores)

    async def _sample(self, jobs: Sequence[Job], stores: Sequence[OwnStore]) -> list[FunctionSamples] | None:
        recordings = [Recording(store.supervisor, is_user_only=self._is_user_only) for store in stores]
        try:  # the first jobs have said all that matters; these would only add that the table has changed since
            results = await run_in_turns(
                jobs, stores, self._stop, lambda _: None, may_repeat=False, around_turns=partial(_recorded, recordings)
            )
        except SideError as failure:
            raise failure.error from None
        if results is None:
            return None
        sides = zip(recordings, results, stores, strict=True)
        return await finish_all(asyncio.to_thread(self._read_and_keep, *side) for side in sides)

    def _read_and_keep(self, recording: Recording, result: SideResult, store: OwnStore) -> FunctionSamples:
        recorded = recording.read_samples()
        counts: dict[str, Counter[str]] = defaultdict(Counter)
        is_binding = isinstance(store.run.case.job.declared_database, BuiltFromSource)
        for location, count in recorded.counts.items():
            owner = function_owner(location, is_embedded=store.server is None, is_binding=is_binding)
            counts[owner][function_name(location)] += count
        samples = FunctionSamples(
            operations=count_operations(result.document),
            period_ns=recorded.period_ns,
            cpu_ns=result.usage.cpu_ns,
            user_ns=result.usage.user_ns,
            context_switches=recorded.context_switches,
            unsampled_ns=recorded.unsampled_ns,
            is_user_only=self._is_user_only,
            counts={owner: dict(by_name.most_common()) for owner, by_name in counts.items()},
        )
        kept = self._folder / store.run.recording_file_name
        if samples.is_complete or not kept.exists():
            with suppress(OSError):  # the counts matter more
                shutil.move(recording.file, kept)
        return samples


@asynccontextmanager
async def _recorded(recordings: Sequence[Recording], pids: Sequence[list[int]]) -> AsyncIterator[None]:
    try:
        await finish_all(asyncio.to_thread(one.attach, each) for one, each in zip(recordings, pids, strict=True))
        yield
    finally:
        await finish_all(asyncio.to_thread(one.stop) for one in recordings)


def function_name(location: Location) -> str:
    """Return a symbol without what a compiler has added. Code without symbols gets its file's name, in brackets."""
    if location.symbol:
        name = _CPP_PARAMETERS.sub("", _COMPILERS_ADDITIONS.sub("", location.symbol)) or location.symbol
        return _RUST_V0_HASHES.sub("", name) if name.startswith("_R") else name
    if location.is_in_kernel:
        return "[kernel]"
    if _GENERATED_CODE.match(location.file):
        return "[generated code]"
    file = PurePath(location.file.removesuffix(" (deleted)")).name
    return f"[{_LIBRARY_VERSION.sub('', file).strip('[]')}]"


def function_owner(location: Location, *, is_embedded: bool, is_binding: bool = False) -> str:
    """Return whose function it is. An embedded store shares its process with the client.

    Beside a binding of go-ycsb, Python runs only the client.
    """
    if location.is_in_kernel:
        return KERNEL
    if is_embedded and is_binding and _PYTHONS_FILE.search(PurePath(location.file).name):
        return CLIENT
    is_ours = Path(location.file).parent == _OUR_EXTENSIONS or _OUR_GO_FUNCTION.match(location.symbol)
    return CLIENT if is_embedded and is_ours else STORE
