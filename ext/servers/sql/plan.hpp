// The format of a plan: the steps that one operation of a scenario takes if its statements find their rows.
//
// `ext/bindings/sql_plan.pxi` writes plans, and `planned_operations.hpp` runs them. A plan is a `PlanHeader` and a list
// of steps. It never leaves the process, so numbers are stored as in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "servers/sql/scenario_statements.hpp"

namespace ycsbpy::sql {

enum class Step : std::uint8_t {
    statement,  ///< followed by a `PlannedStatement`
    event,      ///< followed by the name and the amount of `db.count`
    failure,    ///< followed by the name and the detail of an error
};

// What a scenario may ask about a result, as bits.
inline constexpr std::uint8_t kFoundRows = 1, kChangedRows = 2;

inline constexpr std::uint32_t kNoStatement = 0xFFFFFFFF;

struct PlanHeader {
    std::uint64_t number = 0;
    std::uint32_t kind = 0;
    std::uint32_t rollback = kNoStatement;  ///< the index of ROLLBACK, if the operation is a transaction
};

struct PlannedStatement {
    std::uint32_t index = 0;   ///< in Python's list of statements
    std::uint8_t assumed = 0;  ///< the later steps are valid only if the result has all of these bits
    std::string_view values;   ///< for `PlanReader::value`
};

class PlanWriter {
  public:
    void clear() noexcept { _bytes.clear(); }
    [[nodiscard]] const std::string& bytes() const noexcept { return _bytes; }

    void add_header(std::uint64_t number, std::uint32_t kind, std::uint32_t rollback) {
        add(PlanHeader{number, kind, rollback});
    }

    /// Add a statement, and return its position for `assume`. Its values follow, and then `end_statement`.
    std::size_t begin_statement(std::uint32_t index) {
        add(Step::statement);
        add(index);
        const std::size_t position = _bytes.size();
        add(std::uint8_t{0});
        add(std::size_t{0});
        return position;
    }
    void add_null() { add(Type::null); }
    void add_integer(std::int64_t value) {
        add(Type::integer);
        add(value);
    }
    void add_text(std::string_view value) {
        add(Type::text);
        add_string(value);
    }
    void end_statement(std::size_t position) noexcept {
        const std::size_t size = _bytes.size() - (position + 1 + sizeof size);
        std::memcpy(&_bytes[position + 1], &size, sizeof size);
    }

    /// Note that the later steps depend on a statement's result. Returns whether that is new.
    bool assume(std::size_t position, std::uint8_t bit) noexcept {
        const bool is_new = (_bytes[position] & bit) == 0;
        _bytes[position] = static_cast<char>(_bytes[position] | bit);
        return is_new;
    }

    void add_event(std::string_view name, std::uint64_t amount) {
        add(Step::event);
        add_string(name);
        add(amount);
    }

    void add_failure(std::string_view name, std::string_view detail) {
        add(Step::failure);
        add_string(name);
        add_string(detail);
    }

  private:
    template <class Value>
    void add(const Value& value) {
        _bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
    }
    void add_string(std::string_view text) {
        add(text.size());
        _bytes.append(text);
    }

    std::string _bytes;
};

class PlanReader {
  public:
    explicit PlanReader(std::string_view bytes = {}) noexcept : _rest(bytes) {}

    [[nodiscard]] bool empty() const noexcept { return _rest.empty(); }

    template <class Value>
    Value read() noexcept {
        Value value;
        std::memcpy(&value, _rest.data(), sizeof value);
        _rest.remove_prefix(sizeof value);
        return value;
    }

    std::string_view string() noexcept {
        const auto size = read<std::size_t>();
        const std::string_view text(_rest.data(), size);
        _rest.remove_prefix(size);
        return text;
    }

    PlannedStatement statement() noexcept { return {read<std::uint32_t>(), read<std::uint8_t>(), string()}; }

    Parameter value() noexcept {
        Parameter parameter;
        parameter.type = read<Type>();
        if (parameter.type == Type::integer) {
            parameter.integer = read<std::int64_t>();
        } else if (parameter.type == Type::text) {
            parameter.data = string();
        }
        return parameter;
    }

  private:
    std::string_view _rest;
};

}  // namespace ycsbpy::sql
