# A connection to Redis that many clients share. Part of channels.pyx. Validation, routing and error handling are in
# ycsbpy/databases/redis/sessions.py.

from cpython.long cimport PyLong_AsLongLongAndOverflow

from cxx_channels cimport ScenarioReplyParser, ReplyKind, write_bulk_integer, write_bulk_string, write_length_header

import numbers as _numbers
from collections import deque as _deque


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
    return encode_commands([words], sizes=[])


cdef bytes encode_commands(list pipeline, list sizes):
    """Encode commands one after another, and append the size of each to `sizes`."""
    cdef size_t start
    cdef SendBuffer out  # not shared, because `encode_argument` may run a user's code
    for words in pipeline:
        start = out.size()
        write_length_header(out, b"*", len(words))
        for word in words:
            write_word(out, word)
        sizes.append(out.size() - start)
    return PyBytes_FromStringAndSize(out.at(0), out.size())


cdef int write_word(SendBuffer& out, word) except -1:
    cdef Py_ssize_t size = 0
    cdef const char* text
    cdef int overflow = 0
    cdef long long number
    if type(word) is str:
        text = PyUnicode_AsUTF8AndSize(word, &size)
        write_bulk_string(out, string_view(text, size))
        return 0
    if type(word) is int:
        number = PyLong_AsLongLongAndOverflow(word, &overflow)
        if not overflow:
            write_bulk_integer(out, number)
            return 0
    encoded = encode_argument(word)
    write_bulk_string(out, as_string_view(encoded))
    return 0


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

    def __init__(self, wire, int fd, str server, *, double seconds, size_t max_bytes, errors):
        self.parser.max_bytes = max_bytes
        self.errors = errors
        self.call_timeout_ns = <int64_t> (seconds * 1e9)
        self.unsent, self.waiting, self.completed, self.arrays = [], _deque(), [], []
        # One poll in a turn: Redis responds so quickly that longer turns would show in the latencies of other tasks.
        self.attach_socket(wire, fd, server, max_bytes, max_turn_ns=0)

    cpdef RedisRequest send_commands(self, bytes commands, Py_ssize_t count):
        if not self.is_open:
            raise self.errors.make_connection_lost_error("connection_lost", "the connection was closed", False)
        cdef RedisRequest request = RedisRequest.__new__(RedisRequest)
        request._loop = self.loop
        request.commands = commands
        request.missing_replies = count
        request.replies = []
        self.unsent.append(request)
        self.send_soon()
        return request

    cdef bint is_idle(self) except -1:
        return not self.unsent and not self.waiting

    cdef prepare_deferred_send(self, int64_t sent_ns):
        cdef RedisRequest request
        if not self.unsent:  # it was closed
            return
        if not self.waiting:
            self.set_deadline(sent_ns, self.call_timeout_ns)
        for request in self.unsent:
            request.sent_ns = sent_ns
            self.out.append_bytes(as_string_view(request.commands))
        self.waiting.extend(self.unsent)
        self.unsent.clear()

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
        cdef RedisRequest request
        if not self.completed:
            return
        completed, self.completed = self.completed, []
        self.deadline_ns = 0
        if self.waiting:
            self.set_deadline((<RedisRequest> self.waiting[0]).sent_ns, self.call_timeout_ns)
        for request in completed:
            if not request.is_done:
                request.is_done, request.value = True, request.replies
                request.resume_task(self.done_future)
        self.close_if_drained()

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
