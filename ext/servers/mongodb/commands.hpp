// Writes the commands of `ycsbpy/databases/mongodb/driver.py` as messages (OP_MSG).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "servers/mongodb/bson.hpp"
#include "servers/mongodb/reply.hpp"
#include "servers/worker/call.hpp"

namespace ycsbpy::mongodb {

using servers::DatabaseRequest;
using servers::Row;

/// A list of records, given as their positions in a batch (`DatabaseRequest::rows`).
///
/// A key that the batch accesses twice is sent to MongoDB only once, so only its first position is listed.
using RowIndexes = std::span<const std::uint32_t>;

enum class WriteKind : std::uint8_t { insert, replace, update, remove };

/// The settings that a connection includes in its MongoDB commands, such as the collection and the write concern.
///
/// The Python driver provides them, with the read and write options already encoded as BSON.
struct CommandOptions {
    explicit CommandOptions(const servers::CodecArgs& login)
        : table(login.at(0)),
          database(login.at(1)),
          read_options(login.at(2)),
          write_options(login.at(3)),
          session(login.size() > 4 ? login[4] : "") {}

    std::string table;
    std::string database;
    std::string read_options;
    std::string write_options;
    std::string session;  ///< in each command, so that Python can cancel it; empty if the server has no sessions
};

class CommandEncoder {
  public:
    CommandEncoder(const std::vector<std::string>& fields, const servers::CodecArgs& login, servers::SendBuffer& out)
        : _fields(fields), _target(login), _out(out), _bson(out) {}

    /// The request ID of the last command, which the reply must echo.
    [[nodiscard]] std::uint32_t request_id() const noexcept { return _request_id; }

    void encode_find_one(const DatabaseRequest& call) {
        begin_command("find");
        write_id_filter("filter", call.rows[0].key);
        write_projection(call);
        _bson.write_int32("limit", 1);
        _bson.write_boolean("singleBatch", true);
        end_command(_target.read_options);
    }

    void encode_find_many(const DatabaseRequest& call, RowIndexes records) {
        begin_find_by_ids(call, records);
        write_projection(call);
        end_find_command(records.size());
    }

    void encode_find_existing_keys(const DatabaseRequest& call, RowIndexes records) {
        begin_find_by_ids(call, records);
        write_single_field_document("projection", "_id");
        end_find_command(records.size());
    }

    void scan(const DatabaseRequest& call, std::uint64_t count) {
        begin_command("find");
        const std::size_t filter = _bson.begin_document("filter"), id = _bson.begin_document("_id");
        _bson.write_text("$gte", call.rows[0].key);
        _bson.end_document(id);
        _bson.end_document(filter);
        write_single_field_document("sort", "_id");
        write_projection(call);
        end_find_command(count);
    }

    void encode_get_more(std::int64_t cursor) {
        begin_message();
        _bson.write_int64("getMore", static_cast<std::uint64_t>(cursor));
        _bson.write_text("collection", _target.table);
        end_command({});
    }

    /// Encode a write command for as many records as fit, at least one. Returns their number.
    [[nodiscard]] std::size_t write(WriteKind kind, DatabaseRequest& call, RowIndexes records) {
        begin_command(command_and_array_name(kind).command);
        _bson.write_boolean("ordered", false);
        end_command(_target.write_options);
        _out.append_byte(1);  // a sequence of documents
        const std::size_t sequence = _bson.reserve_length_prefix();
        _out.append_c_string(command_and_array_name(kind).statements);
        std::size_t count = 0, size = 0;
        for (; count < std::min(records.size(), kMaxStatements); ++count) {
            const std::string_view key = call.rows[records[count]].key;
            merge_writes_to_same_key(kind, call, key);
            size += estimate_record_bson_bytes(key);
            if (count > 0 && size > kMaxCommandBytes) {
                break;
            }
            write_statement(kind, call, key);
        }
        _bson.patch_length_prefix(sequence);
        _bson.patch_length_prefix(_message);
        return count;
    }

  private:
    static constexpr std::size_t kMaxStatements = 100'000;
    static constexpr std::size_t kMaxCommandBytes = 16 << 20;
    static constexpr std::size_t kStatementOverheadBytes = 64, kFieldOverheadBytes = 7;

    struct CommandNames {
        std::string_view command, statements;
    };
    struct Value {
        const Row* row;
        const FieldValueSpec* plan;
    };

    [[nodiscard]] static CommandNames command_and_array_name(WriteKind kind) noexcept {
        if (kind == WriteKind::insert) {
            return {"insert", "documents"};
        }
        if (kind == WriteKind::remove) {
            return {"delete", "deletes"};
        }
        return {"update", "updates"};
    }

    void begin_message() {
        _request_id = _request_id % 0x7FFF'FFFF + 1;
        _message = _bson.reserve_length_prefix();
        _out.append_little_endian(_request_id, 8);  // requestID, and responseTo = 0
        _out.append_little_endian(kOpMsg, 8);       // without flags
        _out.append_byte(0);                        // the body
        _body = _bson.reserve_length_prefix();
    }

    void begin_command(std::string_view command) {
        begin_message();
        _bson.write_text(command, _target.table);
    }

    void end_command(std::string_view options) {
        _out.append_bytes(options);
        _out.append_bytes(_target.session);
        _bson.write_text("$db", _target.database);
        _bson.end_document(_body);
        _bson.patch_length_prefix(_message);
    }

    /// Finish a find command that returns at most `count` documents. It asks for a `batchSize` of `count + 1`, because
    /// the server leaves the cursor open after a full batch.
    void end_find_command(std::uint64_t count) {
        _bson.write_int64("limit", count);
        _bson.write_int64("batchSize", count + 1);
        end_command(_target.read_options);
    }

    void begin_find_by_ids(const DatabaseRequest& call, RowIndexes records) {
        begin_command("find");
        const std::size_t filter = _bson.begin_document("filter"), id = _bson.begin_document("_id"),
                          keys = _bson.begin_document("$in", Type::array);
        for (std::size_t i = 0; i < records.size(); ++i) {
            _bson.write_text(std::to_string(i), call.rows[records[i]].key);
        }
        _bson.end_document(keys);
        _bson.end_document(id);
        _bson.end_document(filter);
    }

    void write_id_filter(std::string_view name, std::string_view key) {
        const std::size_t position = _bson.begin_document(name);
        _bson.write_text("_id", key);
        _bson.end_document(position);
    }

    void write_single_field_document(std::string_view name, std::string_view field) {
        const std::size_t position = _bson.begin_document(name);
        _bson.write_int32(field, 1);
        _bson.end_document(position);
    }

    /// Write a find command's projection: the union of the fields that the batch reads. It is omitted if all are
    /// needed.
    void write_projection(const DatabaseRequest& call) {
        if (std::ranges::any_of(call.rows, [](const Row& row) { return row.op->fields_to_read().empty(); })) {
            return;
        }
        const std::size_t position = _bson.begin_document("projection");
        _projected.clear();
        for (const Row& row : call.rows) {
            for (const std::uint32_t field : row.op->fields_to_read()) {
                if (std::ranges::find(_projected, field) == _projected.end()) {
                    _projected.push_back(field);
                    _bson.write_int32(_fields[field], 1);
                }
            }
        }
        _bson.end_document(position);
    }

    /// Collect the field values that a batch writes to one key. MongoDB may apply a batch in any order, so repeated
    /// writes to the key are combined here: the last insert wins, and updates are merged.
    void merge_writes_to_same_key(WriteKind kind, DatabaseRequest& call, std::string_view key) {
        _values.clear();
        for (const std::uint32_t position : call.rows_with_key(key)) {
            if (kind != WriteKind::update) {
                _values.clear();
            }
            const Row& row = call.rows[position];
            const std::size_t earlier = _values.size();
            for (const FieldValueSpec& plan : row.op->values) {
                std::size_t at = 0;
                while (at < earlier && _values[at].plan->field != plan.field) {
                    ++at;
                }
                if (at < earlier) {
                    _values[at] = {&row, &plan};
                } else {
                    _values.push_back({&row, &plan});
                }
            }
        }
    }

    [[nodiscard]] std::size_t estimate_record_bson_bytes(std::string_view key) const noexcept {
        std::size_t size = kStatementOverheadBytes + key.size();
        for (const Value& value : _values) {
            size += kFieldOverheadBytes + _fields[value.plan->field].size() + value.plan->length;
        }
        return size;
    }

    void write_field_values(const DatabaseRequest& call) {
        for (const Value& value : _values) {
            call.write_value(*value.row, *value.plan,
                             _bson.reserve_binary_field(_fields[value.plan->field], value.plan->length));
        }
    }

    void write_fields_as_subdocument(std::string_view name, const DatabaseRequest& call) {
        const std::size_t position = _bson.begin_document(name);
        write_field_values(call);
        _bson.end_document(position);
    }

    void write_statement(WriteKind kind, const DatabaseRequest& call, std::string_view key) {
        const std::size_t position = _bson.reserve_length_prefix();
        switch (kind) {
            case WriteKind::insert:
                _bson.write_text("_id", key);
                write_field_values(call);
                break;
            case WriteKind::replace:
                write_id_filter("q", key);
                write_fields_as_subdocument("u", call);
                _bson.write_boolean("upsert", true);
                break;
            case WriteKind::update: {
                write_id_filter("q", key);
                const std::size_t change = _bson.begin_document("u");
                write_fields_as_subdocument("$set", call);
                _bson.end_document(change);
                break;
            }
            case WriteKind::remove:
                write_id_filter("q", key);
                _bson.write_int32("limit", 1);
                break;
        }
        _bson.end_document(position);
    }

    const std::vector<std::string>& _fields;
    CommandOptions _target;
    servers::SendBuffer& _out;
    Writer _bson;
    std::uint32_t _request_id = 0;
    std::size_t _message = 0;
    std::size_t _body = 0;
    std::vector<Value> _values;
    std::vector<std::uint32_t> _projected;
};

}  // namespace ycsbpy::mongodb
