# Decides when the SQL channels of an event loop write to their sockets. Part of channels.pyx.
#
# A write wakes the server. A server on the same machine then takes over the core and evicts its caches, so that the
# next response costs several times the CPU. Therefore all responses of one event loop iteration are processed first,
# and the resulting statements are sent afterwards.

from weakref import WeakValueDictionary as _WeakValueDictionary

# after this time, held statements are sent before the next response is processed
cdef int64_t MAX_SEND_DELAY_NS = 500_000

cdef object outboxes = _WeakValueDictionary()  # keyed by the id of the event loop


@cython.final
cdef class Outbox:
    cdef object loop
    cdef list held  # the channels that have a statement to send
    cdef bint is_holding  # true while a response is being processed
    cdef bint is_scheduled  # whether the event loop will call `_end_pass`
    cdef int64_t began_ns  # arrival time of the response that led to the first held statement
    cdef object __weakref__

    cdef process_response(self, SqlChannel channel):
        cdef int64_t now = now_ns()
        if self.held and now - self.began_ns > MAX_SEND_DELAY_NS:
            self.send_held()
        if not self.held:
            self.began_ns = now
        self.is_holding = True
        try:
            channel.process_response()
        finally:
            self.is_holding = False
            if self.held and not self.is_scheduled:
                self.loop.call_soon(self._end_pass)
                self.is_scheduled = True

    def _end_pass(self):
        self.is_scheduled = False
        self.send_held()

    cdef send_held(self):
        """Send the buffered statements. Their timeouts start only now, because a client may have blocked the event
        loop."""
        cdef SqlChannel channel
        cdef int64_t now = now_ns()
        held, self.held = self.held, []
        for channel in held:
            if channel.current is not None:  # otherwise it was closed
                channel.set_deadline(now, channel.current.timeout_ns)
        for channel in held:
            channel.send_output()


cdef Outbox outbox_of(loop):
    cdef Outbox outbox = outboxes.get(id(loop))
    if outbox is None:
        outbox = outboxes[id(loop)] = Outbox.__new__(Outbox)
        outbox.loop, outbox.held = loop, []
    return outbox
