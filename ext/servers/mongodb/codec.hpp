// The MongoDB codec. A connection runs one call at a time, and a call one command at a time.
//
// Most calls need one command. More are needed for a result or batch above 16 MB, for inserts of existing records, and
// to find out which records a batch of updates missed, because the server returns only a count.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "servers/mongodb/commands.hpp"
#include "servers/mongodb/reply.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::mongodb {

class Session final : public servers::Session {
  public:
    Session(servers::WorkloadAndDriverAccess& context, const servers::CodecArgs& login)
        : _fields(context.fields()), _commands(context.source().field_names(), login, out) {}

    [[nodiscard]] bool can_start_operation() const noexcept override { return _call == nullptr; }

    void begin_call(DatabaseRequest& call) override {
        _call = &call;
        _records.clear();
        for (std::uint32_t position = 0; position < call.rows.size(); ++position) {
            if (call.rows_with_key(call.rows[position].key).front() == position) {
                _records.push_back(position);
            }
        }
        _written = 0;
        if (call.is_write()) {
            send_next_write();
        } else if (call.verb == Verb::scan) {
            _commands.scan(call, call.rows[0].op->scan_length);
            expect_query_reply(CommandStage::scan, call.rows[0].op->scan_length);
        } else if (call.rows.size() == 1) {
            _commands.encode_find_one(call);
            expect_query_reply(CommandStage::read, 1);
        } else {
            _commands.encode_find_many(call, _records);
            expect_query_reply(CommandStage::read, _records.size());
        }
    }

    [[nodiscard]] std::size_t receive(std::string_view bytes, std::int64_t /*now_ns*/) override {
        std::size_t used = 0;
        while (used < bytes.size()) {
            expect(_call != nullptr, "the server has sent something without a request");
            const std::size_t size = _reply.read(bytes.substr(used), _commands.request_id());
            if (size == 0) {
                break;
            }
            used += size;
            if (_step == CommandStage::write) {
                on_write_reply();
            } else {
                on_query_reply();
            }
        }
        return used;
    }

  private:
    using Verb = servers::Verb;
    enum class CommandStage : std::uint8_t { read, scan, write, find_updated };
    static constexpr std::int64_t kDuplicateKey = 11000;

    void finish_call() {
        end_call(*_call);
        _call = nullptr;
    }

    /// Call `work` for each unfinished operation on the given records. In a batch, one record can have several
    /// operations.
    template <class Work>
    void for_each_unfinished_row(RowIndexes records, Work work) {
        for (const std::uint32_t record : records) {
            for (const std::uint32_t position : _call->rows_with_key(_call->rows[record].key)) {
                if (!_call->rows[position].is_finished) {
                    work(_call->rows[position]);
                }
            }
        }
    }

    void mark_succeeded(RowIndexes records) {
        for_each_unfinished_row(records, [this](Row& row) { _call->mark_succeeded(row); });
    }

    void mark_not_found(RowIndexes records) {
        for_each_unfinished_row(records, [this](Row& row) { _call->mark_not_found(row); });
    }

    /// Record a MongoDB error for the given records.
    ///
    /// `kind` is "concern" for a write concern error, and "error" for any other. It is joined with the error's code and
    /// name, as in "error 11000 DuplicateKey". The Python driver (`native.py`) maps that string to an outcome, such as
    /// failed.
    void on_error(RowIndexes records, std::string_view kind, const Error& error) {
        const std::string code = std::string(kind) + ' ' + std::to_string(error.code) + ' ' + std::string(error.name);
        for_each_unfinished_row(records, [&](Row& row) { _call->on_error({&row, 1}, code, error.message); });
    }

    // ---- queries

    void expect_query_reply(CommandStage stage, std::uint64_t max_documents) {
        _step = stage;
        _limit = max_documents;
        _received = 0;
        _has_bad_row = false;
        _found.clear();
    }

    void on_query_reply() {
        if (_reply.error && _step == CommandStage::find_updated) {
            return finish_update_batch(false);
        }
        if (_reply.error) {
            on_error(_records, "error", *_reply.error);
            return finish_call();
        }
        expect(_reply.has_batch && _reply.cursor, "the reply to a query has no cursor");
        _received += _reply.documents.size();
        expect(_received <= _limit, "a query has more documents than its limit");
        for (ResultDocument& document : _reply.documents) {
            on_document(document);
        }
        if (*_reply.cursor != 0) {
            return _commands.encode_get_more(*_reply.cursor);
        }
        if (_step == CommandStage::find_updated) {
            return finish_update_batch(_found.size() == _matched);
        }
        if (_step == CommandStage::scan && _has_bad_row) {
            _call->fail_undecodable(_call->rows[0]);
        } else if (_step == CommandStage::scan) {
            _call->mark_scanned(_call->rows[0], _received);
        }
        mark_not_found(_records);
        finish_call();
    }

    void on_document(ResultDocument& document) {
        if (_step == CommandStage::scan) {
            _has_bad_row = _has_bad_row || !document.is_record;
            return;
        }
        const RowIndexes record = _call->rows_with_key(document.key);
        if (record.empty()) {
            return;
        }
        if (_step == CommandStage::find_updated) {
            _found.push_back(record.front());
            return;
        }
        for_each_unfinished_row(record.first(1), [&](Row& row) {
            if (document.is_record) {
                const auto value_of = [&](std::size_t field) { return document.value(_fields[field]); };
                const auto size_of = [&](std::size_t field) { return value_of(field).value_or("").size(); };
                _call->mark_record_found(row, engine::requested_value_bytes(*row.op, document.value_bytes, size_of),
                                         value_of);
            } else {
                _call->fail_undecodable(row);
            }
        });
    }

    // ---- writes

    /// Send a write command for the records not yet sent, or finish the call if none are left.
    void send_next_write() {
        if (_written == _records.size()) {
            return finish_call();
        }
        WriteKind kind = WriteKind::insert;
        if (_call->verb == Verb::update) {
            kind = WriteKind::update;
        } else if (_call->verb == Verb::remove) {
            kind = WriteKind::remove;
        }
        write(kind, RowIndexes(_records).subspan(_written));
        _written += _sent.size();
    }

    void write(WriteKind kind, RowIndexes records) {
        records = records.first(_commands.write(kind, *_call, records));
        _sent.assign(records.begin(), records.end());
        _step = CommandStage::write;
        _kind = kind;
        for_each_unfinished_row(_sent, [](Row& row) { DatabaseRequest::mark_write_sent({&row, 1}); });
    }

    void on_write_reply() {
        if (_reply.error) {
            on_error(_sent, "error", *_reply.error);
            return send_next_write();
        }
        handle_write_errors();
        if (_reply.concern_error) {  // the primary has the writes, but can still lose them
            on_error(_accepted, "concern", *_reply.concern_error);
        } else if (_reply.count == 0) {
            mark_not_found(_accepted);
        } else if (_kind == WriteKind::update && _matched < _accepted.size()) {
            _commands.encode_find_existing_keys(*_call, _accepted);
            return expect_query_reply(CommandStage::find_updated, _accepted.size());
        } else if (_kind == WriteKind::remove && _matched < _accepted.size()) {
            // The server only counts the deleted records. The first ones are the oldest, so they count as missing.
            mark_not_found(RowIndexes(_accepted).first(_accepted.size() - _matched));
            mark_succeeded(_accepted);
        } else {
            mark_succeeded(_accepted);
        }
        if (!_existing.empty()) {
            return write(WriteKind::replace, _existing);
        }
        send_next_write();
    }

    /// Sort the records of a batch write by the error that MongoDB reported for each:
    /// - no error: the record is added to `_accepted`;
    /// - duplicate key on insert: it is added to `_existing`, so that a later command replaces the document;
    /// - any other error: its operation fails.
    void handle_write_errors() {
        _errors.assign(_sent.size(), nullptr);
        for (const Error& error : _reply.write_errors) {
            const auto statement = static_cast<std::uint64_t>(error.statement);
            expect(statement < _errors.size() && _errors[statement] == nullptr, "an error is for no statement");
            _errors[statement] = &error;
        }
        const std::size_t accepted = _sent.size() - _reply.write_errors.size();
        const bool can_miss = _kind == WriteKind::update || _kind == WriteKind::remove;
        _matched = static_cast<std::uint64_t>(_reply.count);
        expect(_matched <= _sent.size() && (can_miss || _matched >= accepted), "a write has an impossible count");
        _accepted.clear();
        _existing.clear();
        for (std::size_t i = 0; i < _sent.size(); ++i) {
            if (_errors[i] == nullptr) {
                _accepted.push_back(_sent[i]);
            } else if (_kind == WriteKind::insert && _errors[i]->code == kDuplicateKey) {
                _existing.push_back(_sent[i]);
            } else {
                on_error(RowIndexes(_sent).subspan(i, 1), "error", *_errors[i]);
            }
        }
    }

    void finish_update_batch(bool are_updated_keys_known) {
        if (are_updated_keys_known) {
            mark_succeeded(_found);
            mark_not_found(_accepted);
        }
        for_each_unfinished_row(_accepted, [this](Row& row) {
            _call->fail(row, servers::Outcome::unknown, "ambiguous",
                        "the server does not say which records were missing");
        });
        send_next_write();
    }

    const std::vector<std::string>& _fields;
    CommandEncoder _commands;
    Reply _reply;
    DatabaseRequest* _call = nullptr;
    CommandStage _step = CommandStage::read;
    std::vector<std::uint32_t> _records;

    std::uint64_t _limit = 0;
    std::uint64_t _received = 0;
    bool _has_bad_row = false;

    WriteKind _kind = WriteKind::insert;
    std::size_t _written = 0;  ///< how many of the records have been sent
    std::uint64_t _matched = 0;
    std::vector<const Error*> _errors;
    std::vector<std::uint32_t> _sent, _accepted, _existing, _found;
};

class Codec final : public servers::Codec {
  public:
    explicit Codec(servers::WorkloadAndDriverAccess& context) noexcept : _context(context) {}

    [[nodiscard]] std::unique_ptr<servers::Session> create_session(const servers::CodecArgs& login) override {
        return std::make_unique<Session>(_context, login);
    }

  private:
    servers::WorkloadAndDriverAccess& _context;
};

}  // namespace ycsbpy::mongodb
