# A connection to Redis that many clients share. Part of channels.pyx. Validation, routing and error handling are in
# ycsbpy/databases/redis/sessions.py.

from cxx_channels cimport ScenarioReplyParser, ReplyKind, write_length_header, write_bulk_string

import numbers as _numbers
from collections import deque as _deque

cdef enum:
    MAX_RETAINED_BYTES = 1 << 20

cdef SendBuffer encode_buffer  # scratch buffer; only used while the GIL is held


cpdef bytes encode_argument(word):
    kind = type(word)
    if kind is bytes:
        return word
    if isinstance(word, str):
        return str.encode(word)
    if kind is int or (kind is not bool and isinstance(word, _numbers.Integral)):
        return str(int(word)).encode()
    if isinstance(word, float):
        return float.__repr__(word).encode()
    if isinstance(word, (bytes, bytearray, memoryview)):
        return bytes(word)
    if isinstance(word, _Decimal):
        return format(word, "f").encode()
    hint = "; write * before it to pass its items" if isinstance(word, (list, tuple)) else ""
    raise TypeError(f"a word of a command must be str, bytes or a number, not {kind.__name__}{hint}")


def encode_command(words):
    cdef list plain = [word if type(word) is str else encode_argument(word) for word in words]
    cdef Py_ssize_t size = 0
    cdef const char* data
    encode_buffer.clear()
    write_length_header(encode_buffer, b"*", len(plain))
    for word in plain:
        if type(word) is str:
            data = PyUnicode_AsUTF8AndSize(word, &size)
            write_bulk_string(encode_buffer, string_view(data, size))
        else:
            write_bulk_string(encode_buffer, as_string_view(word))
    cdef bytes command = PyBytes_FromStringAndSize(encode_buffer.at(0), encode_buffer.size())
    encode_buffer.shrink(MAX_RETAINED_BYTES)
    return command


@cython.final
cdef class RedisRequest(_Future):
    cdef readonly bint has_errors
    cdef readonly size_t bytes_read
    cdef bytes commands
    cdef Py_ssize_t missing_replies  # number of replies that have not arrived
    cdef list replies
    cdef int64_t sent_ns


set_send_slot(<PyTypeObject*> RedisRequest, poll_future)


@cython.final
cdef class NativeRedisConnection(NativeDbConnection):
    cdef SendBuffer out
    cdef ScenarioReplyParser parser
    cdef object errors
    cdef int64_t call_timeout_ns
    cdef list unsent
    cdef object waiting  # the requests in flight, oldest first
    cdef list completed  # completed requests whose tasks are not resumed yet
    cdef list arrays  # the array that is being filled at each nesting depth
    cdef bint will_send  # whether a send is already planned for this event loop iteration
    cdef bint is_draining

    def __init__(self, wire, int fd, str server, *, double seconds, size_t max_bytes, errors):
        self.parser.max_bytes = max_bytes
        self.errors = errors
        self.call_timeout_ns = <int64_t> (seconds * 1e9)
        self.unsent, self.waiting, self.completed, self.arrays = [], _deque(), [], []
        self.attach_socket(wire, fd, server, max_bytes)

    def send_commands(self, bytes commands not None, Py_ssize_t count):
        if not self.is_open:
            raise self.errors.make_connection_lost_error("connection_lost", "the connection was closed", False)
        cdef RedisRequest request = RedisRequest.__new__(RedisRequest)
        request._loop = self.loop
        request.commands = commands
        request.missing_replies = count
        request.replies = []
        self.unsent.append(request)
        if not self.will_send:
            self.will_send = True
            self.loop.call_soon(self._flush_queued_commands)
        return request

    def close_when_idle(self):
        self.is_draining = True
        if not self.unsent and not self.waiting:
            self.close()

    def _flush_queued_commands(self):
        self.flush_queued_commands()

    cdef flush_queued_commands(self):
        cdef RedisRequest request
        self.will_send = False
        if not self.unsent:
            return
        cdef int64_t sent_ns = now_ns()
        if not self.waiting:
            self.set_deadline(sent_ns, self.call_timeout_ns)
        for request in self.unsent:
            request.sent_ns = sent_ns
            self.out.append_bytes(as_string_view(request.commands))
        self.waiting.extend(self.unsent)
        self.unsent.clear()
        self.send_output()

    cdef SendBuffer* output(self) except NULL:
        return &self.out

    cdef Py_ssize_t parse_received_bytes(self, string_view arrived) except -1:
        cdef string_view left = arrived
        cdef RedisRequest request
        while self.parser.try_parse_next(left):
            if not self.waiting:
                raise RuntimeError("the server said something without being asked")
            request = self.waiting[0]
            self.append_parsed_reply(request)
            if self.parser.is_reply_complete():
                request.missing_replies -= 1
                if request.missing_replies == 0:
                    self.completed.append(self.waiting.popleft())
                    self.arrays.clear()
                    self.parser.begin_result()
        return arrived.size() - left.size()

    cdef int append_parsed_reply(self, RedisRequest request) except -1:
        """Convert the RESP value that was just parsed to a Python object, and store it in the request's results.

        An element of a Redis array is appended to that array's list.
        """
        cdef ReplyKind kind = self.parser.kind
        cdef size_t depth = self.parser.depth
        if kind == ReplyKind.integer:
            value = self.parser.number
        elif kind == ReplyKind.nil:
            value = None
        elif kind == ReplyKind.array:
            value = []
            self.arrays[depth:] = [value]
        else:
            value = PyBytes_FromStringAndSize(self.parser.text.data(), self.parser.text.size())
            if kind == ReplyKind.error:
                value = self.errors.parse_error_reply(value)
                request.has_errors = True
            elif kind == ReplyKind.text:
                request.bytes_read += self.parser.text.size()
        cdef list parent = request.replies if depth == 0 else self.arrays[depth - 1]
        parent.append(value)
        return 0

    cdef bint has_last_reply(self) except -1:
        return not self.waiting

    cdef complete_answered_requests(self):
        """Resume the tasks whose replies have arrived, then send all their next commands with one write."""
        cdef RedisRequest request
        if not self.completed:
            return
        completed, self.completed = self.completed, []
        self.deadline_ns = 0
        if self.waiting:
            self.set_deadline((<RedisRequest> self.waiting[0]).sent_ns, self.call_timeout_ns)
        self.will_send = True
        try:
            for request in completed:
                if not request.is_done:
                    request.is_done, request.value = True, request.replies
                    request.resume_task(self.done_future)
        finally:
            self.flush_queued_commands()
        if self.is_draining:
            self.close_when_idle()

    cdef fail_pending_requests(self, str error, str detail):
        cdef RedisRequest request
        for request in self.completed:
            request.value = request.replies
            request.mark_done(None)
        for request in self.waiting:
            request.mark_done(self.errors.make_connection_lost_error(error, detail, True))
            if error == "result_too_large":  # this error applies only to the oldest call
                error, detail = "connection_lost", f"the connection was closed for another call: {detail}"
        for request in self.unsent:
            request.mark_done(self.errors.make_connection_lost_error("connection_lost", detail, False))
        self.unsent, self.waiting, self.completed, self.arrays = [], _deque(), [], []
