# The base class of awaitable native calls. Part of calls.pyx and channels.pyx.
#
# Each subclass must register the C function that implements `await`, with `set_send_slot(subclass, poll_future)`.

from cpython.contextvars cimport PyContext_Enter, PyContext_Exit
from cpython.object cimport PyObject, PyTypeObject
from cpython.ref cimport Py_INCREF

from awaitable cimport PYGEN_ERROR, PYGEN_NEXT, PYGEN_RETURN, PySendResult, set_send_slot

import asyncio as _asyncio


cdef class _Future:
    """A future that resumes its waiting task immediately, without another event loop iteration.

    It can be awaited, or passed to ``asyncio.create_task`` and ``gather``.
    """

    cdef public object _asyncio_future_blocking
    cdef readonly object _loop
    cdef bint is_done
    cdef object value
    cdef object error
    cdef object callback
    cdef object context

    def __await__(self):
        return self

    def __iter__(self):
        return self

    def send(self, _):
        if self.is_done:
            raise StopIteration(self.result())
        self._asyncio_future_blocking = True
        return self

    def throw(self, error, *_):
        raise error

    def close(self):
        pass

    def get_loop(self):
        return self._loop

    def result(self):
        return self.result_or_raise()

    @cython.final
    cdef object result_or_raise(self):
        if self.error is not None:
            raise self.error
        return self.value

    def add_done_callback(self, callback, *, context):
        self._set_native_done_callback(callback, context)

    cpdef _set_native_done_callback(self, callback, context):
        """Register the callback to run when this future completes.

        `DirectlyResumedCoroutine` recognises native futures by the name of this method.
        """
        if self.callback is not None:
            raise RuntimeError("the call is being awaited already")
        self.callback = callback
        self.context = context

    def cancel(self, msg=None):
        """Cancel the wait for the result. The engine still executes the call."""
        if self.is_done:
            return False
        self.mark_done(_asyncio.CancelledError() if msg is None else _asyncio.CancelledError(msg))
        return True

    @cython.final
    cdef mark_done(self, error):
        """Mark the future as done, and schedule its callback on the event loop."""
        if not self.is_done:
            self.is_done = True
            self.error = error
        callback, self.callback = self.callback, None
        if callback is not None:
            self._loop.call_soon(callback, self, context=self.context)

    @cython.final
    cdef resume_task(self, done_future):
        """Immediately resume the task that awaits this future.

        ``done_future`` is a dummy argument for the task's wake-up callback. It must be an ``asyncio.Future`` that has
        succeeded, because asyncio checks that type fastest. The task still receives this future's result or error.
        """
        callback, self.callback = self.callback, None
        if callback is None:
            return
        context = self.context
        PyContext_Enter(context)
        try:
            callback(done_future)
        finally:
            PyContext_Exit(context)


cdef PySendResult poll_future(awaited, _, PyObject** result_out) except PYGEN_ERROR:
    cdef _Future future = <_Future> awaited
    result_out[0] = NULL
    if future.is_done:
        value = future.result_or_raise()
    else:
        future._asyncio_future_blocking = True
        value = future
    Py_INCREF(value)
    result_out[0] = <PyObject*> value
    return PYGEN_RETURN if future.is_done else PYGEN_NEXT


cdef object make_finished_future(loop):
    future = _asyncio.Future(loop=loop)
    future.set_result(None)
    return future
