"""Tests of the native code for aarch64, cross-compiled and run by QEMU's user mode.

They check that the same operations are drawn bit by bit (GCC fuses multiplications and additions on aarch64 unless this
is disabled), that the code works with unsigned ``char``, and that it uses the right system calls. They cannot check the
weaker memory ordering of aarch64, because the emulator uses this machine's. ThreadSanitizer checks that
(``test_sanitized.py``).
"""

from __future__ import annotations

import ast
import shutil
import subprocess
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from native.programs import compiled
from op_sources import DISTRIBUTIONS, source

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, PHASE_WARMUP

if TYPE_CHECKING:
    from collections.abc import Iterable

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
FUZZ = HERE / "fuzz"
COMPILER = "aarch64-linux-gnu-g++"
EMULATOR = "qemu-aarch64-static" if shutil.which("qemu-aarch64-static") else "qemu-aarch64"
MISSING = [name for name in (COMPILER, EMULATOR) if shutil.which(name) is None]

pytestmark = [
    pytest.mark.long,
    pytest.mark.release,
    pytest.mark.skipif(
        bool(MISSING),
        reason=f"not here: {' and '.join(MISSING)} (Debian has them in g++-aarch64-linux-gnu and qemu-user-static)",
    ),
]

CHECKED = ("-O1", "-D_GLIBCXX_ASSERTIONS")
LENGTHS = ("constant", "uniform", "zipfian", "histogram")
ORDERS = ("ordered", "hashed", "hashed-big-endian")
DOMAINS = (PHASE_LOAD, PHASE_RUN, PHASE_WARMUP)


def flags_of_the_package() -> list[str]:
    """The compiler flags of ``setup.py``, without those that differ between release and debug builds."""
    for statement in ast.parse((ROOT / "setup.py").read_text()).body:
        if isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == "COMPILE":
            return list(ast.literal_eval(statement.value))
    raise AssertionError("setup.py has no COMPILE")


def cross_compiled(*sources: Path, flags: Iterable[str]) -> Path:
    """Compile a program statically, so that it needs no aarch64 libraries."""
    return compiled(*sources, flags=[*flags_of_the_package(), *flags, "-static"], compiler=[COMPILER])


def emulated(program: Path, *arguments: Path) -> str:
    """Run a program in the emulator and return its output. Its exit status must be 0."""
    command = [EMULATOR, *map(str, (program, *arguments))]
    ran = subprocess.run(command, capture_output=True, text=True, check=False, timeout=600)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


@pytest.mark.parametrize("name", ["generators", "recording", "counter", "http2", "kvproto", "engine"])
def test_native(name: str) -> None:
    program = cross_compiled(HERE / f"native_{name}.cpp", flags=CHECKED)
    assert emulated(program).endswith("ok\n")


@pytest.mark.parametrize("target", ["grpc", "hpack", "http2", "kvproto"])
def test_the_corpus_again(target: str, tmp_path: Path) -> None:
    shutil.unpack_archive(FUZZ / "corpus" / f"{target}.zip", tmp_path / "corpus")
    inputs = sorted((tmp_path / "corpus").iterdir())
    program = cross_compiled(FUZZ / "replay.cpp", FUZZ / f"fuzz_{target}.cpp", flags=CHECKED)
    assert emulated(program, *inputs) == f"{len(inputs)} inputs\n"


def digests_here() -> str:
    """The output of ``digests.cpp``, calculated with the native module of this interpreter."""
    lines = []
    for records, lengths, domain in product(range(len(DISTRIBUTIONS)), range(len(LENGTHS)), DOMAINS):
        drawn = source(
            2**60,
            proportions=(0.2, 0.2, 0.2, 0.15, 0.15, 0.1),
            requestdistribution=DISTRIBUTIONS[records],
            scanlengthdistribution="zipfian" if lengths % 2 else "uniform",
            fieldlengthdistribution=LENGTHS[lengths],
            fieldlengthhistogram=(1, 0, 5, 2),
            fieldlengthblocksize=9,
            insertorder=ORDERS[(records + lengths) % 3],
        )
        digest = drawn.compute_workload_checksum(domain, 0, 3000, row=domain != PHASE_WARMUP)
        lines.append(f"{records} {lengths} {domain} {digest}\n")
    return "".join(lines)


def test_the_same_operations_are_drawn() -> None:
    """Keys, lengths and bytes are the same on both architectures with the flags of ``setup.py``."""
    program = cross_compiled(HERE / "digests.cpp", flags=["-O3"])
    assert emulated(program) == digests_here()


def test_a_difference_would_be_seen() -> None:
    """With fused multiplications and additions, which ``setup.py`` disables, other operations are drawn."""
    program = cross_compiled(HERE / "digests.cpp", flags=["-O2", "-ffp-contract=fast"])
    there, here = emulated(program).splitlines(), digests_here().splitlines()
    differing = {DISTRIBUTIONS[int(line[0])] for line, other in zip(there, here, strict=True) if line != other}
    assert {"latest", "exponential"} <= differing < set(DISTRIBUTIONS)
