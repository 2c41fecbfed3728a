# cython: language_level=3
# cython: binding=True, auto_pickle=False
"""Python bindings for generating operations, scheduling them and verifying data. See ``workload.pyi`` for the API.

The module wraps ``generators``, ``pacing`` and ``integrity`` in ``ext/common``. It also has the performance-critical
code of the benchmark clients that run on asyncio. All of this is one module to save compile time.

For speed, keys and values are written directly into the returned ``bytes`` objects, and all operations share the same
``str`` objects for field names.
"""

cimport cython
from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_FromStringAndSize, PyBytes_GET_SIZE
from cpython.object cimport PyTypeObject
from cpython.pycapsule cimport PyCapsule_New
from cpython.dict cimport PyDict_Copy, PyDict_SetItem
from cpython.tuple cimport PyTuple_SET_ITEM
from cython.operator cimport dereference
from libc.stdint cimport UINT64_MAX, int64_t, uint64_t
from libc.string cimport memcpy
from libcpp cimport bool as cbool
from libcpp.memory cimport make_unique, unique_ptr
from libcpp.string cimport string
from libcpp.vector cimport vector

from cxx_generators cimport (
    ByteSpan,
    CxxOperation,
    CxxOperationSource,
    OperationHasher,
    PhaseKind,
    KeyFormatter,
    KeyOrder,
    OpKind,
    RowField,
    RowReader,
    NumericWorkloadSettings,
    WorkloadSpec,
    cxx_fnv64,
    parse_field_length_distribution,
    fill_deterministic,
    header_size,
    matches_deterministic_value,
    kNonexistentRecordIdBit,
    kEmptyRow,
    kOpKinds,
    parse_key_order,
    parse_original,
    parse_request_distribution,
    parse_scan_length_distribution,
    string_view,
    write_header,
)
from cxx_integrity cimport CxxIntegrityChecker, IntegrityFinding, kIntegrityHeaderBytes
from cxx_pacing cimport CatchUp, Schedule as CxxSchedule, RateStage, kStartDelayToleranceNs, kNever

from sys import intern as _intern


cdef extern from "Python.h":
    object PyType_GenericAlloc(PyTypeObject*, Py_ssize_t)


cdef const char* SOURCE_CAPSULE = "ycsbpy.OperationSource"

PHASE_LOAD = 1
PHASE_RUN = 2
PHASE_WARMUP = 3

NONEXISTENT_RECORD_ID_BIT = kNonexistentRecordIdBit
INTEGRITY_HEADER_BYTES = kIntegrityHeaderBytes

START_DELAY_TOLERANCE_NS = kStartDelayToleranceNs
NEVER_NS = kNever
BACKLOG_POLICY_SEND_AT_ONCE = <int> CatchUp.burst
BACKLOG_POLICY_DOUBLE_SEND_RATE = <int> CatchUp.paced
BACKLOG_POLICY_DROP = <int> CatchUp.none


@cython.final
@cython.freelist(256)
cdef class Operation:
    """Operation(number, kind, key, *, key_number=0, fields=None, values=None, scan_length=0)\n--\n

    A read, update, insert, scan, read-modify-write or delete to execute, with its key and data.

    `kind` is an ``OpKind``. `values` maps the fields to write to their values, in the order of the table's columns. A
    key or a value that is a ``str`` is encoded as UTF-8. `fields` names the fields to read, by default all.
    `scan_length` is the maximum number of records that a scan reads.
    """

    cdef public unsigned long long number
    cdef public int kind
    cdef public bytes key
    cdef public unsigned long long key_number
    cdef public object fields
    cdef public object values
    cdef public unsigned long long scan_length
    cdef double seconds  # for `Draw.seconds`
    cdef bint has_time

    def __init__(
        self,
        unsigned long long number,
        int kind,
        key,
        *,
        unsigned long long key_number=0,
        fields=None,
        values=None,
        unsigned long long scan_length=0,
    ):
        self.number = number
        self.kind = kind
        self.key = key if type(key) is bytes else encode_text_key(key)
        self.key_number = key_number
        self.fields = fields
        self.values = encode_text_values(values) if isinstance(values, dict) else values
        self.scan_length = scan_length

    def __repr__(self):
        return (
            f"Operation({self.number}, {self.kind}, {self.key!r}, key_number={self.key_number}, "
            f"fields={self.fields!r}, values={self.values!r}, scan_length={self.scan_length})"
        )

    cpdef void _set_time(self, int64_t offset_ns) noexcept:
        self.seconds, self.has_time = offset_ns / 1e9, True


cdef bytes encode_text_key(key):
    if not isinstance(key, str):
        raise TypeError(f"a key must be str or bytes, not {key!r:.40}")
    return key.encode()


cdef object encode_text_values(values):
    """Return the values with each str as UTF-8. They are copied only if there is a str."""
    for value in values.values():
        if isinstance(value, str):
            return {name: each.encode() if isinstance(each, str) else each for name, each in values.items()}
    return values


cdef inline string_view as_string_view(bytes text) noexcept:
    return string_view(PyBytes_AS_STRING(text), PyBytes_GET_SIZE(text))


cdef PhaseKind to_phase_enum(int phase_kind) except *:
    if phase_kind == 1:
        return PhaseKind.load
    if phase_kind == 2:
        return PhaseKind.run
    if phase_kind == 3:
        return PhaseKind.warmup
    raise ValueError(f"there is no domain {phase_kind}")


cdef int _set_numeric_parameters(WorkloadSpec& spec, dict numbers) except -1:
    """Copy numeric workload properties into `spec`. Raises ``TypeError`` if one is missing or unknown."""
    cdef NumericWorkloadSettings* target = <NumericWorkloadSettings*> &spec
    names = (<dict> target[0]).keys()
    if numbers.keys() != names:
        raise TypeError(f"missing or unknown parameters: {', '.join(sorted(numbers.keys() ^ names))}")
    target[0] = numbers
    return 0


@cython.final
cdef class OperationSource:
    cdef unique_ptr[CxxOperationSource] _source
    cdef CxxOperation _generated
    cdef tuple _names
    cdef tuple _one_field  # (name,) for each field: `fields` of operations that read one field
    cdef object _all_fields  # `fields` of operations that read all fields
    cdef dict _row  # template with all fields; copying it is faster than building a dict
    cdef size_t _key_buffer_size

    def __init__(
        self,
        *,
        uint64_t seed,
        proportions,
        str requestdistribution not None,
        str scanlengthdistribution not None,
        fieldnames,
        str fieldlengthdistribution not None,
        fieldlengthhistogram,
        cbool readallfieldsbyname,
        str keyprefix not None,
        str insertorder not None,
        uint64_t firstinsert=0,
        gaps=(),
        uint64_t shard=0,
        uint64_t shards=1,
        uint64_t batchsize=1,
        cbool go_ycsb_values=False,
        str original not None="",
        uint64_t zipfian_slots=0,
        double zipfian_exponent=0.99,
        double absentreadfraction=0,
        cbool blindupdates=False,
        uint64_t minkeylength=0,
        uint64_t maxkeylength=0,
        str keylengthdistribution not None="uniform",
        **numbers,
    ):
        cdef WorkloadSpec spec
        _set_numeric_parameters(spec, numbers)
        spec.seed = seed
        spec.firstinsert = firstinsert
        spec.gaps = [(gap.start, gap.stop) for gap in gaps]
        spec.shard, spec.shards, spec.batchsize = shard, shards, batchsize
        if len(proportions) != 6:
            raise ValueError("proportions: there must be one for each kind of operation")
        for i, share in enumerate(proportions):
            spec.proportions[<size_t> i] = share
        spec.requestdistribution = parse_request_distribution(as_string_view(requestdistribution.encode()))
        spec.scanlengthdistribution = parse_scan_length_distribution(as_string_view(scanlengthdistribution.encode()))
        self._names = tuple(_intern(str(name)) for name in fieldnames)
        if len(set(self._names)) != len(self._names):
            raise ValueError("fieldnames: one is there twice")
        for name in self._names:
            spec.fieldnames.push_back(name.encode())
        spec.fieldlengthdistribution = parse_field_length_distribution(as_string_view(fieldlengthdistribution.encode()))
        spec.fieldlengthhistogram = fieldlengthhistogram
        spec.keyprefix = keyprefix.encode()
        spec.key_order = parse_key_order(as_string_view(insertorder.encode()))
        spec.go_ycsb_values = go_ycsb_values
        spec.original = parse_original(as_string_view(original.encode()))
        spec.zipfian_slots = zipfian_slots
        spec.zipfian_exponent = zipfian_exponent
        spec.absentreadfraction = absentreadfraction
        spec.blindupdates = blindupdates
        spec.minkeylength, spec.maxkeylength = minkeylength, maxkeylength
        if keylengthdistribution not in ("uniform", "zipfian"):
            raise ValueError(f'keylengthdistribution: "{keylengthdistribution}" is none of uniform, zipfian')
        spec.zipfian_key_lengths = keylengthdistribution == "zipfian"
        self._source = make_unique[CxxOperationSource](spec)
        self._one_field = tuple((name,) for name in self._names)
        self._all_fields = self._names if readallfieldsbyname else None
        self._row = dict.fromkeys(self._names)
        self._key_buffer_size = dereference(self._source).key_buffer_size()

    cdef CxxOperationSource* require_native(self) except NULL:
        if self._source == NULL:
            raise ValueError("the source was made without its parameters")
        return self._source.get()

    def _cpp_pointer_capsule(self):
        """Return a PyCapsule that passes the C++ operation generator to the engine.

        Each engine thread copies the generator. All copies share the counters that choose the keys to insert and
        delete.
        """
        return PyCapsule_New(self.require_native(), SOURCE_CAPSULE, NULL)

    def clone(self):
        cdef OperationSource other = OperationSource.__new__(OperationSource)
        other._source = make_unique[CxxOperationSource](dereference(self.require_native()))
        other._names = self._names
        other._one_field = self._one_field
        other._all_fields = self._all_fields
        other._row = self._row
        other._key_buffer_size = self._key_buffer_size
        return other

    def set_value_seed(self, uint64_t seed):
        self.require_native().set_value_seed(seed)

    def draw(self, int phase_kind, uint64_t operation_number):
        self.require_native().generate(to_phase_enum(phase_kind), operation_number, self._generated)
        return self._build_operation(operation_number)

    def generate_of_type(self, int kind, int phase_kind, uint64_t operation_number):
        if kind < 0 or kind >= <int> kOpKinds or kind == <int> OpKind.scan:
            raise ValueError(f"no row of a batch is of kind {kind}")
        self.require_native().generate_operation_with_type(
            <OpKind> <unsigned char> kind, to_phase_enum(phase_kind), operation_number, self._generated
        )
        return self._build_operation(operation_number)

    cdef Operation _build_operation(self, uint64_t number):
        cdef Operation op = Operation.__new__(Operation)
        op.number = number
        op.kind = <int> self._generated.kind
        op.key_number = self._generated.record
        op.scan_length = self._generated.scan_length
        op.key = self._build_key(self._generated.record)
        if self._generated.reads:
            op.fields = (
                self._all_fields if self._generated.read_field < 0 else self._one_field[self._generated.read_field]
            )
        if self._generated.values.size() != 0:
            op.values = self._build_field_values(op.key)
        return op

    def key(self, uint64_t record):
        self.require_native()
        return self._build_key(record)

    cdef bytes _build_key(self, uint64_t record):
        cdef char buffer_space[128]
        cdef vector[char] more
        cdef char* out = buffer_space
        if self._key_buffer_size > sizeof(buffer_space):
            more.resize(self._key_buffer_size)
            out = more.data()
        cdef size_t size = dereference(self._source).format_key_into(record, out)
        return PyBytes_FromStringAndSize(out, size)

    cdef dict _build_field_values(self, bytes key):
        cdef size_t count = self._generated.values.size()
        cdef dict values = PyDict_Copy(self._row) if count > 1 else {}
        cdef bytes value
        cdef size_t i
        for i in range(count):
            value = PyBytes_FromStringAndSize(NULL, self._generated.values[i].length)
            dereference(self._source).write_value(
                self._generated, self._generated.values[i], as_string_view(key), PyBytes_AS_STRING(value)
            )
            PyDict_SetItem(values, self._names[self._generated.values[i].field], value)
        return values

    def acknowledge(self, uint64_t key_number, cbool ok):
        self.require_native().existing_records().report_insert_result(key_number, ok)

    def acknowledge_load_insert(self, uint64_t number, cbool ok):
        self.require_native().load_progress().report_insert_result(number, ok)

    @property
    def loaded_record_count(self):
        return self.require_native().load_progress().loaded_record_count()

    @property
    def finished_load_insert_count(self):
        return self.require_native().load_progress().first_unfinished_insert_number()

    def failed_load_inserts(self, uint64_t start, uint64_t stop):
        return _to_ranges(self.require_native().load_progress().failed_insert_ranges(start, stop))

    @property
    def finished_insert_count(self):
        return self.require_native().existing_records().first_unfinished_insert_number()

    def failed_inserts(self, uint64_t start, uint64_t stop):
        return _to_ranges(self.require_native().existing_records().failed_insert_ranges(start, stop))

    def records_written_by_inserts(self, uint64_t start, uint64_t stop):
        return _to_ranges(self.require_native().existing_records().records_written_by_inserts(start, stop))

    @property
    def missing_record_access_count(self):
        return self.require_native().existing_records().missing_record_access_count()

    @property
    def oldest_live_record(self):
        return self.require_native().existing_records().oldest_live_record()

    @property
    def readable_range_end(self):
        return self.require_native().existing_records().readable_range_end()

    @property
    def issued_insert_count(self):
        return self.require_native().existing_records().issued_insert_count()

    def expected_values(self, bytes key not None, fields):
        cdef size_t size = self.require_native().spec().fieldlength
        cdef cbool as_go_ycsb = self.require_native().spec().go_ycsb_values
        cdef dict values = {}
        cdef bytes value, name
        for field in fields:
            name = (<str?> field).encode()
            value = PyBytes_FromStringAndSize(NULL, size)
            fill_deterministic(as_string_view(key), as_string_view(name), PyBytes_AS_STRING(value), size, as_go_ycsb)
            values[field] = value
        return values

    def is_expected_value(self, bytes key not None, str field not None, bytes value not None):
        cdef string buffer_space
        buffer_space.resize(self.require_native().spec().fieldlength)
        cdef cbool as_go_ycsb = self.require_native().spec().go_ycsb_values
        cdef bytes name = field.encode()
        return matches_deterministic_value(
            as_string_view(value), as_string_view(key), as_string_view(name), buffer_space, as_go_ycsb
        )

    def compute_workload_checksum(self, int phase_kind, uint64_t first, uint64_t count, cbool row=False):
        cdef PhaseKind which = to_phase_enum(phase_kind)
        cdef unique_ptr[OperationHasher] digester = make_unique[OperationHasher](dereference(self.require_native()))
        cdef uint64_t digest
        with nogil:  # safe, because the digester has its own copy of the source
            digest = dereference(digester).run(which, first, count, row)
        return digest


cdef list _to_ranges(list start_stop_pairs):
    return [range(start, stop) for start, stop in start_stop_pairs]


include "draws.pxi"
include "delegating_coroutine.pxi"
include "direct_resume.pxi"
include "clients.pxi"
include "db.pxi"
include "batch.pxi"
include "steps.pxi"
include "ingest.pxi"


def fnv64(uint64_t number):
    return cxx_fnv64(number)


def format_record_key(uint64_t number, *, str prefix not None, uint64_t zeropadding, str order not None):
    cdef KeyOrder names_order = parse_key_order(as_string_view(order.encode()))
    cdef unique_ptr[KeyFormatter] names = (
        make_unique[KeyFormatter](<string> prefix.encode(), <size_t> zeropadding, names_order)
    )
    cdef vector[char] key_buffer
    key_buffer.resize(dereference(names).output_buffer_bytes())
    return PyBytes_FromStringAndSize(
        key_buffer.data(), dereference(names).write(number, key_buffer.data())
    )


cdef enum:
    # from this column on, a value begins with its field's name and 0xFF, which UTF-8 never uses
    FIRST_NAMED_COLUMN = 1 << 25


def encode_row(values, columns, cbool any_names=False):
    cdef dict fields = values if type(values) is dict else dict(values)
    cdef vector[int64_t] numbers
    cdef size_t size = 0 if fields else 1
    cdef cbool in_order = True
    cdef int64_t column
    cdef bytes value
    cdef list row_values = []
    for name, value in fields.items():
        if any_names and name not in columns:
            column = FIRST_NAMED_COLUMN + numbers.size()
            value = b"\xff".join(((<str?> name).encode(), value))
        else:
            column = columns[name]
        row_values.append(value)
        in_order = in_order and (numbers.empty() or numbers.back() < column)
        numbers.push_back(column)
        size += header_size(column, len(value)) + len(value)
    if not in_order:
        in_column_order = sorted(zip(numbers, row_values, strict=True))
        numbers = [column for column, _ in in_column_order]
        row_values = [value for _, value in in_column_order]
    cdef bytes row = PyBytes_FromStringAndSize(NULL, size)
    cdef char* out = PyBytes_AS_STRING(row)
    cdef size_t i
    if numbers.empty():
        out[0] = kEmptyRow
    for i in range(numbers.size()):
        value = row_values[i]
        out = write_header(numbers[i], len(value), out)
        memcpy(out, PyBytes_AS_STRING(value), len(value))
        out += len(value)
    return row


def decode_row(bytes data not None, names, fields=None, cbool any_names=False):
    return decode_fields(data, names if type(names) is list else list(names), fields, any_names)


cdef inline ByteSpan as_byte_span(bytes data) noexcept:
    return ByteSpan(<const unsigned char*> PyBytes_AS_STRING(data), PyBytes_GET_SIZE(data))


cdef dict decode_fields(bytes data, list names, fields, cbool any_names):
    cdef unique_ptr[RowReader] reader = make_unique[RowReader](as_byte_span(data))
    cdef int64_t count = len(names)
    cdef int64_t last = -1
    cdef cbool in_order = True
    cdef RowField field
    cdef dict row = {}
    while not dereference(reader).done():
        field = dereference(reader).next()
        if any_names and field.column >= FIRST_NAMED_COLUMN:
            value = PyBytes_FromStringAndSize(<const char*> field.value.data(), field.value.size())
            if (cut := value.find(255)) >= 0:
                name = (<bytes> value)[:cut].decode()
                if fields is None or name in fields:
                    row[name] = value[cut + 1 :]
        if field.column < 0 or field.column >= count:
            continue
        in_order = in_order and field.column > last
        last = field.column
        name = names[field.column]
        if fields is None or name in fields:
            row[name] = PyBytes_FromStringAndSize(<const char*> field.value.data(), field.value.size())
    if in_order:
        return row
    return {name: row[name] for name in names if name in row} | row


@cython.final
cdef class ReadResultDecoder:
    cdef list _names
    cdef dict _row_template  # template with all fields; copying it is faster than building a dict
    cdef tuple _found
    cdef object _result_type
    cdef object _missing
    cdef object _bad_row

    def __cinit__(self, names, *, found, missing, bad_row):
        self._names = list(names)
        self._row_template = dict.fromkeys(self._names)
        self._found = tuple(found)
        self._result_type = type(found)
        self._missing = missing
        self._bad_row = bad_row

    def to_result(self, bytes value, fields):
        if value is None:
            return self._missing
        try:
            row = self.decode_full_row(value) if fields is None else None
            if row is None:
                row = decode_fields(value, self._names, fields, True)
        except ValueError as error:
            return self._bad_row(error)
        return self.make_successful_read_result(row)

    cdef object make_successful_read_result(self, dict row):
        """Return the named tuple that reports a successful read of `row`. It is built with the C API for speed."""
        cdef Py_ssize_t position, size = len(self._found)
        result = PyType_GenericAlloc(<PyTypeObject*> self._result_type, size)
        for position in range(size):
            item = row if position == 1 else self._found[position]
            Py_INCREF(item)
            PyTuple_SET_ITEM(result, position, item)
        return result

    cdef dict decode_full_row(self, bytes data):
        """Decode a row that has exactly the configured fields, in order. Return None for any other row."""
        cdef unique_ptr[RowReader] reader = make_unique[RowReader](as_byte_span(data))
        cdef dict row = PyDict_Copy(self._row_template)
        cdef RowField field
        cdef int64_t column = 0
        for name in self._names:
            if dereference(reader).done():
                return None
            field = dereference(reader).next()
            if field.column != column:
                return None
            PyDict_SetItem(row, name, PyBytes_FromStringAndSize(<const char*> field.value.data(), field.value.size()))
            column += 1
        return row if dereference(reader).done() else None


@cython.final
cdef class Schedule:
    cdef CxxSchedule _schedule

    def __init__(self, *, period=None, stages=(), seed=None):
        cdef vector[RateStage] all_stages
        cdef RateStage stage
        cdef uint64_t numerator, denominator
        if period is not None:
            numerator, denominator = period
            self._schedule = CxxSchedule(numerator, denominator)
        else:
            for stage.seconds, stage.from_rate, stage.to_rate in stages:
                all_stages.push_back(stage)
            self._schedule = CxxSchedule(all_stages)
        if seed is not None:
            self._schedule.use_poisson_arrivals(seed)

    def due_ns(self, uint64_t operation_number):
        return self._schedule.due_ns(operation_number)

    def count_operations_due_before(self, int64_t offset_ns):
        return self._schedule.count_operations_due_before(offset_ns)

    def interarrival_ns(self, uint64_t operation_number):
        return self._schedule.interarrival_ns(operation_number)

    def rate_at(self, int64_t offset_ns):
        return self._schedule.rate_at(offset_ns)

    @property
    def end_ns(self):
        return self._schedule.end_ns()

    def _cpp_pointer_capsule(self):
        """Return a capsule with the C++ schedule, which the engine copies."""
        return PyCapsule_New(&self._schedule, "ycsbpy.Schedule", NULL)


@cython.final
cdef class IntegrityChecker:
    cdef unique_ptr[CxxIntegrityChecker] _data

    def __init__(self, *, uint64_t writer, uint64_t first_record, int64_t origin_ns):
        self._data = make_unique[CxxIntegrityChecker](writer, first_record, origin_ns)

    cdef CxxIntegrityChecker* require_native(self) except NULL:
        if self._data == NULL:
            raise ValueError("the object was made without its parameters")
        return self._data.get()

    def _cpp_pointer_capsule(self):
        """Return a PyCapsule that passes the C++ integrity checker to the engine. It must not outlive this object."""
        return PyCapsule_New(self.require_native(), "ycsbpy.StrictData", NULL)

    def save_log(self, bytes path not None, *, int64_t began_ns, int64_t ended_ns):
        cdef CxxIntegrityChecker* data = self.require_native()
        cdef string name = path
        with nogil:
            data.logged_writes().save(name, data.writer_id(), began_ns, ended_ns)

    def load_write_log(self, bytes path not None):
        cdef CxxIntegrityChecker* data = self.require_native()
        cdef string name = path
        with nogil:
            data.load_write_log(name)

    @property
    def last_logged_record_plus_one(self):
        return self.require_native().last_logged_record_plus_one()

    def set_loaded_range_end(self, uint64_t record):
        self.require_native().set_loaded_range_end(record)

    def findings(self):
        cdef vector[IntegrityFinding] findings = self.require_native().findings()
        return [
            (<bytes> one.key, one.region, one.store, one.expected.decode(errors="replace"), one.found.decode())
            for one in findings
        ]
