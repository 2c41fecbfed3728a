# Resumes a client's coroutine directly when a native call completes, bypassing its asyncio task. Part of workload.pyx.
#
# For each future that is not asyncio's own type, a task looks up four attributes and creates a callback. So the task
# waits for one `DirectlyResumedCoroutine` as long as its coroutine awaits only native calls (future.pxi). Anything
# else, such as a sleep or the coroutine's end, is passed on to the task.


@cython.final
cdef class DirectlyResumedCoroutine:
    """Wraps a coroutine so that database responses resume it directly, which saves asyncio's scheduling overhead.

    The asyncio task that runs the wrapper stays asleep in the meantime. It wakes only when the coroutine ends or awaits
    something other than the database.
    """

    cdef public object _asyncio_future_blocking
    cdef readonly object _loop
    cdef object coroutine
    cdef object task
    cdef object context  # the task's context
    cdef object wake_task
    cdef object current_task
    cdef object enter_task
    cdef object leave_task
    cdef object on_result  # `_resume_wrapped_coroutine`, bound only once
    cdef object call  # what the coroutine awaits; None while it runs
    cdef object call_type  # the type of the last native call
    cdef bint has_stepped  # whether the task's next step has already run; its outcome is in the next two fields
    cdef object yielded
    cdef object raised
    cdef bint task_must_throw  # a cancellation arrived after the call had completed
    cdef tuple cancellation  # the arguments of a cancellation that arrived while the coroutine was running

    def __init__(self, coroutine):
        import asyncio  # `ycsbpy --help` imports this module

        self.coroutine = coroutine
        self._loop = asyncio.get_running_loop()
        self.current_task = asyncio.current_task
        self.enter_task, self.leave_task = asyncio._enter_task, asyncio._leave_task

    # -- the coroutine of the task

    def __await__(self):
        raise TypeError("only a task can run this coroutine")

    def send(self, value):
        if not self.has_stepped:
            return self.choose_future_to_yield(self.coroutine.send(value))
        yielded, raised = self.yielded, self.raised
        self.has_stepped, self.yielded, self.raised = False, None, None
        if raised is not None:
            raise raised
        return self.choose_future_to_yield(yielded)

    def throw(self, *error):
        return self.choose_future_to_yield(self.coroutine.throw(*error))

    def close(self):
        self.coroutine.close()

    cdef object choose_future_to_yield(self, yielded):
        if not self.is_native_call_future(yielded):
            return yielded
        self.call = yielded
        self._asyncio_future_blocking = True
        return self

    cdef bint is_native_call_future(self, yielded) except -1:
        if type(yielded) is not self.call_type:
            if not hasattr(yielded, "_set_native_done_callback"):
                return False
            self.call_type = type(yielded)
        return True

    # -- the future of the task

    def add_done_callback(self, callback, *, context):
        self.task, self.wake_task = self.current_task(self._loop), callback
        self.context, self.on_result = context, self._resume_wrapped_coroutine
        self.call._set_native_done_callback(self.on_result, context)

    def result(self):
        """Do nothing. This method exists only because asyncio requires every future-like object to have it.

        Database results and errors go directly to the coroutine that awaits them.
        """

    def cancel(self, msg=None):
        if self.call is None:
            self.cancellation = (msg,)
        elif not self.call.cancel(msg):
            self.task_must_throw = True
            return False
        return True

    def _resume_wrapped_coroutine(self, _):
        """Resume the coroutine after the awaited call has completed. Runs in the task's context."""
        self.call = None
        if not self.task_must_throw:
            self.enter_task(self._loop, self.task)
            try:
                self.advance_coroutine()
            finally:
                self.leave_task(self._loop, self.task)
        if self.call is None:
            self.wake_asyncio_task()

    cdef advance_coroutine(self):
        cdef PyObject* result_out = NULL
        cdef PySendResult status
        try:
            status = PyIter_Send(self.coroutine, None, &result_out)
            value = <object> result_out
            Py_DECREF(value)
            if status == PYGEN_RETURN:
                raise StopIteration(value)
            if self.cancellation is None and self.is_native_call_future(value):
                value._set_native_done_callback(self.on_result, self.context)
                self.call = value
            else:
                self.has_stepped, self.yielded = True, value
        except BaseException as error:
            self.has_stepped, self.raised = True, error

    cdef wake_asyncio_task(self):
        task, wake_task, cancellation = self.task, self.wake_task, self.cancellation
        self.task = self.wake_task = self.on_result = self.cancellation = None
        self.task_must_throw = False
        wake_task(self)
        # The task now holds the coroutine's awaitable and can cancel it. The cancellation was counted already.
        if cancellation is not None and task.cancelling() and task.cancel(*cancellation):
            task.uncancel()
