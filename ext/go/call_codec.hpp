// Encodes a call for a goroutine, and applies its reply. `ycsbpy/databases/go/bridge.go` is the other side.
//
// A number has 8 bytes, the lowest first, and a text is a number of bytes followed by them.
//
//   call:   size of the rest, verb, is_batch, is_verified, scan length, fields (count, texts; none means all),
//           rows (count, then for each: key, values (count, then for each: name, value))
//   reply:  duration in ns, error code, error message, and after a successful scan the number of its rows. After a
//           successful read, for each row: the number of its values (0 without a record), and if it has any, their
//           total size, then if is_verified, for each: name, value
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "servers/worker/bytes.hpp"
#include "servers/worker/call.hpp"

namespace ycsbpy::go {

inline void append_number(servers::SendBuffer& out, std::uint64_t number) {
    std::memcpy(out.append_uninitialized(sizeof number), &number, sizeof number);
}

inline void append_text(servers::SendBuffer& out, std::string_view text) {
    append_number(out, text.size());
    out.append_bytes(text);
}

[[nodiscard]] inline std::uint64_t read_number(servers::Reader& in) {
    std::uint64_t number = 0;
    std::memcpy(&number, in.read_bytes(sizeof number).data(), sizeof number);
    return number;
}

[[nodiscard]] inline std::string_view read_text(servers::Reader& in) {
    return in.read_bytes(read_number(in));
}

class CallCodec {
  public:
    CallCodec(const OperationSource& source, bool is_batch, bool are_empty_reads_misses)
        : _names(source.field_names()), _is_batch(is_batch), _are_empty_reads_misses(are_empty_reads_misses) {}

    /// Replace the contents of `out` with the call.
    void encode(servers::DatabaseRequest& call, servers::SendBuffer& out) const {
        const Operation& first = *call.rows.front().op;
        out.clear();
        append_number(out, 0);
        append_number(out, static_cast<std::uint64_t>(call.verb));
        append_number(out, _is_batch);
        append_number(out, call.verifies_read_values());
        append_number(out, first.scan_length);
        append_number(out, first.fields_to_read().size());
        for (const std::uint32_t field : first.fields_to_read()) {
            append_text(out, _names[field]);
        }
        append_number(out, call.rows.size());
        for (const servers::Row& row : call.rows) {
            append_text(out, row.key);
            append_values(call, row, out);
        }
        const std::uint64_t size = out.size() - sizeof size;
        std::memcpy(out.at(0), &size, sizeof size);
        if (call.is_write()) {
            call.mark_write_sent(call.rows);
        }
    }

    /// Set the outcomes of the call's rows, and return how long the binding took.
    [[nodiscard]] std::int64_t apply_reply(servers::DatabaseRequest& call, std::string_view reply) {
        servers::Reader in(reply);
        const auto duration_ns = static_cast<std::int64_t>(read_number(in));
        const std::string_view code = read_text(in);
        const std::string_view message = read_text(in);
        if (!code.empty()) {
            call.on_error(call.rows, code, message);
            return duration_ns;
        }
        bool is_any_empty = false;
        for (servers::Row& row : call.rows) {
            if (call.is_write()) {
                call.mark_succeeded(row);
            } else if (const std::uint64_t count = read_number(in); count != 0) {
                call.verb == servers::Verb::scan ? call.mark_scanned(row, count) : apply_record(call, row, count, in);
            } else if (_are_empty_reads_misses || targets_nonexistent_key(row.op->record)) {
                call.mark_not_found(row);
            } else {
                call.mark_succeeded(row);
                is_any_empty = true;
            }
        }
        _empty_reads += is_any_empty ? 1 : 0;
        return duration_ns;
    }

    [[nodiscard]] std::uint64_t empty_read_count() const noexcept { return _empty_reads; }

  private:
    void append_values(const servers::DatabaseRequest& call, const servers::Row& row, servers::SendBuffer& out) const {
        if (!call.is_write()) {
            return append_number(out, 0);
        }
        append_number(out, row.op->values.size());
        for (const FieldValueSpec& value : row.op->values) {
            append_text(out, _names[value.field]);
            append_number(out, value.length);
            call.write_value(row, value, out.append_uninitialized(value.length));
        }
    }

    void apply_record(servers::DatabaseRequest& call, servers::Row& row, std::uint64_t values, servers::Reader& in) {
        const std::uint64_t value_bytes = read_number(in);
        _values.resize(call.verifies_read_values() ? values : 0);
        for (auto& [name, value] : _values) {
            name = read_text(in);
            value = read_text(in);
        }
        call.mark_record_found(row, value_bytes, [this](std::size_t field) -> std::optional<std::string_view> {
            for (const auto& [name, value] : _values) {
                if (name == _names[field]) {
                    return value;
                }
            }
            return std::nullopt;
        });
    }

    const std::vector<std::string>& _names;
    const bool _is_batch;
    const bool _are_empty_reads_misses;
    std::vector<std::pair<std::string_view, std::string_view>> _values;
    std::uint64_t _empty_reads = 0;
};

}  // namespace ycsbpy::go
