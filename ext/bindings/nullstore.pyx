# cython: language_level=3
# cython: binding=False, auto_pickle=False
"""Python bindings of ``ext/tikv/nullstore``. Types and docstrings are in ``nullstore.pyi``."""

cimport cython
from cpython.pycapsule cimport PyCapsule_GetPointer
from cython.operator cimport dereference
from libc.stdint cimport int64_t, uint16_t, uint64_t
from libcpp.memory cimport make_unique, unique_ptr
from libcpp.string cimport string
from libcpp.vector cimport vector

from cxx_recording cimport CxxLatencyRecorder


cdef extern from "tikv/nullstore/null_stores.hpp" namespace "ycsbpy::nullstore" nogil:
    cdef cppclass TrafficCounters:
        uint64_t connections
        uint64_t commands
        uint64_t batches
        uint64_t bytes_in
        uint64_t bytes_out

    cdef cppclass DelayConfig:
        int64_t floor_ns
        int64_t mean_ns
        double spike_probability
        int64_t spike_ns
        size_t workers

    cdef cppclass CxxFakeTikvStores "ycsbpy::nullstore::FakeTikvStores":
        CxxFakeTikvStores(size_t, const string&, uint64_t, const DelayConfig&) except +
        void merge_latencies_into(CxxLatencyRecorder&) except +
        vector[uint16_t] ports() except +
        void run() except +
        void stop()
        TrafficCounters traffic_counters() except +


@cython.final
cdef class FakeTikvStores:
    cdef unique_ptr[CxxFakeTikvStores] _stores

    def __init__(
        self, size_t stores, bytes value not None, uint64_t drop_after=0, delay=(0, 0, 0.0, 0), size_t workers=0
    ):
        cdef DelayConfig config
        config.floor_ns, config.mean_ns, config.spike_probability, config.spike_ns = delay
        config.workers = workers
        self._stores = make_unique[CxxFakeTikvStores](stores, <string> value, drop_after, config)

    cdef CxxFakeTikvStores* require_native(self) except NULL:
        if self._stores == NULL:
            raise ValueError("the stores were made without their parameters")
        return self._stores.get()

    @property
    def ports(self):
        return list(self.require_native().ports())

    def run(self):
        cdef CxxFakeTikvStores* stores = self.require_native()
        with nogil:
            stores.run()

    def stop(self):
        self.require_native().stop()

    def merge_latencies_into(self, recorder):
        cdef CxxLatencyRecorder* into = <CxxLatencyRecorder*> PyCapsule_GetPointer(
            recorder._cpp_pointer_capsule(), "ycsbpy.Recorder"
        )
        self.require_native().merge_latencies_into(dereference(into))

    def traffic_counters(self):
        cdef TrafficCounters traffic_counters = self.require_native().traffic_counters()
        return {
            "connections": traffic_counters.connections,
            "commands": traffic_counters.commands,
            "batches": traffic_counters.batches,
            "bytes_in": traffic_counters.bytes_in,
            "bytes_out": traffic_counters.bytes_out,
        }
