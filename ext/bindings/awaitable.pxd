# Helpers that make an extension type awaitable without a wrapping generator. Cython has no special method for the slot
# am_send, which returns a result without raising StopIteration.

from cpython.object cimport PyObject, PyTypeObject


cdef extern from "Python.h":
    ctypedef enum PySendResult:
        PYGEN_RETURN
        PYGEN_ERROR
        PYGEN_NEXT

    ctypedef PySendResult (*sendfunc)(object, object, PyObject**) except PYGEN_ERROR
    PySendResult PyIter_Send(object, object, PyObject**) except PYGEN_ERROR


cdef extern from *:
    """
    static PyObject* next_by_send(PyObject* self) {
        PyObject* value = nullptr;
        const PySendResult status = Py_TYPE(self)->tp_as_async->am_send(self, Py_None, &value);
        if (status != PYGEN_RETURN) {
            return value;
        }
        if (value != Py_None) {
            if (PyObject* const stop = PyObject_CallOneArg(PyExc_StopIteration, value)) {
                PyErr_SetObject(PyExc_StopIteration, stop);
                Py_DECREF(stop);
            }
        }
        Py_DECREF(value);
        return nullptr;
    }

    static void set_send_slot(PyTypeObject* type, sendfunc send) {
        type->tp_as_async->am_send = send;
        type->tp_iternext = next_by_send;
    }

    [[maybe_unused]] static PyObject* await_iterator(PyObject* awaitable) {
        if (PyCoro_CheckExact(awaitable) || PyGen_CheckExact(awaitable)) {
            return Py_NewRef(awaitable);
        }
        const PyAsyncMethods* const slots = Py_TYPE(awaitable)->tp_as_async;
        if (slots == nullptr || slots->am_await == nullptr) {
            return PyErr_Format(PyExc_TypeError, "%.100s cannot be awaited", Py_TYPE(awaitable)->tp_name);
        }
        return slots->am_await(awaitable);
    }
    """
    # Install `send` as the am_send slot of a type with __await__, and make its objects iterators. `send` must set its
    # last argument to NULL if it raises.
    void set_send_slot(PyTypeObject*, sendfunc send)
    # Return the iterator that `await` would drive.
    object await_iterator(object awaitable)
