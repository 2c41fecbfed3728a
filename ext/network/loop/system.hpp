// What the event loop needs from the operating system. `system_linux.hpp` uses what only Linux has, and
// `system_portable.hpp` only what macOS has too. Both define the same names:
//
//   Event, kReadable, kWritable, kFailed, Poller   wait for sockets
//   Nudge                                          wakes a waiting reactor from another thread
//   open_socket, accept_from, kSendFlags           non-blocking sockets that programs started by us do not inherit, and
//                                                  that raise no signal when the peer is gone
//   allow_blocking_reads                           lets a thread wait in `recv`, where the system supports it
//   limit_silence                                  closes a connection whose peer does not acknowledge sent data
//   kMonotonic                                     the clock of Python's time.monotonic_ns()
//   cpu_wait_ns                                    how long this thread waited for a CPU
//
// YCSBPY_PORTABLE=1 selects the portable version on Linux too, for tests.
#pragma once

#if defined(__linux__) && !YCSBPY_PORTABLE
#include "network/loop/system_linux.hpp"
#else
#include "network/loop/system_portable.hpp"
#endif
