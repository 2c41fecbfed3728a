# The fast path of an operation's Redis session: known commands on an open connection, and their successful replies.
# Part of channels.pyx. The subclass in ycsbpy/databases/redis/sessions.py handles the other cases.


cpdef bint is_key_found(reply, bint is_position) except -1:
    if type(reply) is bytes:
        return True
    if type(reply) is list:
        return (<list> reply).count(None) < len(<list> reply)
    return reply is not None and (is_position or reply not in (0, -2))


@cython.final
cdef class CountedCommand:
    cdef readonly object info
    cdef readonly PerStatementStats stats
    cdef readonly bint may_write
    cdef bint looks_up_key  # whether its reply counts as a hit or a miss
    cdef bint returns_position

    def __init__(self, info, PerStatementStats stats not None):
        self.info = info
        self.stats = stats
        self.may_write = not info.only_reads
        self.looks_up_key = info.only_reads and info.key_index > 0 and not info.is_script
        self.returns_position = info.returns_position


cpdef count_replies(list commands, list sizes, list replies, int64_t ns_each, bint has_failed):
    cdef CountedCommand command
    cdef Py_ssize_t position
    for position in range(len(commands)):
        command = commands[position]
        command.stats.record_call(ns_each, False)  # failures are counted apart
        if has_failed:
            continue
        if command.may_write:
            command.stats.bytes_written += <size_t> sizes[position]
        reply = replies[position]
        if not command.looks_up_key or (len(commands) > 1 and reply == b"QUEUED"):
            continue
        if is_key_found(reply, command.returns_position):
            command.stats.keys_found += 1
        else:
            command.stats.keys_absent += 1


cdef class RedisSender:
    cdef readonly object _sessions
    cdef readonly object _connections
    cdef public Py_ssize_t _possible_write_count
    cdef list idle_connection_sets  # where `release` returns the connections; None if they are shared

    def __init__(self, sessions, connections, list idle_connection_sets=None):
        self._sessions = sessions
        self._connections = connections
        self.idle_connection_sets = idle_connection_sets

    def command(self, tuple arguments not None):
        cdef _RedisCall call = _RedisCall.__new__(_RedisCall)
        call.session = self
        call.arguments = arguments
        return call

    def release(self):
        if self.idle_connection_sets is not None:
            self.idle_connection_sets.append(self._connections)
            self.idle_connection_sets = None


cdef CountedCommand find_known_command(dict known, words):
    """Return the command that was validated under the first of `words`, or None."""
    if not (type(words) is tuple or type(words) is list) or not words:
        return None
    name = words[0]
    return known.get(name) if type(name) is str or type(name) is bytes else None


@cython.final
cdef class _RedisCall(_DelegatingCoroutine):
    """Sends one command or one pipeline when it is awaited, and returns the reply or the list of replies."""

    cdef RedisSender session
    cdef tuple arguments  # of `db.command`
    cdef bint is_pipeline
    cdef list commands  # a `CountedCommand` for each command
    cdef list sizes  # of the encoded commands
    cdef object server
    cdef RedisRequest request  # None while the session's Python code handles the call
    cdef int64_t began_ns

    cdef object start_coroutine(self):
        self.is_pipeline = len(self.arguments) == 1 and type(self.arguments[0]) is list
        cdef list pipeline = self.arguments[0] if self.is_pipeline else [self.arguments]
        if self.find_commands(pipeline):
            self.server = self.find_server(pipeline)
        if self.server is not None:
            self.sizes = []
            self.send_if_connected(encode_commands(pipeline, self.sizes))
        return self.session._validate_and_send(self.arguments) if self.request is None else self.request

    cdef bint find_commands(self, list pipeline) except -1:
        """Fill `commands`, and return whether there are any, and all have been validated before."""
        sessions = self.session._sessions
        cdef dict known = sessions.command_cache
        cdef bint has_multi_or_exec = False
        self.commands = []
        for words in pipeline:
            command = find_known_command(known, words)
            if command is None:
                command = find_known_command(sessions.multi_exec_cache, words)
                if command is None or len(words) != 1:
                    return False
                has_multi_or_exec = True
            self.commands.append(command)
        if has_multi_or_exec:
            self.session._check_multi_exec_pairs(self.commands)
        return len(pipeline) != 0

    cdef object find_server(self, list pipeline):
        """Return the server for the commands, or None for a cluster's pipeline, which has to be split."""
        server = self.session._sessions.only_server
        if server is None and len(pipeline) == 1:
            return self.session._cluster_node_for(self.commands[0], pipeline[0])
        return server

    cdef send_if_connected(self, bytes encoded):
        cdef CountedCommand command
        cdef NativeRedisConnection channel = self.session._connections[self.server].take_idle()
        if channel is None:
            return
        self.began_ns = now_ns()
        self.request = channel.send_commands(encoded, len(self.commands))
        for command in self.commands:
            self.session._possible_write_count += command.may_write

    cdef object on_result(self, replies):
        cdef RedisRequest request = self.request
        if request is None:
            return replies
        if request.has_errors:
            return self.hand_over_failure()
        cdef int64_t ns_each = (now_ns() - self.began_ns) // len(self.commands)
        count_replies(self.commands, self.sizes, replies, ns_each, False)
        (<CountedCommand> self.commands[0]).stats.bytes_read += request.bytes_read
        return replies if self.is_pipeline else replies[0]

    cdef object on_error(self, error):
        if self.request is not None and error is self.request.error and isinstance(error, Exception):
            return self.hand_over_failure()  # the connection is lost
        raise error

    cdef object hand_over_failure(self):
        request, self.request = self.request, None
        part = self.session._pipeline_type(self.server, self.commands, request.commands, self.sizes)
        return self.delegate_to(self.session._handle_failure(part, request, self.began_ns, self.is_pipeline))


set_send_slot(<PyTypeObject*> _RedisCall, resume_delegating_coroutine)
