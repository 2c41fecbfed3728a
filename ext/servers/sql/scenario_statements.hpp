// The protocol-independent types for a scenario's SQL statements: parameters, replies and the statement cache.
#pragma once

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <list>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::sql {

/// The types of SQL parameters and result values, common to all servers. A `decimal` is held as text. `real_text` is a
/// floating-point number held as text, and occurs only in results.
enum class Type : std::uint8_t { null, boolean, integer, real, decimal, text, bytes, real_text };

/// The value for one placeholder. The caller must keep `data` alive until the reply arrives.
struct Parameter {
    static constexpr std::uint32_t kDefaultOid = 0xFFFFFFFF;

    Type type = Type::null;
    std::int64_t integer = 0;
    double real = 0;
    std::string_view data;
    std::uint32_t oid = kDefaultOid;  ///< the PostgreSQL type chosen for the placeholder, if any
    std::uint8_t kind = 0;            ///< the value's category, from which the bindings choose `oid`
};

/// Whether the number has no fractional part and fits in a signed 64-bit integer.
[[nodiscard]] inline bool is_exact_int64(double number) noexcept {
    return std::abs(number) < 0x1p63 && number == std::trunc(number);
}

/// Thrown if a reply exceeds `Reply::max_bytes`. The connection is unusable afterwards.
struct ReplyTooLarge : std::overflow_error {
    ReplyTooLarge() : std::overflow_error("a result is too large") {}
};

/// The reply to one statement.
class Reply {
  public:
    struct Cell {
        Type type;
        std::uint32_t size;
        union {
            std::int64_t integer;
            double real;
            std::size_t start;  ///< offset in `_data`
        };
    };

    std::size_t max_bytes = 0;
    bool is_complete = false;
    bool is_in_transaction = false;  ///< unchanged after a MySQL error, which has no status flags
    bool has_run = false;            ///< false if the server rejected the statement before executing it
    bool has_warnings = false;       ///< only on MySQL, for a statement without rows
    std::uint64_t changed = 0;       ///< rows that were inserted, updated or deleted
    std::size_t columns = 0;
    std::size_t rows = 0;
    std::vector<Cell> cells;  ///< in row-major order
    std::string error_code;   ///< a number, a slash and the SQLSTATE; empty without an error
    std::string error_text;
    bool keeps_column_names = false;
    std::string column_names;  ///< each ends with a zero byte

    void add_column_name(std::string_view name) {
        if (keeps_column_names) {
            column_names.append(name).push_back('\0');
        }
    }

    void clear() {
        static constexpr std::size_t kMaxRetainedBytes = 1 << 16;
        if (size() > kMaxRetainedBytes) {
            cells = {};
            std::string().swap(_data);
        }
        cells.clear();
        _data.clear();
        error_code.clear();
        column_names.clear();
        is_complete = has_warnings = false;
        changed = columns = rows = _value_bytes = 0;
    }

    [[nodiscard]] std::string_view data_of(const Cell& cell) const noexcept {
        return {_data.data() + cell.start, cell.size};
    }
    /// The total size of the values in the result set, for the count of bytes read. A number counts as eight bytes.
    [[nodiscard]] std::size_t value_bytes() const noexcept { return _value_bytes; }

    void begin_row() {
        ++rows;
        check_size(0);
    }
    void add_null() { add_cell(Type::null, 0); }
    void add_integer(Type type, std::int64_t value) { add_cell(type, 8).integer = value; }
    void add_real(double value) { add_cell(Type::real, 8).real = value; }
    void add_data(Type type, std::string_view data) {
        check_size(data.size());
        add_cell(type, data.size()).start = _data.size();
        _data.append(data);
    }

    /// Append a numeric column value, given as text, to the query result.
    ///
    /// The value is stored as an integer if possible, and otherwise as a decimal. This keeps the SUM of an integer
    /// column an integer, although MySQL sends it as a DECIMAL.
    void add_number_from_text(std::string_view digits) {
        std::int64_t value = 0;
        const auto [end, problem] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
        if (problem == std::errc() && end == digits.data() + digits.size()) {
            return add_integer(Type::integer, value);
        }
        add_data(Type::decimal, digits);
    }

  private:
    [[nodiscard]] std::size_t size() const noexcept { return _data.size() + (cells.size() + rows) * sizeof(Cell); }

    void check_size(std::size_t more) const {
        if (size() + more > max_bytes) {
            throw ReplyTooLarge();
        }
    }

    Cell& add_cell(Type type, std::size_t size) {
        _value_bytes += size;
        return cells.emplace_back(Cell{type, static_cast<std::uint32_t>(size), {0}});
    }

    std::string _data;
    std::size_t _value_bytes = 0;
};

/// An LRU cache of one connection's prepared statements. Their number and total text size are limited, because each
/// uses server memory.
class PreparedStatements {
  public:
    struct Entry {
        std::uint32_t handle;
        std::size_t parameters;
        std::size_t text_bytes;
        std::string types{};  ///< for MySQL, the `sql::Type` that each parameter has had
    };

    explicit PreparedStatements(std::size_t maximum) : _capacity(maximum) {}

    [[nodiscard]] bool is_disabled() const noexcept { return _capacity == 0; }
    [[nodiscard]] bool empty() const noexcept { return _by_key.empty(); }

    [[nodiscard]] bool has_capacity(std::size_t text_bytes) const noexcept {
        return _by_key.size() < _capacity && _text_bytes + text_bytes <= kMaxTextBytes;
    }

    /// Find a statement, and mark it as most recently used.
    [[nodiscard]] Entry* find(const std::string& key) {
        const auto found = _by_key.find(key);
        if (found == _by_key.end()) {
            return nullptr;
        }
        _lru.splice(_lru.end(), _lru, found->second);
        return &found->second->entry;
    }

    /// Evict the least recently used statements until a new one fits. Calls `close(handle)` for each.
    template <class Close>
    void evict_if_full(std::size_t text_bytes, Close&& close) {
        while (!empty() && !has_capacity(text_bytes)) {
            close(_lru.front().entry.handle);
            forget(_lru.front().key);
        }
    }

    /// Limit the cache to half the statements that it holds now. Used when the server has too many prepared statements.
    void halve_capacity() noexcept { _capacity = std::max<std::size_t>(_by_key.size() / 2, 1); }

    void add(const std::string& key, Entry entry) {
        if (!is_disabled() && !_by_key.contains(key)) {
            _by_key.emplace(key, _lru.insert(_lru.end(), {key, entry}));
            _text_bytes += entry.text_bytes;
        }
    }

    void forget(const std::string& key) {
        if (const auto found = _by_key.find(key); found != _by_key.end()) {
            const auto prepared = found->second;
            _text_bytes -= prepared->entry.text_bytes;
            _by_key.erase(found);
            _lru.erase(prepared);
        }
    }

  private:
    struct Prepared {
        std::string key;
        Entry entry;
    };

    /// With the default hash, libstdc++ searches a small map linearly, and each entry costs a miss of the CPU's cache.
    struct KeyHash {
        std::size_t operator()(const std::string& key) const { return std::hash<std::string>()(key); }
    };

    static constexpr std::size_t kMaxTextBytes = 2 << 20;

    std::size_t _capacity;
    std::size_t _text_bytes = 0;
    std::list<Prepared> _lru;
    std::unordered_map<std::string, std::list<Prepared>::iterator, KeyHash> _by_key;
};

/// The protocol state of one connection, which runs one statement at a time. It is unusable after `receive` throws.
class StatementCodec {
  public:
    virtual ~StatementCodec() = default;

    /// Append to `out` a request that executes the SQL `text` with the current `parameters`.
    ///
    /// - `id`: identifies the text in the prepared statement cache. 0 runs the text without preparing it, which
    ///   requires that it has no placeholders.
    /// - `text`: must stay valid until the reply arrives.
    virtual void send(std::uint64_t id, std::string_view text) = 0;

    /// Ask the server for the types of a statement's placeholders and result columns, without executing the statement.
    ///
    /// The caller first puts the bind values in the member `parameters`; only their types are sent. The result arrives
    /// in `reply` as a single row: the placeholder types, then the column types.
    virtual void request_statement_types(std::string_view /*text*/) {
        throw std::logic_error("this server describes no types");
    }

    /// Parse the complete messages in `bytes`, and return the bytes consumed. May write further requests. Throws
    /// `BadReply`, `ConnectionLost` and `ReplyTooLarge`.
    [[nodiscard]] virtual std::size_t receive(std::string_view bytes) = 0;

    /// Write the quit message, so that the server does not log an aborted connection.
    virtual void write_disconnect_message() = 0;

    std::vector<Parameter> parameters;
    servers::SendBuffer out;
    Reply reply;
    /// If true, `send` only prepares its statement and does not execute it. No request is sent if the statement is
    /// already prepared or the statement cache is full; `reply` is then marked complete at once.
    bool only_prepares = false;
    bool is_uncached = false;            ///< whether to use PostgreSQL's unnamed statement
    std::size_t statements_evicted = 0;  ///< the number of statements evicted from the cache
};

}  // namespace ycsbpy::sql
