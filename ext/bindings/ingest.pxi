# Part of the module `workload`: a table's records in the order of their keys, for `load --ingest`.

from libcpp.memory cimport make_shared, shared_ptr
from libcpp.utility cimport pair


cdef extern from "common/ingest/key_positions.hpp" namespace "ycsbpy::ingest" nogil:
    const size_t kPositionDigits

    cdef cppclass KeyPositions:
        KeyPositions(const CxxOperationSource&) except +
        vector[uint64_t] boundaries(uint64_t) except +

    cdef cppclass CxxRecordsInRange "ycsbpy::ingest::RecordsInRange":
        uint64_t start
        uint64_t end
        vector[uint64_t] records

    ctypedef CxxRecordsInRange* RangePointer "ycsbpy::ingest::RecordsInRange*"

    void cxx_collect_records "ycsbpy::ingest::collect_records"(
        const CxxOperationSource&, const vector[RangePointer]&, uint64_t, uint64_t
    ) except +
    void sort_by_key(const CxxOperationSource&, vector[uint64_t]&) except +


cdef extern from "common/ingest/sorted_records.hpp" namespace "ycsbpy::ingest" nogil:
    cdef cppclass CxxSortedRecords "ycsbpy::ingest::SortedRecords":
        CxxSortedRecords(const CxxOperationSource&, vector[vector[pair[uint64_t, uint64_t]]]) except +
        void cancel()
        void wait_for_first_pass() except +
        vector[uint64_t] range_sizes() except +

    void load_in_order(CxxOperationSource&, shared_ptr[CxxSortedRecords]) except +


cdef extern from "tikv/ingest/batch_encoder.hpp" namespace "ycsbpy::ingest" nogil:
    cdef cppclass BatchEncoder:
        BatchEncoder(const CxxOperationSource&, string, uint64_t) except +
        size_t encode(const uint64_t*, size_t, size_t) except +
        const char* data()
        size_t size()


KEY_POSITION_DIGITS = kPositionDigits


def key_boundaries(OperationSource source not None, uint64_t parts):
    cdef unique_ptr[KeyPositions] keys = make_unique[KeyPositions](dereference(source.require_native()))
    cdef vector[uint64_t] positions
    with nogil:
        positions = dereference(keys).boundaries(parts)
    return positions


def collect_records(OperationSource source not None, list ranges not None, uint64_t first, uint64_t stop):
    cdef CxxOperationSource* native = source.require_native()
    cdef vector[RangePointer] pointers
    for each in ranges:
        pointers.push_back(&(<RecordsInRange?> each)._range)
    with nogil:
        cxx_collect_records(dereference(native), pointers, first, stop)


@cython.final
cdef class RecordsInRange:
    cdef OperationSource _source
    cdef bytes _table_prefix
    cdef CxxRecordsInRange _range

    def __cinit__(self, OperationSource source not None, bytes table_prefix not None, uint64_t start, uint64_t end):
        self._source = source
        self._table_prefix = table_prefix
        self._range.start = start
        self._range.end = end

    def __len__(self):
        return self._range.records.size()

    def sort(self):
        cdef CxxOperationSource* native = self._source.require_native()
        with nogil:
            sort_by_key(dereference(native), self._range.records)

    def key(self, size_t index):
        return self._table_prefix + self._source.key(self._range.records.at(index))

    def batches(self, size_t first, size_t stop, uint64_t commit_ts, size_t target_bytes):
        cdef unique_ptr[BatchEncoder] encoder = make_unique[BatchEncoder](
            dereference(self._source.require_native()), <string> self._table_prefix, commit_ts
        )
        while first < stop:
            if stop > self._range.records.size():
                raise IndexError("the range has fewer records")
            with nogil:
                first += dereference(encoder).encode(self._range.records.data() + first, stop - first, target_bytes)
            yield PyBytes_FromStringAndSize(dereference(encoder).data(), dereference(encoder).size()), first


@cython.final
cdef class SortedRecords:
    cdef shared_ptr[CxxSortedRecords] _records

    def __cinit__(self, OperationSource source not None, passes):
        cdef vector[vector[pair[uint64_t, uint64_t]]] bounds = passes
        self._records = make_shared[CxxSortedRecords](dereference(source.require_native()), bounds)
        load_in_order(dereference(source.require_native()), self._records)

    def wait_for_first_pass(self):
        with nogil:
            dereference(self._records).wait_for_first_pass()

    def cancel(self):
        dereference(self._records).cancel()

    def range_sizes(self):
        cdef vector[uint64_t] sizes
        with nogil:
            sizes = dereference(self._records).range_sizes()
        return sizes
