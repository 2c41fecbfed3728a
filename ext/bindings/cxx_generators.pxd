# Cython declarations of the C++ code in ext/common/generators. They generate no code.

from libc.stdint cimport int32_t, int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.memory cimport shared_ptr
from libcpp.string cimport string
from libcpp.utility cimport pair
from libcpp.vector cimport vector


cdef extern from "<string_view>" namespace "std" nogil:
    cdef cppclass string_view:
        string_view()
        string_view(const char*, size_t)


cdef extern from "<array>" namespace "std" nogil:
    cdef cppclass Proportions "std::array<double, 6>":
        double& operator[](size_t)


cdef extern from "common/generators/rng.hpp" namespace "ycsbpy" nogil:
    cdef enum class PhaseKind(uint8_t):
        load
        run
        warmup


cdef extern from "common/generators/operation.hpp" namespace "ycsbpy" nogil:
    const size_t kOpKinds
    const uint64_t kNonexistentRecordIdBit

    cdef enum class OpKind(uint8_t):
        read
        update
        insert
        scan
        read_modify_write
        remove

    cdef int32_t kAllFields

    cdef cppclass FieldValueSpec:
        uint64_t state
        uint32_t field
        uint32_t length

    cdef cppclass CxxOperation "ycsbpy::Operation":
        uint64_t number
        uint64_t record
        OpKind kind
        bool reads
        int32_t read_field
        uint64_t scan_length
        vector[FieldValueSpec] values


cdef extern from "common/generators/key_names.hpp" namespace "ycsbpy" nogil:
    cdef enum class KeyOrder(uint8_t):
        ordered
        hashed
        hashed_big_endian


cdef extern from "common/generators/workload_spec.hpp" namespace "ycsbpy" nogil:
    cdef cppclass RequestDistribution:
        pass

    cdef cppclass LengthDistribution:
        pass

    RequestDistribution parse_request_distribution "ycsbpy::names::parse_request_distribution"(string_view) except +
    LengthDistribution parse_scan_length_distribution "ycsbpy::names::parse_scan_length_distribution"(
        string_view
    ) except +
    LengthDistribution parse_field_length_distribution "ycsbpy::names::parse_field_length_distribution"(
        string_view
    ) except +
    cdef enum class Original(uint8_t):
        pass
    Original parse_original "ycsbpy::names::parse_original"(string_view) except +
    KeyOrder parse_key_order "ycsbpy::names::parse_key_order"(string_view) except +

    ctypedef struct NumericWorkloadSettings:
        uint64_t recordcount
        uint64_t insertstart
        uint64_t insertcount
        uint64_t operationcount
        double hotspotdatafraction
        double hotspotopnfraction
        double exponential_percentile
        double exponential_frac
        uint64_t minscanlength
        uint64_t maxscanlength
        uint64_t minfieldlength
        uint64_t fieldlength
        uint64_t fieldlengthblocksize
        bool readallfields
        bool writeallfields
        bool dataintegrity
        double compressibility
        uint64_t zeropadding

    cdef cppclass WorkloadSpec:
        WorkloadSpec() except +
        uint64_t seed
        uint64_t firstinsert
        vector[pair[uint64_t, uint64_t]] gaps
        uint64_t shard
        uint64_t shards
        uint64_t batchsize
        Proportions proportions
        RequestDistribution requestdistribution
        LengthDistribution scanlengthdistribution
        vector[string] fieldnames
        uint64_t fieldlength
        LengthDistribution fieldlengthdistribution
        vector[uint64_t] fieldlengthhistogram
        string keyprefix
        KeyOrder key_order
        bool go_ycsb_values
        Original original
        uint64_t zipfian_slots
        double zipfian_exponent
        double absentreadfraction
        bool blindupdates
        uint64_t minkeylength
        uint64_t maxkeylength
        bool zipfian_key_lengths

    const uint64_t kMaxRecords
    const uint64_t kMaxFieldLength


cdef extern from "common/generators/draws.hpp" namespace "ycsbpy" nogil:
    const double kMaxExponent

    cdef cppclass ZipfCache:
        pass

    cdef cppclass CxxPerOperationRng "ycsbpy::PerOperationRng":
        void seed_for_operation(uint64_t, PhaseKind, uint64_t)
        uint64_t random_uint64()
        double random()
        uint64_t uniform(uint64_t)
        size_t weighted_index(const vector[double]&)
        uint64_t zipfian(ZipfCache&, uint64_t, double, bool)
        uint64_t hotspot(uint64_t, double, double, bool)
        double standard_normal()
        double lognormal(double, double)
        double exponential(double)
        void fill_random_bytes(char*, size_t)
        void fill_text(char*, size_t)


cdef extern from "common/generators/key_names.hpp" namespace "ycsbpy" nogil:
    uint64_t cxx_fnv64 "ycsbpy::fnv64"(uint64_t)

    cdef cppclass KeyFormatter:
        KeyFormatter(string, size_t, KeyOrder) except +
        size_t output_buffer_bytes()
        size_t write(uint64_t, char*)


cdef extern from "common/generators/live_keys.hpp" namespace "ycsbpy" nogil:
    cdef cppclass ExistingRecords:
        uint64_t oldest_live_record() except +
        uint64_t readable_range_end()
        uint64_t issued_insert_count()
        uint64_t first_unfinished_insert_number()
        uint64_t missing_record_access_count()
        vector[pair[uint64_t, uint64_t]] failed_insert_ranges(uint64_t, uint64_t) except +
        vector[pair[uint64_t, uint64_t]] records_written_by_inserts(uint64_t, uint64_t) except +
        void report_insert_result(uint64_t, bool) except +


cdef extern from "common/generators/loaded_records.hpp" namespace "ycsbpy" nogil:
    cdef cppclass LoadProgressTracker:
        uint64_t loaded_record_count()
        uint64_t first_unfinished_insert_number()
        vector[pair[uint64_t, uint64_t]] failed_insert_ranges(uint64_t, uint64_t) except +
        void report_insert_result(uint64_t, bool) except +


cdef extern from "common/generators/operation_source.hpp" namespace "ycsbpy" nogil:
    cdef cppclass CxxOperationSource "ycsbpy::OperationSource":
        CxxOperationSource(const WorkloadSpec&) except +
        CxxOperationSource(const CxxOperationSource&) except +
        void generate(PhaseKind, uint64_t, CxxOperation&) except +
        void generate_operation_with_type(OpKind, PhaseKind, uint64_t, CxxOperation&) except +
        size_t key_buffer_size()
        size_t format_key_into(uint64_t, char*)
        char* write_value(const CxxOperation&, const FieldValueSpec&, string_view, char*)
        void set_value_seed(uint64_t)
        ExistingRecords& existing_records()
        LoadProgressTracker& load_progress()
        const WorkloadSpec& spec()


cdef extern from "common/generators/values.hpp" namespace "ycsbpy::values" nogil:
    char* fill_deterministic(string_view, string_view, char*, size_t, bool)
    bool matches_deterministic_value(string_view, string_view, string_view, string&, bool)


cdef extern from "common/generators/digest.hpp" namespace "ycsbpy" nogil:
    cdef cppclass OperationHasher:
        OperationHasher(const CxxOperationSource&) except +
        uint64_t run(PhaseKind, uint64_t, uint64_t, bool) except +


cdef extern from "common/generators/row_codec.hpp" namespace "ycsbpy::row" nogil:
    size_t header_size(int64_t, size_t)
    char* write_header(int64_t, size_t, char*)
    char kEmptyRow

    cdef cppclass ByteSpan "std::span<const unsigned char>":
        ByteSpan()
        ByteSpan(const unsigned char*, size_t)
        const unsigned char* data()
        size_t size()

    cdef cppclass RowField "ycsbpy::row::DecodedField":
        int64_t column
        ByteSpan value

    cdef cppclass RowReader "ycsbpy::row::Reader":
        RowReader(ByteSpan) except +
        bool done()
        RowField next() except +
