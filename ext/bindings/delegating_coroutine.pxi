# The base class of lightweight coroutines that wrap another awaitable. Part of workload.pyx and channels.pyx.
#
# An `async def` costs about 1,400 instructions, in Cython as in Python, and each database call would need several.

from cpython.object cimport PyObject, PyTypeObject
from cpython.ref cimport Py_DECREF, Py_INCREF

from awaitable cimport PYGEN_ERROR, PYGEN_NEXT, PYGEN_RETURN, PyIter_Send, PySendResult, set_send_slot, await_iterator


cdef class _DelegatingCoroutine:
    """A base class for coroutines written as callbacks, which are cheaper than ``async def``.

    A subclass implements three methods:

    - `start_coroutine` returns the first thing to await.
    - `on_result` receives the awaited result.
    - `on_error` receives any exception, including one from the other two methods.

    `on_result` and `on_error` end the coroutine by returning or raising. To await something else instead, they call
    `delegate_to`.
    """

    cdef object iterator  # the iterator of the current awaitable
    cdef bint is_awaited
    cdef bint has_begun

    cdef object start_coroutine(self):
        raise NotImplementedError

    cdef object on_result(self, response):
        raise NotImplementedError

    cdef object on_error(self, error):
        raise NotImplementedError

    @cython.final
    cdef object delegate_to(self, awaitable):
        self.iterator = await_iterator(awaitable)

    @cython.final
    cdef object resume(self, value, thrown):
        """Send `value` or throw `thrown` into the coroutine, and return what it yields.

        If the coroutine finishes instead, return its result and set `iterator` to None.
        """
        cdef PyObject* result_out = NULL
        cdef PySendResult status
        if self.has_begun and self.iterator is None:
            raise RuntimeError("cannot reuse already awaited coroutine")
        while True:
            try:
                if not self.has_begun:
                    self.has_begun = True
                    self.delegate_to(self.start_coroutine())
                if thrown is None:
                    status = PyIter_Send(self.iterator, value, &result_out)
                    value = <object> result_out
                    Py_DECREF(value)
                    if status == PYGEN_NEXT:
                        return value
                elif hasattr(self.iterator, "throw"):
                    try:
                        return self.iterator.throw(thrown)
                    except StopIteration as stop:
                        value = stop.value
                else:
                    raise thrown
                self.iterator = None
                value = self.on_result(value)
            except BaseException as error:
                self.iterator = None
                value = self.on_error(error)
            if self.iterator is None:
                return value
            value = thrown = None

    def __await__(self):
        if self.is_awaited or self.has_begun:
            raise RuntimeError("coroutine is being awaited already")
        self.is_awaited = True
        return self

    def __iter__(self):
        if not self.is_awaited:
            raise TypeError("a call is not iterable; await it first")
        return self

    def send(self, value):
        return self.yield_or_stop_iteration(self.resume(value, None))

    def throw(self, error, value=None, traceback=None):
        return self.yield_or_stop_iteration(self.resume(None, error if value is None else value))

    def close(self):
        if self.iterator is not None:
            try:
                self.resume(None, GeneratorExit())
            except GeneratorExit:
                pass

    cdef object yield_or_stop_iteration(self, value):
        if self.iterator is None:
            raise StopIteration(value)
        return value


cdef PySendResult resume_delegating_coroutine(coroutine, sent_value, PyObject** result_out) except PYGEN_ERROR:
    result_out[0] = NULL
    value = (<_DelegatingCoroutine> coroutine).resume(sent_value, None)
    Py_INCREF(value)
    result_out[0] = <PyObject*> value
    return PYGEN_RETURN if (<_DelegatingCoroutine> coroutine).iterator is None else PYGEN_NEXT
