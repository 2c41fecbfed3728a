// What a codec needs to send a user's own SQL statements, and to read their replies. It does no I/O.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::sql {

/// The types that are alike on all servers. A `decimal` has its digits as text, and so has `real_text`, which only
/// replies use.
enum class Type : std::uint8_t { null, boolean, integer, real, decimal, text, bytes, real_text };

/// A value for a mark of a statement. The caller keeps the `data` until the statement has its reply.
struct Parameter {
    Type type = Type::null;
    std::int64_t integer = 0;
    double real = 0;
    std::string_view data;
};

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

/// The statements that a connection has prepared, with the server's handles.
class PreparedStatements {
  public:
    struct Entry {
        std::uint32_t handle;
        std::size_t parameters;
    };

    explicit PreparedStatements(std::size_t most) : _most(most) {}

    [[nodiscard]] bool is_off() const noexcept { return _most == 0; }

    [[nodiscard]] const Entry* find(const std::string& key) const {
        const auto found = std::ranges::find(_oldest_first, key, &Prepared::key);
        return found == _oldest_first.end() ? nullptr : &found->entry;
    }

    /// Forget the oldest statement if there is no room for another one. Returns its handle, for the server.
    [[nodiscard]] std::optional<std::uint32_t> make_room() {
        if (_oldest_first.empty() || _oldest_first.size() < _most) {
            return std::nullopt;
        }
        const std::uint32_t handle = _oldest_first.front().entry.handle;
        _oldest_first.erase(_oldest_first.begin());
        return handle;
    }

    void add(const std::string& key, Entry entry) {
        if (!is_off() && find(key) == nullptr) {
            _oldest_first.push_back({key, entry});
        }
    }

    void forget(const std::string& key) {
        std::erase_if(_oldest_first, [&](const Prepared& prepared) { return prepared.key == key; });
    }

  private:
    struct Prepared {
        std::string key;
        Entry entry;
    };

    std::size_t _most;
    std::vector<Prepared> _oldest_first;  ///< there are few, so a search from the front is quick
};

/// One connection, with one statement at a time. After an exception of `receive`, it is only destroyed.
class StatementCodec {
  public:
    virtual ~StatementCodec() = default;

    /// Write the request for a statement with the current `parameters` to `out`. `id` is the same for the same text,
    /// and 0 for a statement without parameters that is not to be prepared. The caller keeps `text` until the reply.
    virtual void send(std::uint64_t id, std::string_view text) = 0;

    /// Use the whole messages at the front of `bytes`, and return their size. This may write further requests. Throws
    /// `BadReply`, `Lost` and `TooLarge`.
    [[nodiscard]] virtual std::size_t receive(std::string_view bytes) = 0;

    /// Write a goodbye, so that the server logs no lost connection.
    virtual void leave() = 0;

    std::vector<Parameter> parameters;
    servers::Output out;
    Reply reply;
};

}  // namespace ycsbpy::sql
