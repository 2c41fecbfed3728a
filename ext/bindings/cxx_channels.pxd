# Cython declarations of the codecs for a scenario's statements and commands. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.span cimport span
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector


cdef extern from "network/loop/clock.hpp" namespace "ycsbpy::loop" nogil:
    int64_t now_ns()


cdef extern from "network/loop/system.hpp" namespace "ycsbpy::loop" nogil:
    const uint32_t kReadable

    ctypedef struct Event:
        uint64_t id "data.u64"

    cdef cppclass Poller:
        Poller() except +
        int fd()
        void add(int, uint32_t, uint64_t) except +
        void remove(int)
        size_t wait(span[Event], int64_t)


cdef extern from "servers/worker/bytes.hpp" namespace "ycsbpy::servers" nogil:
    cdef cppclass SendBuffer:
        size_t size()
        char* at(size_t)
        void drop_front(size_t)
        void append_bytes(string_view) except +
        void clear()


cdef extern from "servers/worker/byte_stream.hpp" namespace "ycsbpy::servers" nogil:
    cdef cppclass ByteStream:
        Py_ssize_t read_into(char*, size_t) except +
        Py_ssize_t write_from(string_view) except +
        bool has_unsent_bytes()
        const char* last_error()


cdef extern from "servers/sql/scenario_statements.hpp" namespace "ycsbpy::sql" nogil:
    cdef enum class Type(uint8_t):
        null
        boolean
        integer
        real
        decimal
        text
        bytes
        real_text

    cdef cppclass Parameter:
        Type type
        int64_t integer
        double real
        string_view data
        uint32_t oid
        uint8_t kind

    bool is_exact_int64(double)

    cdef cppclass Cell "ycsbpy::sql::Reply::Cell":
        Type type
        uint32_t size
        int64_t integer
        double real

    cdef cppclass Reply:
        size_t max_bytes
        bool is_complete
        bool is_in_transaction
        bool has_run
        bool has_warnings
        uint64_t changed
        size_t columns
        size_t rows
        vector[Cell] cells
        string error_code
        string error_text
        bool keeps_column_names
        string column_names
        string_view data_of(const Cell&)
        size_t value_bytes()
        void clear() except +

    cdef cppclass StatementCodec:
        vector[Parameter] parameters
        SendBuffer out
        Reply reply
        bool only_prepares
        bool is_uncached
        size_t statements_evicted
        void send(uint64_t, string_view) except +
        void request_statement_types(string_view) except +
        size_t receive(string_view) except +
        void write_disconnect_message() except +


cdef extern from "servers/postgres/scenario_statements.hpp" nogil:
    cdef cppclass PostgresStatements "ycsbpy::postgres::ScenarioStatementCodec"(StatementCodec):
        PostgresStatements(string, size_t) except +


cdef extern from "servers/mysql/scenario_statements.hpp" nogil:
    cdef cppclass MysqlStatements "ycsbpy::mysql::ScenarioStatementCodec"(StatementCodec):
        MysqlStatements(size_t, size_t) except +

    bool write_with_literals "ycsbpy::mysql::write_with_literals"(SendBuffer&, string_view, vector[Parameter]&) except +


cdef extern from "servers/redis/scenario_replies.hpp" namespace "ycsbpy::redis" nogil:
    cdef enum class ReplyKind "ycsbpy::redis::Reply::Kind"(char):
        status
        error
        integer
        text
        array
        nil

    cdef cppclass ScenarioReplyParser:
        size_t max_bytes
        ReplyKind kind
        string_view text
        int64_t number
        size_t depth
        void begin_result()
        bool is_reply_complete()
        bool try_parse_next(string_view&) except +

    void write_length_header(SendBuffer&, char, size_t) except +
    void write_bulk_integer(SendBuffer&, int64_t) except +
    void write_bulk_string(SendBuffer&, string_view) except +


cdef extern from "network/grpc/unary_calls.hpp" nogil:
    cdef cppclass EncodedHeaders "ycsbpy::http2::hpack::EncodedHeaders":
        void add(string_view, string_view, bool) except +

    cdef struct GrpcRequestHead "ycsbpy::grpc::Request":
        string_view path
        string_view authority
        string_view user_agent
        bool secure

    EncodedHeaders encode_request_headers "ycsbpy::grpc::encode_request_headers"(const GrpcRequestHead&) except +

    cdef enum class GrpcOrigin "ycsbpy::grpc::Origin"(uint8_t):
        server

    cdef enum class GrpcStatusCode "ycsbpy::grpc::StatusCode"(uint8_t):
        ok

    cdef cppclass GrpcStatus "ycsbpy::grpc::Status":
        GrpcStatusCode code
        GrpcOrigin origin
        string message

    cdef cppclass UnaryCalls "ycsbpy::grpc::UnaryCalls":
        vector[size_t] finished
        UnaryCalls(uint32_t) except +
        bool can_start()
        bool is_server_leaving()
        size_t take_index() except +
        void give_back(size_t) except +
        void start(size_t, const EncodedHeaders&, string_view) except +
        bool try_cancel(size_t) except +
        bool receive(string_view, int64_t) except +
        const char* failure()
        const GrpcStatus& status(size_t)
        string_view response(size_t)
        void copy_output_to(SendBuffer&) except +
