// The operating system interface of the event loop. `system_linux.hpp` uses Linux-only calls, and `system_portable.hpp`
// also works on macOS. Both define:
//
//   `Event`, `kReadable`, `kWritable`, `kFailed`, `Poller`: wait for sockets
//   `Waker`: wakes a waiting reactor from another thread
//   `open_socket`, `accept_from`, `kSendFlags`: non-blocking, close-on-exec sockets that raise no SIGPIPE
//   `allow_blocking_reads`: lets a thread wait in `recv`, where the system supports it
//   `set_ack_timeout`: closes a connection whose peer does not acknowledge sent data
//   `kMonotonic`: the clock of Python's time.monotonic_ns()
//   `cpu_wait_ns`: how long this thread waited for a CPU
//
// YCSBPY_PORTABLE=1 selects the portable version on Linux too, for tests.
#pragma once

#if defined(__linux__) && !YCSBPY_PORTABLE
#include "network/loop/system_linux.hpp"
#else
#include "network/loop/system_portable.hpp"
#endif
