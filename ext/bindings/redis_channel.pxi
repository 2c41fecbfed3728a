# A connection to Redis that many clients share. Part of channels.pyx. Validation, routing and error handling are in
# ycsbpy/databases/redis/sessions.py.

from cxx_channels cimport ScenarioReplyParser, ReplyKind, write_head, write_word

import numbers as _numbers
from collections import deque as _deque

cdef enum:
    KEPT_OUTPUT = 1 << 20

cdef Output packing  # scratch buffer; only used while the GIL is held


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


def packed_command(words):
    cdef list plain = [word if type(word) is str else encode_argument(word) for word in words]
    cdef Py_ssize_t size = 0
    cdef const char* data
    packing.clear()
    write_head(packing, b"*", len(plain))
    for word in plain:
        if type(word) is str:
            data = PyUnicode_AsUTF8AndSize(word, &size)
            write_word(packing, string_view(data, size))
        else:
            write_word(packing, view(word))
    cdef bytes command = PyBytes_FromStringAndSize(packing.at(0), packing.size())
    packing.shrink(KEPT_OUTPUT)
    return command


@cython.final
cdef class Exchange(_Future):
    cdef readonly bint has_errors
    cdef readonly size_t bytes_read
    cdef bytes commands
    cdef Py_ssize_t missing  # number of replies that have not arrived
    cdef list replies
    cdef int64_t sent_ns


resume_with(<PyTypeObject*> Exchange, send_to_future)


@cython.final
cdef class RedisChannel(Channel):
    cdef Output out
    cdef ScenarioReplyParser parser
    cdef object errors
    cdef int64_t call_limit_ns
    cdef list unsent
    cdef object waiting  # the requests in flight, oldest first
    cdef list completed  # completed requests whose tasks are not resumed yet
    cdef list arrays  # the array that is being filled at each nesting depth
    cdef bint will_send  # whether a send is already planned for this event loop iteration
    cdef bint is_retired

    def __init__(self, wire, int fd, str server, *, double seconds, size_t max_bytes, errors):
        self.parser.max_bytes = max_bytes
        self.errors = errors
        self.call_limit_ns = <int64_t> (seconds * 1e9)
        self.unsent, self.waiting, self.completed, self.arrays = [], _deque(), [], []
        self.open(wire, fd, server, max_bytes)

    def send_commands(self, bytes commands not None, Py_ssize_t count):
        if not self.is_open:
            raise self.errors.lost("connection_lost", "the connection was closed", False)
        cdef Exchange exchange = Exchange.__new__(Exchange)
        exchange._loop = self.loop
        exchange.commands = commands
        exchange.missing = count
        exchange.replies = []
        self.unsent.append(exchange)
        if not self.will_send:
            self.will_send = True
            self.loop.call_soon(self._send_unsent)
        return exchange

    def close_when_idle(self):
        self.is_retired = True
        if not self.unsent and not self.waiting:
            self.close()

    def _send_unsent(self):
        self.send_unsent()

    cdef send_unsent(self):
        cdef Exchange exchange
        self.will_send = False
        if not self.unsent:
            return
        cdef int64_t sent_ns = now_ns()
        if not self.waiting:
            self.set_deadline(sent_ns, self.call_limit_ns)
        for exchange in self.unsent:
            exchange.sent_ns = sent_ns
            self.out.bytes(view(exchange.commands))
        self.waiting.extend(self.unsent)
        self.unsent.clear()
        self.send_output()

    cdef Output* output(self) except NULL:
        return &self.out

    cdef Py_ssize_t use(self, string_view arrived) except -1:
        cdef string_view left = arrived
        cdef Exchange exchange
        while self.parser.take(left):
            if not self.waiting:
                raise RuntimeError("the server said something without being asked")
            exchange = self.waiting[0]
            self.add_value(exchange)
            if self.parser.has_ended():
                exchange.missing -= 1
                if exchange.missing == 0:
                    self.completed.append(self.waiting.popleft())
                    self.arrays.clear()
                    self.parser.begin_result()
        return arrived.size() - left.size()

    cdef int add_value(self, Exchange exchange) except -1:
        """Append the parsed value to its enclosing array, or to the replies if it is not nested."""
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
                value = self.errors.reply_error(value)
                exchange.has_errors = True
            elif kind == ReplyKind.text:
                exchange.bytes_read += self.parser.text.size()
        cdef list around = exchange.replies if depth == 0 else self.arrays[depth - 1]
        around.append(value)
        return 0

    cdef finish_calls(self):
        """Resume the tasks whose replies have arrived, then send all their next commands with one write."""
        cdef Exchange exchange
        if not self.completed:
            return
        completed, self.completed = self.completed, []
        self.deadline_ns = 0
        if self.waiting:
            self.set_deadline((<Exchange> self.waiting[0]).sent_ns, self.call_limit_ns)
        self.will_send = True
        try:
            for exchange in completed:
                if not exchange.is_done:
                    exchange.is_done, exchange.value = True, exchange.replies
                    exchange.resume_task(self.go_on)
        finally:
            self.send_unsent()
        if self.is_retired:
            self.close_when_idle()

    cdef fail_calls(self, str error, str detail):
        cdef Exchange exchange
        for exchange in self.completed:
            exchange.value = exchange.replies
            exchange.end(None)
        for exchange in self.waiting:
            exchange.end(self.errors.lost(error, detail, True))
            if error == "result_too_large":  # this error applies only to the oldest call
                error, detail = "connection_lost", f"the connection was closed for another call: {detail}"
        for exchange in self.unsent:
            exchange.end(self.errors.lost("connection_lost", detail, False))
        self.unsent, self.waiting, self.completed, self.arrays = [], _deque(), [], []
