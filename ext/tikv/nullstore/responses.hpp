// The responses of a null store. They are encoded once for each kind of command and then copied.
//
// Every read returns the same value, and every write succeeds without storing anything. So the remaining cost is that
// of the protocol, which every server has.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"
#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/commands.hpp"

namespace ycsbpy::nullstore {

/// Return the integer in field number `wanted` of a protobuf message; 0 if the field is absent.
[[nodiscard]] inline std::uint64_t read_number_field(std::string_view message, std::uint32_t wanted) {
    kvproto::Reader reader(message);
    std::uint64_t found = 0;
    for (kvproto::Field field; reader.next(field);) {
        if (field.number == wanted && field.type == kvproto::WireType::varint) {
            found = field.value;
        }
    }
    return found;
}

/// Builds the responses of a fake TiKV store: every read returns the same value, and every write succeeds.
class FakeTikvResponses {
  public:
    explicit FakeTikvResponses(std::string_view value) {
        _row.resize(kvproto::bytes_field_size(3, value.size()));
        kvproto::write_bytes_field(_row.data(), 3, value);
        _locked.resize(kvproto::bytes_field_size(5, value.size()));
        kvproto::write_bytes_field(_locked.data(), 5, value);
        _raw_get = wrap_for_batch(static_cast<std::uint32_t>(kvproto::Command::raw_get), _row);
        _kv_get = wrap_for_batch(static_cast<std::uint32_t>(kvproto::Command::kv_get), _row);
    }

    /// Append the response to one command as a field of BatchCommandsResponse. Returns false if the command is invalid.
    [[nodiscard]] bool add_to_batch(std::string_view request, http2::Buffer& out) const {
        kvproto::Reader reader(request);
        kvproto::Field field;
        if (!reader.next(field) || field.type != kvproto::WireType::bytes) {
            return false;
        }
        if (field.number == static_cast<std::uint32_t>(kvproto::Command::raw_get)) {
            out.append(http2::as_bytes(_raw_get));
        } else if (field.number == static_cast<std::uint32_t>(kvproto::Command::kv_get)) {
            out.append(http2::as_bytes(_kv_get));
        } else {
            std::string body;
            append_response_body(field.number, field.bytes, body);
            out.append(http2::as_bytes(wrap_for_batch(field.number, body)));
        }
        return true;
    }

    /// Append the body of the response to one command.
    void append_response_body(std::uint32_t command, std::string_view request, std::string& body) const {
        switch (static_cast<kvproto::Command>(command)) {
            case kvproto::Command::raw_get:
            case kvproto::Command::kv_get:
                body += _row;
                break;
            case kvproto::Command::kv_prewrite:
                add_prewrite_result(request, body);
                break;
            case kvproto::Command::raw_scan:
                if (read_number_field(request, 4) != 0) {
                    break;  // a scan for keys only, by which clients look for existing tables
                }
                [[fallthrough]];
            case kvproto::Command::kv_scan:
                add_scan_result(request, body);
                break;
            case kvproto::Command::kv_lock:
                append_pessimistic_lock_result(request, body);
                break;
            case kvproto::Command::raw_swap:
                body += "\x18\x01";  // it has succeeded
                body += _locked;
                break;
            case kvproto::Command::raw_batch_get:
            case kvproto::Command::kv_batch_get:
                append_batch_get_result(request, body);
                break;
            default:
                break;
        }
    }

  private:
    static constexpr std::uint64_t kMaxRows = 10'240;

    [[nodiscard]] static std::string wrap_for_batch(std::uint32_t command, std::string_view body) {
        const std::size_t response = kvproto::bytes_field_size(command, body.size());
        std::string bytes(kvproto::bytes_field_size(1, response), '\0');
        kvproto::write_bytes_field(kvproto::write_bytes_field_prefix(bytes.data(), 1, response), command, body);
        return bytes;
    }

    /// Append a successful prewrite result. It grants one-phase commit or async commit if the request asks for either,
    /// at the request's `min_commit_ts`.
    static void add_prewrite_result(std::string_view request, std::string& body) {
        constexpr std::uint32_t kMinCommitTs = 10;
        constexpr std::uint32_t kMayCommitAsync = 11;
        constexpr std::uint32_t kTryOnePc = 13;
        std::uint32_t field = 0;
        if (read_number_field(request, kTryOnePc) != 0) {
            field = 4;
        } else if (read_number_field(request, kMayCommitAsync) != 0) {
            field = 3;
        } else {
            return;
        }
        const std::uint64_t commit_ts = read_number_field(request, kMinCommitTs);
        const std::size_t before = body.size();
        body.resize(before + kvproto::integer_field_size(field, commit_ts));
        kvproto::write_integer_field(body.data() + before, field, commit_ts);
    }

    /// Append a fake scan result that repeats one key-value pair up to the scan's limit. The key is the scan's lower
    /// bound.
    void add_scan_result(std::string_view request, std::string& body) const {
        const std::uint32_t lowest =
            read_number_field(request, 6) != 0 ? 7 : 2;  // the end of a reverse scan, or the start
        std::string_view key;
        kvproto::Reader reader(request);
        for (kvproto::Field field; reader.next(field);) {
            key = field.number == lowest ? field.bytes : key;
        }
        std::string pair;
        append_kv_pair(key, pair);
        for (std::uint64_t left = std::min<std::uint64_t>(read_number_field(request, 3), kMaxRows); left != 0; --left) {
            body += pair;
        }
    }

    /// Append the value of each locked key, if the request asks for them.
    void append_pessimistic_lock_result(std::string_view request, std::string& body) const {
        constexpr std::uint32_t kReturnValues = 10;
        constexpr std::string_view kExists("\x30\x00", 2);
        kvproto::Reader reader(read_number_field(request, kReturnValues) != 0 ? request : std::string_view());
        for (kvproto::Field field; reader.next(field);) {
            if (field.number == 2) {
                body.append(_locked).append(kExists);
            }
        }
    }

    /// Append the result of a batch get: each requested key with the fake store's fixed value.
    void append_batch_get_result(std::string_view request, std::string& body) const {
        kvproto::Reader reader(request);
        for (kvproto::Field field; reader.next(field);) {
            if (field.number == 2 && field.type == kvproto::WireType::bytes) {
                append_kv_pair(field.bytes, body);
            }
        }
    }

    void append_kv_pair(std::string_view key, std::string& body) const {
        const std::size_t pair = kvproto::bytes_field_size(2, key.size()) + _row.size();
        const std::size_t before = body.size();
        body.resize(before + kvproto::bytes_field_size(2, pair));
        char* const out =
            kvproto::write_bytes_field(kvproto::write_bytes_field_prefix(body.data() + before, 2, pair), 2, key);
        std::memcpy(out, _row.data(), _row.size());
    }

    std::string _row;      ///< the value, encoded as a field of RawGetResponse and KvPair
    std::string _locked;   ///< the value, encoded as a field of PessimisticLockResponse and RawCASResponse
    std::string _raw_get;  ///< a RawGetResponse as part of a batch
    std::string _kv_get;   ///< a GetResponse as part of a batch
};

/// Builds a fake store's BatchCommandsResponse for each request. `reply` appends the response to `out`, adds the number
/// of commands to `seen`, and returns false if the request is invalid.
class BatchResponder {
  public:
    [[nodiscard]] bool reply(const FakeTikvResponses& responses, std::string_view message, http2::Buffer& out,
                             std::uint64_t& seen) {
        _ids.clear();
        kvproto::Reader reader(message);
        for (kvproto::Field field; reader.next(field);) {
            if (field.number == 1 && field.type == kvproto::WireType::bytes) {
                if (!responses.add_to_batch(field.bytes, out)) {
                    return false;
                }
                ++seen;
            } else if (field.number == 2 && field.type == kvproto::WireType::varint) {
                _ids.push_back(field.value);
            } else if (field.number == 2 && field.type == kvproto::WireType::bytes) {
                for (kvproto::Reader packed(field.bytes); !packed.done();) {
                    _ids.push_back(packed.varint());
                }
            }
        }
        kvproto::commands::append_request_ids(out, _ids);  // requests and responses use the same field number for ids
        return reader.good();
    }

  private:
    std::vector<std::uint64_t> _ids;
};

/// Map a gRPC path, such as "/tikvpb.Tikv/RawGet", to its `kvproto::Command` number; 0 if it is not supported.
[[nodiscard]] inline std::uint32_t command_for_grpc_path(std::string_view path) noexcept {
    struct MethodEntry {
        std::string_view path;
        kvproto::Command command;
    };
    static constexpr std::array<MethodEntry, 17> kMethods{{
        {"/tikvpb.Tikv/KvGet", kvproto::Command::kv_get},
        {"/tikvpb.Tikv/KvScan", kvproto::Command::kv_scan},
        {"/tikvpb.Tikv/KvPrewrite", kvproto::Command::kv_prewrite},
        {"/tikvpb.Tikv/KvCommit", kvproto::Command::kv_commit},
        {"/tikvpb.Tikv/KvBatchGet", kvproto::Command::kv_batch_get},
        {"/tikvpb.Tikv/KvBatchRollback", kvproto::Command::kv_batch_rollback},
        {"/tikvpb.Tikv/KvPessimisticLock", kvproto::Command::kv_lock},
        {"/tikvpb.Tikv/KVPessimisticRollback", kvproto::Command::kv_unlock},
        {"/tikvpb.Tikv/RawCompareAndSwap", kvproto::Command::raw_swap},
        {"/tikvpb.Tikv/RawGet", kvproto::Command::raw_get},
        {"/tikvpb.Tikv/RawBatchGet", kvproto::Command::raw_batch_get},
        {"/tikvpb.Tikv/RawPut", kvproto::Command::raw_put},
        {"/tikvpb.Tikv/RawBatchPut", kvproto::Command::raw_batch_put},
        {"/tikvpb.Tikv/RawDelete", kvproto::Command::raw_delete},
        {"/tikvpb.Tikv/RawBatchDelete", kvproto::Command::raw_batch_delete},
        {"/tikvpb.Tikv/RawScan", kvproto::Command::raw_scan},
        {"/tikvpb.Tikv/RawDeleteRange", kvproto::Command::raw_delete_range},
    }};
    const auto found =
        std::find_if(kMethods.begin(), kMethods.end(), [&](const MethodEntry& k) { return k.path == path; });
    return found == kMethods.end() ? 0 : static_cast<std::uint32_t>(found->command);
}

}  // namespace ycsbpy::nullstore
