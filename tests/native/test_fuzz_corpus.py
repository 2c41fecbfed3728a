"""The inputs that the fuzzers found, replayed: each of them once took a new path through the code.

``zip -j tests/native/fuzz/corpus/http2.zip FILE`` adds an input to those of the target ``fuzz_http2``. To look for
more, with clang and its libFuzzer:

    clang++ -std=c++23 -O1 -g -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all -Iext -Itests/native \
        tests/native/fuzz/fuzz_http2.cpp -o fuzz_http2
    unzip -q tests/native/fuzz/corpus/http2.zip -d known
    mkdir work smaller
    ./fuzz_http2 -max_len=4096 work known
    ./fuzz_http2 -merge=1 smaller known work    # the inputs worth keeping
"""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest
from native.http2_harness import build

pytestmark = pytest.mark.long

FUZZ = Path(__file__).parent / "fuzz"
TARGETS = sorted(path.stem.removeprefix("fuzz_") for path in FUZZ.glob("fuzz_*.cpp"))
IN_CI = ("hpack",)
"""The others take long to compile. Their code has other tests under sanitizers in CI."""


@pytest.mark.parametrize(
    "target", [pytest.param(name, marks=() if name in IN_CI else pytest.mark.release) for name in TARGETS]
)
@pytest.mark.release
def test_the_corpus_again(target: str, tmp_path: Path) -> None:
    shutil.unpack_archive(FUZZ / "corpus" / f"{target}.zip", tmp_path)
    inputs = sorted(tmp_path.iterdir())
    assert len(inputs) >= 50
    program = build(FUZZ / "replay.cpp", FUZZ / f"fuzz_{target}.cpp")
    ran = subprocess.run([program, *inputs], capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stderr
    assert ran.stdout == f"{len(inputs)} inputs\n"


@pytest.mark.release
def test_a_failure_is_seen(tmp_path: Path) -> None:
    """The replay ends with an error where a target does."""
    target = tmp_path / "fuzz_failing.cpp"
    target.write_text(
        '#include "check.hpp"\n#include <cstdint>\n#include <cstddef>\n'
        'extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {\n'
        "    CHECK(size == 0 || data[0] != 7);\n    return 0;\n}\n"
    )
    program = build(FUZZ / "replay.cpp", target)
    for byte, good in ((6, True), (7, False)):
        (tmp_path / "input").write_bytes(bytes([byte]))
        ran = subprocess.run([program, tmp_path / "input"], capture_output=True, check=False)
        assert (ran.returncode == 0) == good
