# Decides when the channels of an event loop read and write their sockets. Part of channels.pyx.
#
# A write wakes the server. A server on the same machine then takes over the core and evicts its caches, so that all
# code between two statements runs several times as slowly. Two rules keep that cost low:
#
# 1. All responses that have arrived are read, then processed, and the resulting statements are sent afterwards.
# 2. The event loop watches one epoll descriptor instead of the sockets. It does not run between responses, as long as
#    further ones have arrived and the poller's turn lasts.
#
# Without epoll, the event loop watches each socket, and the first readable one schedules a turn.

from libcpp.memory cimport unique_ptr
from libcpp.span cimport span

from cxx_channels cimport Event, Poller, kReadable

from weakref import WeakValueDictionary as _WeakValueDictionary

cdef enum:
    MAX_EVENTS = 1024
    MAX_SEND_DELAY_NS = 500_000  # after this time, held statements are sent before the next response is processed

cdef object pollers = _WeakValueDictionary()  # keyed by the id of the event loop, and the length of a turn


@cython.final
cdef class ChannelPoller:
    cdef object loop
    cdef int64_t max_turn_ns  # after this time, timers and other tasks run before the next poll
    cdef unique_ptr[Poller] sockets  # null while there are no channels
    cdef dict channels  # keyed by their descriptors
    cdef list pending_channels  # the channels that have a statement to send
    cdef bint is_deferring_sends  # true while responses are being processed
    cdef bint is_turn_scheduled
    cdef object __weakref__

    cdef add(self, NativeDbConnection channel):
        if not self.channels:
            self.sockets.reset(new Poller())
        self.sockets.get().add(channel.fd, kReadable, channel.fd)
        if self.sockets.get().fd() < 0:
            self.loop.add_reader(channel.fd, self._schedule_turn)
        elif not self.channels:
            self.loop.add_reader(self.sockets.get().fd(), self._take_turn)
        self.channels[channel.fd] = channel

    cdef remove(self, NativeDbConnection channel):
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
        cdef int64_t end_ns = now_ns() + self.max_turn_ns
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
        cdef NativeDbConnection channel
        cdef size_t position
        cdef list answered = []
        for position in range(count):
            channel = self.channels.get(events[position].id)
            if channel is not None:  # otherwise it was closed after the poll
                channel.run_in_context(NativeDbConnection.read_responses)
                answered.append(channel)
        cdef int64_t began_ns = now_ns()
        for channel in answered:
            if self.pending_channels and now_ns() - began_ns > MAX_SEND_DELAY_NS:
                self.send_pending()
                began_ns = now_ns()
            channel.run_in_context(NativeDbConnection.complete_if_open)

    cdef send_pending(self):
        """Send the buffered statements, and start their timeouts.

        Time in the buffer does not count, because slow scenario code could otherwise cause false timeouts.
        """
        cdef NativeDbConnection channel
        cdef int64_t now = now_ns()
        pending_channels, self.pending_channels = self.pending_channels, []
        for channel in pending_channels:
            channel.will_send = False
            channel.prepare_deferred_send(now)
        for channel in pending_channels:
            channel.send_output()
        # Let other threads run. `EventLoopDelayDetector` blames the user's code if it gets the GIL only by force.
        with nogil:
            pass


cdef ChannelPoller get_or_create_poller(loop, int64_t max_turn_ns):
    cdef ChannelPoller poller = pollers.get((id(loop), max_turn_ns))
    if poller is None:
        poller = pollers[id(loop), max_turn_ns] = ChannelPoller.__new__(ChannelPoller)
        poller.loop = loop
        poller.max_turn_ns = max_turn_ns
        poller.channels = {}
        poller.pending_channels = []
    return poller
