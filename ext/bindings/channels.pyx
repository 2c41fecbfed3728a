# cython: language_level=3
# cython: binding=False, auto_pickle=False
"""Native connections for a scenario's SQL, Redis commands and etcd calls. Types and docstrings are in ``channels.pyi``.

They run on the scenario's event loop. A separate thread would cost two more system calls per request.
"""

cimport cython
from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_FromStringAndSize, PyBytes_GET_SIZE
from cpython.contextvars cimport PyContext_CopyCurrent
from cpython.pycapsule cimport PyCapsule_GetPointer
from libc.stdint cimport int64_t, uint64_t
from libcpp.string cimport string
from libcpp.string_view cimport string_view

from cxx_channels cimport ByteStream, SendBuffer, now_ns

include "future.pxi"
include "delegating_coroutine.pxi"

cdef enum:
    READ_SIZE = 32_768
    WRITE_SIZE = 1 << 20


cdef inline string_view as_string_view(bytes data) noexcept:
    return string_view(PyBytes_AS_STRING(data), PyBytes_GET_SIZE(data))


cdef class PerStatementStats:
    """Counters for one SQL statement or Redis command of an operation."""

    cdef public uint64_t count
    cdef public uint64_t failed
    cdef public int64_t sum_ns
    cdef public int64_t max_ns
    cdef public uint64_t keys_found
    cdef public uint64_t keys_absent
    cdef public uint64_t bytes_read
    cdef public uint64_t bytes_written
    cdef public uint64_t rows_changed

    cpdef record_call(self, int64_t ns, bint has_failed):
        self.count += 1
        self.failed += has_failed
        self.sum_ns += ns
        self.max_ns = max(self.max_ns, ns)


cdef class NativeDbConnection
ctypedef object (*ChannelStep)(NativeDbConnection)


cdef class NativeDbConnection:
    """The base class of native connections. It does the socket I/O and enforces timeouts.

    A subclass implements the wire protocol and tracks the pending requests.
    """

    cdef readonly str server
    cdef readonly bint is_open
    cdef readonly bint has_timed_out
    cdef public object before_closing
    cdef object wire
    cdef ByteStream* stream  # owned by `wire`; use it only while the channel is open
    cdef int fd
    cdef object loop
    cdef ChannelPoller poller
    cdef object context  # the context variables of the job that has opened the connection
    cdef object done_future
    cdef string partial_message  # the received part of an incomplete message
    cdef size_t max_message_bytes
    cdef bint is_blocked  # whether the channel waits for the socket to become writable
    cdef bint will_send  # whether a send is already planned for this event loop iteration
    cdef bint is_draining
    cdef int64_t deadline_ns  # deadline of the oldest pending call; 0 if there is none
    cdef int64_t timeout_ns  # timeout of the oldest pending call
    cdef object timer
    cdef int64_t timer_ns

    cdef attach_socket(self, wire, int fd, str server, size_t max_message_bytes, int64_t max_turn_ns):
        self.wire = wire
        self.stream = <ByteStream*> PyCapsule_GetPointer(wire._cpp_pointer_capsule(), "ycsbpy.ByteStream")
        self.fd = fd
        self.server = server
        self.max_message_bytes = max_message_bytes
        self.loop = _asyncio.get_running_loop()
        self.done_future = make_finished_future(self.loop)
        self.context = PyContext_CopyCurrent()
        self.poller = get_or_create_poller(self.loop, max_turn_ns)
        self.poller.add(self)
        self.is_open = True

    cdef stop_watching_socket(self):
        self.poller.remove(self)
        if not self.loop.is_closed():
            self.loop.remove_reader(self.fd)
            self.loop.remove_writer(self.fd)

    # -- what a subclass provides

    cdef SendBuffer* output(self) except NULL:
        raise NotImplementedError

    cdef Py_ssize_t parse_received_bytes(self, string_view arrived) except -1:
        """Pass received bytes to the codec, and return how many it consumed."""
        raise NotImplementedError

    cdef bint has_last_reply(self) except -1:
        """Return whether the received bytes have answered the last call in flight."""
        raise NotImplementedError

    cdef complete_answered_requests(self):
        """Complete the calls whose responses have arrived, and send the queued calls."""
        raise NotImplementedError

    cdef prepare_deferred_send(self, int64_t sent_ns):
        """Complete the output that the poller is about to send, and start its timeout."""

    cdef bint is_idle(self) except -1:
        """Return whether no call is pending. Only `close_when_idle` needs it."""
        raise NotImplementedError

    cdef fail_pending_requests(self, str error, str detail):
        """Fail all pending calls after the connection was closed."""
        raise NotImplementedError

    # --

    def close(self):
        self.close_with_error("interrupted", "the connection was closed")

    def close_when_idle(self):
        self.is_draining = True
        self.close_if_drained()

    @cython.final
    cdef close_if_drained(self):
        if self.is_draining and self.is_idle():
            self.close()

    @cython.final
    cdef close_with_error(self, str error, str detail):
        if not self.is_open:
            return
        self.is_open = False
        self.stop_watching_socket()
        if self.timer is not None:
            self.timer.cancel()
        before_closing, self.before_closing = self.before_closing, None
        if before_closing is not None:
            before_closing(self)
        self.wire.close()
        self.fail_pending_requests(error, detail)

    @cython.final
    cdef send_soon(self):
        """Send the output together with what other clients add in this event loop iteration."""
        if self.will_send:
            return
        self.will_send = True
        if self.poller.is_deferring_sends:
            self.poller.pending_channels.append(self)
        else:
            self.loop.call_soon(self._send_now)

    def _send_now(self):
        self.will_send = False
        self.prepare_deferred_send(now_ns())
        self.send_output()

    @cython.final
    cdef send_output(self):
        cdef SendBuffer* out = self.output()
        if not self.is_open:
            return
        cdef Py_ssize_t taken = self.stream.write_from(string_view(out.at(0), min(out.size(), <size_t> WRITE_SIZE)))
        if taken < 0:
            return self.close_with_error("connection_lost", self.stream.last_error().decode("utf-8", "replace"))
        out.drop_front(taken)
        cdef bint is_blocked = out.size() != 0 or self.stream.has_unsent_bytes()
        if is_blocked and not self.is_blocked:
            self.loop.add_writer(self.fd, self._on_writable)
        elif self.is_blocked and not is_blocked:
            self.loop.remove_writer(self.fd)
        self.is_blocked = is_blocked

    def _on_writable(self):
        self.send_output()

    @cython.final
    cdef run_in_context(self, ChannelStep step):
        PyContext_Enter(self.context)
        try:
            step(self)
        finally:
            PyContext_Exit(self.context)

    @cython.final
    cdef read_responses(self):
        cdef char[READ_SIZE] buffer
        cdef Py_ssize_t arrived = READ_SIZE
        try:
            # Read until nothing is left, because the event loop does not report what is left in TLS, and uvloop
            # reports a reset only once, even if data precede it. After the last reply, the next write finds the reset.
            while self.is_open and (arrived == READ_SIZE or (arrived != 0 and not self.has_last_reply())):
                arrived = self.stream.read_into(buffer, READ_SIZE)
                if arrived < 0:
                    raise RuntimeError(self.stream.last_error().decode("utf-8", "replace"))
                self.buffer_and_parse(string_view(buffer, arrived))
        except OverflowError:
            return self.close_with_error(
                "result_too_large", f"a result has more than {self.max_message_bytes >> 20} MiB"
            )
        except RuntimeError as error:
            return self.close_with_error("connection_lost", str(error))
        if self.output().size() != 0:
            self.send_output()

    @cython.final
    cdef complete_if_open(self):
        if self.is_open:
            self.complete_answered_requests()

    @cython.final
    cdef int buffer_and_parse(self, string_view arrived) except -1:
        cdef size_t used
        if self.partial_message.empty():
            used = self.parse_received_bytes(arrived)
            self.partial_message.append(arrived.data() + used, arrived.size() - used)
        else:
            self.partial_message.append(arrived.data(), arrived.size())
            self.partial_message.erase(
                0, <size_t> self.parse_received_bytes(
                    string_view(self.partial_message.data(), self.partial_message.size())
                )
            )
        if self.partial_message.size() > self.max_message_bytes:
            raise OverflowError
        return 0

    @cython.final
    cdef set_deadline(self, int64_t sent_ns, int64_t timeout_ns):
        """Set the time at which the oldest pending request times out.

        Restarting a timer for every request would be slow. So a running timer is restarted only if it would fire too
        late.
        """
        self.deadline_ns = sent_ns + timeout_ns
        self.timeout_ns = timeout_ns
        if self.timer is None or self.deadline_ns < self.timer_ns:
            self.arm_deadline_timer()

    @cython.final
    cdef arm_deadline_timer(self):
        if self.timer is not None:
            self.timer.cancel()
        self.timer_ns = self.deadline_ns
        self.timer = self.loop.call_later(max(0.001, (self.deadline_ns - now_ns()) / 1e9), self._check_deadline)

    def _check_deadline(self):
        self.timer = None
        if self.deadline_ns != 0 and self.deadline_ns <= now_ns():
            self.read_responses()  # the response may have arrived while a scenario blocked the event loop
            self.complete_if_open()
        if not self.is_open or self.deadline_ns == 0:
            return
        if self.deadline_ns <= now_ns():
            self.has_timed_out = True
            self.close_with_error("timeout", f"no response within {self.timeout_ns / 1e9:g} s")
        else:
            self.arm_deadline_timer()


include "channel_poller.pxi"
include "sql_channel.pxi"
include "sql_sender.pxi"
include "sql_rows.pxi"
include "redis_channel.pxi"
include "redis_sender.pxi"
include "grpc_channel.pxi"
