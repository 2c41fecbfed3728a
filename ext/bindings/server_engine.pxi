# The engine for database servers (`ext/servers/worker`). `engine.pyx` includes this.

from cxx_servers cimport ScenarioCounts


cdef extern from *:
    """
    #include <stdexcept>
    /// `call_handler` returns false if Python has raised; the response is then the message.
    static ycsbpy::servers::QueryCallback make_query_callback(
        bool (*call_handler)(void*, const ycsbpy::servers::CodecArgs&, ycsbpy::servers::CodecArgs&), void* function) {
        return [=](const ycsbpy::servers::CodecArgs& query) {
            ycsbpy::servers::CodecArgs response;
            if (!call_handler(function, query, response)) {
                throw std::runtime_error(response.at(0));
            }
            return response;
        };
    }
    """
    QueryCallback make_query_callback(
        cbool (*)(void*, const vector[string]&, vector[string]&) noexcept nogil, void*
    ) except +


cdef list encode_items_as_bytes(args):
    result = []
    for word in args:
        if isinstance(word, int):
            word = "%d" % word
        result.append(word.encode(errors="surrogateescape") if isinstance(word, str) else word)
    return result


cdef cbool call_python_handler(void* function, const vector[string]& query, vector[string]& args) noexcept with gil:
    cdef vector[string] reply
    cdef list query_args
    cdef cbool has_succeeded = True
    try:
        query_args = query
        reply = encode_items_as_bytes((<object> function)(query_args))
    except BaseException as error:
        reply = [repr(error).encode(errors="replace")]
        has_succeeded = False
    args.swap(reply)
    return has_succeeded


@cython.final
cdef class NativeTlsContext:
    cdef shared_ptr[TlsContext] _context

    def __cinit__(self, *, bytes ca not None, bytes ca_folder not None, bytes cert not None, bytes key not None,
                  str check not None, cbool http2):
        cdef TlsFiles files
        cdef TlsOptions rules
        files.ca, files.cert, files.key = ca, cert, key
        rules.check = <TlsCheck> <unsigned char> ("nothing", "issuer", "name").index(check)
        rules.is_http2 = http2
        rules.ca_folder = ca_folder
        self._context = make_tls(files, rules)


@cython.final
cdef class NonBlockingSocket:
    cdef unique_ptr[CxxNonBlockingSocket] _socket

    def __cinit__(self, int fd):
        self._socket = make_unique[CxxNonBlockingSocket](fd)

    cdef CxxNonBlockingSocket* require_native(self) except NULL:
        if self._socket == NULL:
            raise RuntimeError("the connection is closed")
        return self._socket.get()

    def start_tls(self, NativeTlsContext tls not None, str host not None):
        self.require_native().start_tls(dereference(tls._context), host.encode())

    def handshake(self):
        return self.require_native().handshake()

    def read(self, size_t count):
        return <bytes> self.require_native().read(count)

    def write(self, bytes data not None):
        return self.require_native().write(data)

    def has_unsent_bytes(self):
        return self.require_native().has_unsent_bytes()

    def peer_certificate(self):
        return <bytes> self.require_native().peer_certificate()

    def close(self):
        self._socket.reset()

    def _cpp_pointer_capsule(self):
        """Return a capsule with the C++ stream, for other native modules. It is valid until the connection is
        closed."""
        return PyCapsule_New(<ByteStream*> self.require_native(), "ycsbpy.ByteStream", NULL)


@cython.final
@cython.no_gc_clear
cdef class NonTikvLoadGenerator(LoadGeneratorBase):
    def __init__(self, source, plan, str codec not None, reply, *, int64_t timeout_ns, uint64_t max_message_bytes):
        cdef DatabaseBenchmarkSettings native
        self.copy_plan(&native, plan, source, timeout_ns)
        native.codec = codec.encode()
        native.max_message_bytes = max_message_bytes
        self._keep_alive.append(reply)
        cdef CxxOperationSource* drawn = <CxxOperationSource*> PyCapsule_GetPointer(
            source._cpp_pointer_capsule(), "ycsbpy.OperationSource"
        )
        self._engine.reset(
            new CxxNonTikvLoadGenerator(
                native, dereference(drawn), make_query_callback(call_python_handler, <void*> reply)
            )
        )

    cdef CxxNonTikvLoadGenerator* require_native(self) except NULL:
        return <CxxNonTikvLoadGenerator*> self.require_engine()

    def add_connection(self, uint32_t thread, uint32_t pool, uint64_t slot_id, NonBlockingSocket wire not None, login):
        self.require_native().add(
            thread, pool, slot_id, dereference(wire.require_native()), encode_items_as_bytes(login)
        )
        wire.close()

    def lost_connection_event_fd(self):
        return self.require_native().lost_connection_event_fd()

    def take_lost_connections(self):
        return self.require_native().take_lost_connections()

    def take_interrupted_connections(self):
        return self.require_native().take_interrupted_connections()

    def set_connect_error(self, uint32_t pool, str problem not None):
        self.require_native().set_connect_error(pool, problem.encode(errors="replace"))

    def broadcast_cluster_change(self, update):
        self.require_native().broadcast_cluster_change(encode_items_as_bytes(update))

    def scenario_counts(self):
        cdef CxxNonTikvLoadGenerator* engine = self.require_native()
        cdef vector[ScenarioCounts] counts
        with nogil:
            counts = engine.scenario_counts()
        return counts

    def disconnect(self):
        cdef CxxNonTikvLoadGenerator* engine = self.require_native()
        with nogil:
            engine.disconnect()
