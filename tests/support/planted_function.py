"""Plants a function in any server that reads from sockets, as a truth for ``sweep --functions``.

    LD_PRELOAD=planted.so PLANTED_SHARE=0.01 redis-server

The function ``planted_work`` then adds that share to the CPU time of each thread that calls ``read``.
"""

import subprocess
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

NAME = "planted_work"
_SOURCE = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/types.h>
#include <time.h>

static double seconds(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec + now.tv_nsec / 1e9;
}

__attribute__((noinline)) void planted_work(double duration) {
    for (double end = seconds(CLOCK_MONOTONIC) + duration; seconds(CLOCK_MONOTONIC) < end;) {
        for (volatile int step = 0; step < 1000; step++) {
        }
    }
}

ssize_t read(int descriptor, void *buffer, size_t size) {
    static __thread ssize_t (*original)(int, void *, size_t);
    static __thread unsigned calls;
    static __thread double paid_until;
    if (++calls % 512 == 0) {
        planted_work(atof(getenv("PLANTED_SHARE")) * (seconds(CLOCK_THREAD_CPUTIME_ID) - paid_until));
        paid_until = seconds(CLOCK_THREAD_CPUTIME_ID);
    }
    if (!original) {
        original = dlsym(RTLD_NEXT, "read");
    }
    return original(descriptor, buffer, size);
}
"""


def build_prefix(folder: Path) -> str:
    """Compile the library, and return the words to put before a server. The sweep varies ``env.share``."""
    library = folder / "planted.so"
    command = ["cc", "-O2", "-shared", "-fPIC", "-x", "c", "-", "-o", library, "-ldl"]
    subprocess.run(command, input=_SOURCE, text=True, check=True)
    return f"LD_PRELOAD={library} PLANTED_SHARE=$SWEEP_SHARE"
