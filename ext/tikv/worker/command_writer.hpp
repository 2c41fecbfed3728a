// Writes a client's current request into a batch of commands. Values are generated directly in the send buffer.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/integrity/strict_data.hpp"
#include "network/http2/buffer.hpp"
#include "tikv/kvproto/commands.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/row_update.hpp"
#include "tikv/worker/shared.hpp"

namespace ycsbpy::engine {

class CommandWriter {
  public:
    CommandWriter(const TikvPhasePlan& plan, const OperationSource& source, RowLayout& layout)
        : _plan(plan), _source(source), _layout(layout), _options{plan.column_family, plan.ttl} {}

    /// Encode the current request of a single-row operation or a scan.
    void write(const Client& client, http2::Buffer& out, std::string_view context) const {
        namespace commands = kvproto::commands;
        const kvproto::KeyWithTablePrefix key{_plan.key_prefix, client.key};
        switch (client.stage) {
            case RequestType::read:
            case RequestType::read_for_update:
                commands::raw_get_or_delete(out, kvproto::Command::raw_get, context, key, _options);
                break;
            case RequestType::write:
                write_value(client, [&](std::size_t size) {
                    const std::uint64_t ttl = client.op.ttl != 0 ? client.op.ttl : _options.ttl;
                    return commands::raw_put(out, context, key, size, {_options.cf, ttl});
                });
                break;
            case RequestType::remove:
                commands::raw_get_or_delete(out, kvproto::Command::raw_delete, context, key, _options);
                break;
            case RequestType::scan:
                commands::raw_scan(out, context, {client.key, {}}, client.scan_request_limit(), _plan.key_end,
                                   _options);
                break;
            case RequestType::commit:  // only in transactions
            case RequestType::lock:
                break;
        }
    }

    /// Encode a raw batch get, put or delete for the rows of a batch that are in one Region.
    void write_sub_batch(const Client& sub_batch, const Batch& batch, http2::Buffer& out,
                         std::string_view context) const {
        const auto row = [&](std::size_t i) -> const BatchRow& { return batch.rows[sub_batch.rows[i]]; };
        const auto key = [&](std::size_t i) { return kvproto::KeyWithTablePrefix{_plan.key_prefix, row(i).key}; };
        const std::size_t count = sub_batch.rows.size();
        if (sub_batch.stage != RequestType::write) {
            const auto command = sub_batch.stage == RequestType::remove ? kvproto::Command::raw_batch_delete
                                                                        : kvproto::Command::raw_batch_get;
            kvproto::commands::raw_batch_get_or_delete(out, command, context, count, key, _options);
        } else {
            encode_batch_row_values(sub_batch, batch, [&](auto&& size, auto&& value) {
                kvproto::commands::raw_batch_put(out, context, count, key, size, value, _options);
            });
        }
    }

    /// Encode the row that a single insert or update writes. The callback `reserve(size)` supplies the output buffer.
    template <class Reserve>
    void write_value(const Client& client, Reserve&& reserve) const {
        if (_source.spec().writes_without_reading(client.op.kind)) {
            write_row(client.op, client.key, reserve(OperationSource::row_size(client.op)));
            return;
        }
        const RowUpdate update(client.row, _layout, client.op.values, client.op.external_bytes);
        write_updated_row(update, client.op, client.key, reserve(update.size()));
    }

    /// Generate the row values of a batch write directly in the send buffer, to avoid a copy.
    ///
    /// The callback `write` must build the request. It is called once, with two functions as arguments:
    ///
    /// - `value_size(i)` returns the size of row i.
    /// - `write_value(i, out)` writes row i, and returns a pointer past it.
    template <class Write>
    void encode_batch_row_values(const Client& sub_batch, const Batch& batch, Write&& write) const {
        const auto row = [&](std::size_t i) -> const BatchRow& { return batch.rows[sub_batch.rows[i]]; };
        if (_source.spec().writes_without_reading(sub_batch.op.kind)) {
            write([&](std::size_t i) { return OperationSource::row_size(row(i).op); },
                  [&](std::size_t i, char* destination) { return write_row(row(i).op, row(i).key, destination); });
            return;
        }
        std::vector<RowUpdate> row_updates;
        row_updates.reserve(sub_batch.rows.size());
        for (std::size_t i = 0; i < sub_batch.rows.size(); ++i) {
            row_updates.emplace_back(row(i).value, _layout, row(i).op.values, row(i).op.external_bytes);
        }
        write([&](std::size_t i) { return row_updates[i].size(); },
              [&](std::size_t i, char* destination) {
                  return write_updated_row(row_updates[i], row(i).op, row(i).key, destination);
              });
    }

    /// The new content of a row after its update is applied.
    [[nodiscard]] std::string updated_value(const BatchRow& row) const {
        const RowUpdate update(row.value, _layout, row.op.values, row.op.external_bytes);
        std::string made(update.size(), '\0');
        write_updated_row(update, row.op, row.key, made.data());
        return made;
    }

    /// Estimate the bytes that a row's value adds to a batch request; 0 unless the request writes values.
    [[nodiscard]] static std::size_t value_size(const Client& sub_batch, const BatchRow& row) noexcept {
        if (sub_batch.stage != RequestType::write) {
            return 0;
        }
        return row.value.size() + OperationSource::row_size(row.op);
    }

  private:
    char* write_row(const Operation& op, std::string_view key, char* out) const {
        char* const end = _source.write_row(op, key, out);
        embed_write_id_and_checksum(op, out, end);
        return end;
    }

    char* write_updated_row(const RowUpdate& update, const Operation& op, std::string_view key, char* out) const {
        update.write(out, [&](const FieldValueSpec& plan, char* destination) {
            return _source.write_value(op, plan, key, destination);
        });
        embed_write_id_and_checksum(op, out, out + update.size());
        return out + update.size();
    }

    void embed_write_id_and_checksum(const Operation& op, char* row, const char* end) const {
        if (_plan.strict != nullptr) {
            _plan.strict->embed_write_id_and_checksum(op.record, integrity::make_write_id(op.number, _plan.phase), row,
                                                      static_cast<std::size_t>(end - row));
        }
    }

    const TikvPhasePlan& _plan;
    const OperationSource& _source;
    RowLayout& _layout;
    kvproto::RawKvOptions _options;
};

}  // namespace ycsbpy::engine
