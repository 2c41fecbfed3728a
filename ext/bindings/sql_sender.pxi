# Sends the statements of an operation on its connection. Part of channels.pyx. What is rare is in the
# subclasses, in ycsbpy/drivers/servers/sql/sessions.py.


cdef class SqlSender:
    cdef readonly object sessions
    cdef public Guard guard
    cdef public bint has_ended
    cdef public bint _must_begin
    cdef public bint _has_committed
    cdef public SqlChannel _channel
    cdef dict known  # the statements of the sessions, by their texts
    cdef int64_t limit_ns

    def __init__(self, sessions):
        self.sessions = sessions
        self.known = sessions.known
        self.limit_ns = <int64_t> (<double> sessions.seconds * 1e9)

    def sql(self, text, values=()):
        if self._must_begin or self.has_ended:
            self._begin()
        return self.send(self.statement_for(text), values)

    def submit(self, SqlStatement statement not None, values):
        if self._must_begin or self.has_ended:
            self._begin()
        return self.send(statement, values)

    def _steer(self, text):
        return self.send(self.statement_for(text), ())

    def _let_go(self):
        cdef SqlChannel channel = self._channel
        if channel is None:
            return None
        self._channel = None
        cdef bint is_reusable = channel.can_be_reused()
        if not is_reusable:
            self.sessions.pool.discard(channel, is_lost=not channel.is_open)  # its statement fails, and may have written
        self._has_committed |= channel.has_committed
        channel.has_committed = False
        return channel if is_reusable else None

    @cython.final
    cdef SqlStatement statement_for(self, text):
        statement = self.known.get(text)
        return self.sessions.statement(text) if statement is None else statement

    @cython.final
    cdef Request send(self, SqlStatement statement, values):
        cdef Request request = statement.request(tuple(values), self.limit_ns, self.guard)
        if self._channel is None:
            self._connect_for(request)
        else:
            self._channel.submit(request)
        return request
