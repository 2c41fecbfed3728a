// What a codec needs to send a user's own SQL statements, and to read their replies. It does no I/O.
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

/// The types that are alike on all servers. A `decimal` has its digits as text, and so has `real_text`, which only
/// replies use.
enum class Type : std::uint8_t { null, boolean, integer, real, decimal, text, bytes, real_text };

/// A value for a mark of a statement. The caller keeps the `data` until the statement has its reply.
struct Parameter {
    static constexpr std::uint32_t kUsualOid = 0xFFFFFFFF;

    Type type = Type::null;
    std::int64_t integer = 0;
    double real = 0;
    std::string_view data;
    std::uint32_t oid = kUsualOid;  ///< the type that PostgreSQL gets, if that was chosen for the mark
    std::uint8_t kind = 0;          ///< for the bindings, which choose the `oid` by it
};

/// Whether an integer of 64 bits can hold this number.
[[nodiscard]] inline bool is_whole(double number) noexcept {
    return std::abs(number) < 0x1p63 && number == std::trunc(number);
}

/// A reply has more data than `Reply::most_bytes`. Its connection cannot be used again.
struct TooLarge : std::overflow_error {
    TooLarge() : std::overflow_error("a result is too large") {}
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
            std::size_t start;  ///< of its data
        };
    };

    std::size_t most_bytes = 0;
    bool is_complete = false;
    bool is_in_transaction = false;  ///< MySQL does not say this after an error, and then it stays as it was
    bool has_run = false;            ///< false if the server has refused the statement before it began
    std::uint64_t changed = 0;       ///< rows that were inserted, updated or deleted
    std::size_t columns = 0;
    std::size_t rows = 0;
    std::vector<Cell> cells;  ///< row after row
    std::string error_code;   ///< a number, a slash and the SQLSTATE; empty without an error
    std::string error_text;

    void clear() {
        static constexpr std::size_t kKept = 1 << 16;
        if (size() > kKept) {
            cells = {};
            std::string().swap(_data);
        }
        cells.clear();
        _data.clear();
        error_code.clear();
        is_complete = false;
        changed = columns = rows = _value_bytes = 0;
    }

    [[nodiscard]] std::string_view data_of(const Cell& cell) const noexcept {
        return {_data.data() + cell.start, cell.size};
    }
    /// The bytes of all values; a number has eight.
    [[nodiscard]] std::size_t value_bytes() const noexcept { return _value_bytes; }

    void begin_row() {
        ++rows;
        check_size(0);
    }
    void add_null() { add(Type::null, 0); }
    void add_integer(Type type, std::int64_t value) { add(type, 8).integer = value; }
    void add_real(double value) { add(Type::real, 8).real = value; }
    void add_data(Type type, std::string_view data) {
        check_size(data.size());
        add(type, data.size()).start = _data.size();
        _data.append(data);
    }

    /// A decimal number without a fraction is an integer, because the sum of integers is a decimal in MySQL.
    void add_digits(std::string_view digits) {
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
        if (size() + more > most_bytes) {
            throw TooLarge();
        }
    }

    Cell& add(Type type, std::size_t size) {
        _value_bytes += size;
        return cells.emplace_back(Cell{type, static_cast<std::uint32_t>(size), {0}});
    }

    std::string _data;
    std::size_t _value_bytes = 0;
};

/// The statements that a connection has prepared, with the server's handles. Their number and the size of their texts
/// are limited, because each takes memory in the server.
class PreparedStatements {
  public:
    struct Entry {
        std::uint32_t handle;
        std::size_t parameters;
        std::size_t text_bytes;
        std::string types{};  ///< for MySQL, the `Type` that each parameter has had
    };

    explicit PreparedStatements(std::size_t most) : _most(most) {}

    [[nodiscard]] bool is_off() const noexcept { return _most == 0; }
    [[nodiscard]] bool empty() const noexcept { return _by_key.empty(); }

    [[nodiscard]] bool has_room(std::size_t text_bytes) const noexcept {
        return _by_key.size() < _most && _text_bytes + text_bytes <= kMostTextBytes;
    }

    /// Find a statement, and note that it is used.
    [[nodiscard]] Entry* find(const std::string& key) {
        const auto found = _by_key.find(key);
        if (found == _by_key.end()) {
            return nullptr;
        }
        _idlest_first.splice(_idlest_first.end(), _idlest_first, found->second);
        return &found->second->entry;
    }

    /// Forget the statements that were not used for the longest time, until there is room for another one. Calls
    /// `close(handle)` for each.
    template <class Close>
    void make_room(std::size_t text_bytes, Close&& close) {
        while (!empty() && !has_room(text_bytes)) {
            close(_idlest_first.front().entry.handle);
            forget(_idlest_first.front().key);
        }
    }

    /// From now on, keep half as many statements as there are.
    void halve() noexcept { _most = std::max<std::size_t>(_by_key.size() / 2, 1); }

    void add(const std::string& key, Entry entry) {
        if (!is_off() && !_by_key.contains(key)) {
            _by_key.emplace(key, _idlest_first.insert(_idlest_first.end(), {key, entry}));
            _text_bytes += entry.text_bytes;
        }
    }

    void forget(const std::string& key) {
        if (const auto found = _by_key.find(key); found != _by_key.end()) {
            const auto prepared = found->second;
            _text_bytes -= prepared->entry.text_bytes;
            _by_key.erase(found);
            _idlest_first.erase(prepared);
        }
    }

  private:
    struct Prepared {
        std::string key;
        Entry entry;
    };

    static constexpr std::size_t kMostTextBytes = 2 << 20;

    std::size_t _most;
    std::size_t _text_bytes = 0;
    std::list<Prepared> _idlest_first;
    std::unordered_map<std::string, std::list<Prepared>::iterator> _by_key;
};

/// One connection, with one statement at a time. After an exception of `receive`, it is only destroyed.
class StatementCodec {
  public:
    virtual ~StatementCodec() = default;

    /// Write the request for a statement with the current `parameters` to `out`. `id` is the same for the same text,
    /// and 0 for a statement without parameters that is not to be prepared. The caller keeps `text` until the reply.
    virtual void send(std::uint64_t id, std::string_view text) = 0;

    /// Ask which types the server gives to the marks and the columns of a statement, if the marks get the `oid` of the
    /// current `parameters`. Nothing is run. The reply has one row: the types of the marks, then those of the columns.
    virtual void describe(std::string_view /*text*/) { throw std::logic_error("this server describes no types"); }

    /// Use the whole messages at the front of `bytes`, and return their size. This may write further requests. Throws
    /// `BadReply`, `Lost` and `TooLarge`.
    [[nodiscard]] virtual std::size_t receive(std::string_view bytes) = 0;

    /// Write a goodbye, so that the server logs no lost connection.
    virtual void leave() = 0;

    std::vector<Parameter> parameters;
    servers::Output out;
    Reply reply;
    /// Whether `send` prepares the statement without executing it. If it is prepared already, or the cache is full,
    /// nothing is written and the reply is complete at once.
    bool only_prepares = false;
    bool is_uncached = false;   ///< whether PostgreSQL gets the current statement as the unnamed one
    std::size_t displaced = 0;  ///< counts the prepared statements that had to make room for others
};

}  // namespace ycsbpy::sql
