# The base of calls that the engine answers. Part of calls.pyx and channels.pyx.

from cpython.contextvars cimport PyContext_Enter, PyContext_Exit
from cpython.object cimport PyObject, PyTypeObject
from cpython.ref cimport Py_INCREF

from awaitable cimport PYGEN_ERROR, PYGEN_NEXT, PYGEN_RETURN, PySendResult, resume_with

import asyncio as _asyncio


cdef class _Future:
    """A call that can be awaited. For the task that waits, it is a future, but one that resumes the task without
    another pass of the event loop. For ``asyncio.create_task`` and ``gather``, it is a coroutine.

    Pass each subclass to ``resume_with``, with ``send_to_future``."""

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
        return self.outcome()

    @cython.final
    cdef object outcome(self):
        if self.error is not None:
            raise self.error
        return self.value

    def add_done_callback(self, callback, *, context):
        self._resume_with(callback, context)

    cpdef _resume_with(self, callback, context):
        """A `Shortcut` (shortcut.pxi) recognises calls of the engine by this method."""
        if self.callback is not None:
            raise RuntimeError("the call is being awaited already")
        self.callback = callback
        self.context = context

    def cancel(self, msg=None):
        """Stop waiting. The engine completes the call."""
        if self.is_done:
            return False
        self.end(_asyncio.CancelledError() if msg is None else _asyncio.CancelledError(msg))
        return True

    @cython.final
    cdef end(self, error):
        """End without an answer of the engine."""
        if not self.is_done:
            self.is_done = True
            self.error = error
        callback, self.callback = self.callback, None
        if callback is not None:
            self._loop.call_soon(callback, self, context=self.context)

    @cython.final
    cdef resume_task(self, go_on):
        """Continue the task that waits, now. ``go_on`` is a finished future of asyncio: a task only asks its future
        whether it has failed, and that is much faster with one of asyncio's own. The call gives its answer or its error
        when the task resumes it."""
        callback, self.callback = self.callback, None
        if callback is None:
            return
        context = self.context
        PyContext_Enter(context)
        try:
            callback(go_on)
        finally:
            PyContext_Exit(context)


cdef PySendResult send_to_future(awaited, _, PyObject** given) except PYGEN_ERROR:
    cdef _Future future = <_Future> awaited
    given[0] = NULL
    if future.is_done:
        value = future.outcome()
    else:
        future._asyncio_future_blocking = True
        value = future
    Py_INCREF(value)
    given[0] = <PyObject*> value
    return PYGEN_RETURN if future.is_done else PYGEN_NEXT


cdef object finished_future(loop):
    future = _asyncio.Future(loop=loop)
    future.set_result(None)
    return future
