"""Compiles the native test programs with sanitizers and runs them.

They need the compiler that built the package (``$CXX`` or ``c++``) and the libraries of its sanitizers. Compiling takes
most of their time, so few are optimised, and the gate builds only the one that guards acknowledged writes.
``.ci/run full`` builds all, and tests the whole engine with the memory sanitizers and poll(2).
"""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from native.programs import compiled, unusable

pytestmark = pytest.mark.long

HERE = Path(__file__).parent
MEMORY = (
    "-g1", "-fsanitize=address,undefined,float-cast-overflow", "-fno-sanitize-recover=all", "-D_GLIBCXX_ASSERTIONS",
    "-no-pie",
)  # fmt: skip
THREADS = ("-g1", "-fsanitize=thread")
PLAIN = ()
POLL = (*PLAIN, "-DYCSBPY_PORTABLE=1")
TLS = "-DYCSBPY_TLS=1"
OPENSSL = ("-lssl", "-lcrypto")
USES_OPENSSL = "#include <openssl/ssl.h>\nint main() { return SSL_CTX_new(TLS_client_method()) == nullptr; }\n"


@pytest.mark.parametrize(
    ("name", "flags"),
    [
        pytest.param("native_engine", MEMORY, id="engine-memory"),
        pytest.param("native_engine", (*THREADS, "-O1"), id="engine-threads"),
        pytest.param("native_engine", POLL, id="engine-poll"),
        pytest.param("native_generators", MEMORY, id="generators-memory"),
        pytest.param("native_recording", MEMORY, id="recording-memory"),
        pytest.param("native_recording", THREADS, id="recording-threads"),
        pytest.param("native_http2", MEMORY, id="http2-memory"),
        pytest.param("native_kvproto", MEMORY, id="kvproto-memory"),
        pytest.param("native_etcd", MEMORY, id="etcd-memory"),
        pytest.param("native_regions", (*MEMORY, "-O1"), id="regions-memory"),
        pytest.param("native_regions", (*THREADS, "-O1"), id="regions-threads"),
        pytest.param("native_clock", MEMORY, id="clock-memory"),
        pytest.param("native_clock", PLAIN, id="clock"),
        pytest.param("native_clock", POLL, id="clock-poll"),
        pytest.param("native_servers", MEMORY, id="servers-memory"),
        pytest.param("native_servers", THREADS, id="servers-threads"),
        pytest.param("native_sql", MEMORY, id="sql-memory"),
        pytest.param("native_redis", MEMORY, id="redis-memory"),
        pytest.param("native_tls", (*MEMORY, TLS), id="tls-memory"),
        pytest.param("native_counter", MEMORY, id="counter-memory"),
        pytest.param("native_counter", THREADS, id="counter-threads"),
        pytest.param("native_queue", MEMORY, id="queue-memory"),
        pytest.param("native_queue", THREADS, id="queue-threads"),
        pytest.param("native_integrity", MEMORY, id="integrity-memory"),
        pytest.param("native_integrity", THREADS, id="integrity-threads"),
    ],
)
@pytest.mark.in_ci_with(name=["native_integrity"], flags=[THREADS])
def test_native(name: str, flags: tuple[str, ...]) -> None:
    if reason := unusable(*(flag for flag in flags if flag != TLS)):
        pytest.skip(f"{' '.join(flags)} does not work here: {reason}")
    libraries = OPENSSL if TLS in flags else ()
    if libraries and unusable(libraries=libraries, source=USES_OPENSSL):
        pytest.skip("OpenSSL's headers are not here, so the engine has no TLS either")
    program = compiled(HERE / f"{name}.cpp", flags=flags, libraries=libraries)
    ran = subprocess.run([program], capture_output=True, text=True, check=False, timeout=600)
    assert ran.returncode == 0, f"{name}: {ran.stderr}"
    assert ran.stdout.endswith("ok\n")
