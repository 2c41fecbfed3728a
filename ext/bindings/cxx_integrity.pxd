# Cython declarations of the C++ code in ext/common/integrity. They generate no code.

from libc.stdint cimport int64_t, uint64_t
from libcpp.string cimport string
from libcpp.vector cimport vector


cdef extern from "common/integrity/strict_data.hpp" namespace "ycsbpy::integrity" nogil:
    const size_t kIntegrityHeaderBytes

    cdef cppclass WriteLog:
        void save(const string&, uint64_t, int64_t, int64_t) except +

    cdef cppclass IntegrityFinding:
        string key
        uint64_t region
        uint64_t store
        string expected
        string found

    cdef cppclass CxxIntegrityChecker "ycsbpy::integrity::IntegrityChecker":
        CxxIntegrityChecker(uint64_t, uint64_t, int64_t) except +
        uint64_t writer_id()
        WriteLog& logged_writes()
        void load_write_log(const string&) except +
        uint64_t last_logged_record_plus_one()
        void set_loaded_range_end(uint64_t)
        vector[IntegrityFinding] findings() except +
