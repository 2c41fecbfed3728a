# Decides when the SQL channels of an event loop read and write their sockets. Part of channels.pyx.
#
# A write wakes the server. A server on the same machine then takes over the core and evicts its caches, so that all
# code between two statements runs several times as slowly. Two rules keep that cost low:
#
# 1. All responses that have arrived are processed first, and the resulting statements are sent afterwards.
# 2. The event loop watches one epoll descriptor instead of the sockets. It does not run between responses, as long as
#    further ones have arrived and the poller's turn lasts.
#
# Without epoll, the event loop watches each socket, and the first readable one schedules a turn.

from libcpp.span cimport span

from cxx_channels cimport Event, Poller, kReadable

from weakref import WeakValueDictionary as _WeakValueDictionary

cdef enum:
    MAX_EVENTS = 1024
    MAX_SEND_DELAY_NS = 500_000  # after this time, held statements are sent before the next response is processed
    MAX_TURN_NS = 500_000  # after this time, timers and other tasks run before the next poll

cdef object pollers = _WeakValueDictionary()  # keyed by the id of the event loop


@cython.final
cdef class SqlPoller:
    cdef object loop
    cdef unique_ptr[Poller] sockets  # null while there are no channels
    cdef dict channels  # keyed by their descriptors
    cdef list pending_channels  # the channels that have a statement to send
    cdef bint is_deferring_sends  # true while responses are being processed
    cdef bint is_turn_scheduled
    cdef object __weakref__

    cdef add(self, NativeSqlConnection channel):
        if not self.channels:
            self.sockets.reset(new Poller())
        self.sockets.get().add(channel.fd, kReadable, channel.fd)
        if self.sockets.get().fd() < 0:
            self.loop.add_reader(channel.fd, self._schedule_turn)
        elif not self.channels:
            self.loop.add_reader(self.sockets.get().fd(), self._take_turn)
        self.channels[channel.fd] = channel

    cdef remove(self, NativeSqlConnection channel):
        self.sockets.get().remove(channel.fd)
        del self.channels[channel.fd]
        if not self.channels:
            if self.sockets.get().fd() >= 0 and not self.loop.is_closed():
                self.loop.remove_reader(self.sockets.get().fd())
            self.sockets.reset()

    def _schedule_turn(self):
        if not self.is_turn_scheduled:
            self.is_turn_scheduled = True
            self.loop.call_soon(self._take_turn)

    def _take_turn(self):
        cdef Event[MAX_EVENTS] events
        cdef size_t count
        cdef int64_t end_ns = now_ns() + MAX_TURN_NS
        self.is_turn_scheduled = False
        while self.channels:
            count = self.sockets.get().wait(span[Event](&events[0], <size_t> MAX_EVENTS), 0)
            if count == 0:
                return
            self.is_deferring_sends = True
            try:
                self.process_responses(events, count)
            finally:
                self.is_deferring_sends = False
                self.send_pending()
            if now_ns() >= end_ns:
                return

    cdef process_responses(self, Event* events, size_t count):
        cdef NativeSqlConnection channel
        cdef size_t position
        cdef int64_t began_ns = now_ns()
        for position in range(count):
            if position != 0 and now_ns() - began_ns > MAX_SEND_DELAY_NS:
                self.send_pending()
                began_ns = now_ns()
            channel = self.channels.get(events[position].id)
            if channel is None:  # it was closed after the poll
                continue
            PyContext_Enter(channel.context)
            try:
                channel.receive()
            finally:
                PyContext_Exit(channel.context)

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
        # Let other threads run. `EventLoopDelayDetector` blames the user's code if it gets the GIL only by force.
        with nogil:
            pass


cdef SqlPoller get_or_create_poller(loop):
    cdef SqlPoller poller = pollers.get(id(loop))
    if poller is None:
        poller = pollers[id(loop)] = SqlPoller.__new__(SqlPoller)
        poller.loop = loop
        poller.channels = {}
        poller.pending_channels = []
    return poller
