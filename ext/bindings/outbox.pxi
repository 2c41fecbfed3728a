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
cdef class SqlSendBatcher:
    cdef object loop
    cdef list pending_channels  # the channels that have a statement to send
    cdef bint is_deferring_sends  # true while a response is being processed
    cdef bint is_scheduled  # whether the event loop will call `_flush_from_event_loop`
    cdef int64_t began_ns  # arrival time of the response that led to the first held statement
    cdef object __weakref__

    cdef process_response(self, NativeSqlConnection channel):
        cdef int64_t now = now_ns()
        if self.pending_channels and now - self.began_ns > MAX_SEND_DELAY_NS:
            self.send_pending()
        if not self.pending_channels:
            self.began_ns = now
        self.is_deferring_sends = True
        try:
            channel.process_response()
        finally:
            self.is_deferring_sends = False
            if self.pending_channels and not self.is_scheduled:
                self.loop.call_soon(self._flush_from_event_loop)
                self.is_scheduled = True

    def _flush_from_event_loop(self):
        self.is_scheduled = False
        self.send_pending()

    cdef send_pending(self):
        """Send the buffered SQL statements, and start their timeouts.

        Time in the buffer does not count, because slow scenario code could otherwise cause false timeouts.
        """
        cdef NativeSqlConnection channel
        cdef int64_t now = now_ns()
        pending_channels, self.pending_channels = self.pending_channels, []
        for channel in pending_channels:
            if channel.current is not None:  # otherwise it was closed
                channel.set_deadline(now, channel.current.timeout_ns)
        for channel in pending_channels:
            channel.send_output()


cdef SqlSendBatcher get_or_create_send_batcher(loop):
    cdef SqlSendBatcher outbox = outboxes.get(id(loop))
    if outbox is None:
        outbox = outboxes[id(loop)] = SqlSendBatcher.__new__(SqlSendBatcher)
        outbox.loop, outbox.pending_channels = loop, []
    return outbox
