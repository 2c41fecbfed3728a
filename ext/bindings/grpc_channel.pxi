# A connection for unary gRPC calls that many clients share. Part of channels.pyx. Logins, timeouts and error handling
# are in ycsbpy/databases/etcd/members.py.

from cxx_channels cimport (
    EncodedHeaders,
    GrpcOrigin,
    GrpcRequestHead,
    GrpcStatus,
    GrpcStatusCode,
    UnaryCalls,
    encode_request_headers,
)

cdef enum:
    MAX_GRPC_MESSAGE_BYTES = 0x7FFF_FFFF


@cython.final
cdef class GrpcMethod:
    cdef EncodedHeaders headers

    def __init__(self, bytes path not None, bytes authority not None, bint is_secure, bytes token not None):
        cdef GrpcRequestHead head
        head.path = as_string_view(path)
        head.authority = as_string_view(authority)
        head.user_agent = as_string_view(b"ycsbpy")
        head.secure = is_secure
        self.headers = encode_request_headers(head)
        if token:
            self.headers.add(as_string_view(b"token"), as_string_view(token), True)


@cython.final
cdef class GrpcRequest(_Future):
    cdef NativeGrpcConnection connection
    cdef size_t index

    def cancel(self, msg=None):
        if not self.is_done:
            self.connection.cancel_call(self.index)
        return _Future.cancel(self, msg)


set_send_slot(<PyTypeObject*> GrpcRequest, poll_future)


@cython.final
cdef class NativeGrpcConnection(NativeDbConnection):
    cdef unique_ptr[UnaryCalls] calls
    cdef SendBuffer out
    cdef object make_status_error
    cdef dict waiting  # the requests in flight, by the index of their call

    def __init__(self, wire, int fd, str server, make_status_error):
        self.calls.reset(new UnaryCalls(MAX_GRPC_MESSAGE_BYTES))
        self.make_status_error = make_status_error
        self.waiting = {}
        self.attach_socket(wire, fd, server, MAX_GRPC_MESSAGE_BYTES, max_turn_ns=0)
        self.send_soon()  # the preface

    @property
    def is_usable(self):
        return self.is_open and not self.calls.get().is_server_leaving()

    def try_send(self, GrpcMethod method not None, bytes message not None):
        if not self.is_open or not self.calls.get().can_start():
            return None
        cdef GrpcRequest request = GrpcRequest.__new__(GrpcRequest)
        request._loop = self.loop
        request.connection = self
        request.index = self.calls.get().take_index()
        self.calls.get().start(request.index, method.headers, as_string_view(message))
        self.waiting[request.index] = request
        self.send_soon()
        return request

    cdef cancel_call(self, size_t index):
        if self.calls.get().try_cancel(index):
            self.calls.get().copy_output_to(self.out)  # before another call reuses the request's memory
            self.calls.get().give_back(index)
            del self.waiting[index]
            self.send_soon()
            self.close_if_drained()

    cdef bint is_idle(self) except -1:
        return not self.waiting

    cdef SendBuffer* output(self) except NULL:
        self.calls.get().copy_output_to(self.out)
        return &self.out

    cdef Py_ssize_t parse_received_bytes(self, string_view arrived) except -1:
        if not self.calls.get().receive(arrived, now_ns()):
            raise RuntimeError(self.calls.get().failure().decode())
        return arrived.size()

    cdef bint has_last_reply(self) except -1:
        return self.calls.get().finished.size() == <size_t> len(self.waiting)

    cdef complete_answered_requests(self):
        cdef GrpcRequest request
        for request in self.take_finished_requests():
            request.resume_task(self.done_future)
        self.close_if_drained()

    cdef list take_finished_requests(self):
        """Give the finished calls their results, and return their requests. Cancelled ones are left out."""
        cdef GrpcRequest request
        cdef list finished = []
        for index in self.calls.get().finished:
            request = self.waiting.pop(index)
            if not request.is_done:
                self.set_result(request)
                finished.append(request)
            self.calls.get().give_back(index)
        self.calls.get().finished.clear()
        return finished

    cdef set_result(self, GrpcRequest request):
        cdef const GrpcStatus* status = &self.calls.get().status(request.index)
        cdef string_view response = self.calls.get().response(request.index)
        if status.origin != GrpcOrigin.server:
            request.error = ConnectionError(status.message.decode("utf-8", "replace"))
        elif status.code != GrpcStatusCode.ok:
            request.error = self.make_status_error(<int> status.code, status.message.decode("utf-8", "replace"))
        else:
            request.value = PyBytes_FromStringAndSize(response.data(), response.size())
        request.is_done = True

    cdef fail_pending_requests(self, str error, str detail):
        cdef GrpcRequest request
        for request in self.take_finished_requests():
            request.mark_done(None)
        waiting, self.waiting = self.waiting, {}
        for request in waiting.values():
            request.mark_done(ConnectionError(detail))
