// Encodes the TiKV requests for calls from Python, where they differ from those of natively generated operations.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "network/http2/buffer.hpp"
#include "tikv/kvproto/commands.hpp"
#include "tikv/kvproto/swap.hpp"
#include "tikv/worker/calls.hpp"
#include "tikv/worker/client.hpp"

namespace ycsbpy::engine {

/// The row limit for the next request of a scan.
[[nodiscard]] inline std::uint64_t scan_page_limit(const KeyValueCall& call) noexcept {
    return std::min<std::uint64_t>(call.limit - call.count, kMaxScanPageRows);
}

/// The start key for the next request of a scan. A reverse scan starts at the upper end of its remaining range.
[[nodiscard]] inline kvproto::KeyWithTablePrefix scan_start_key(const KeyValueCall& call) noexcept {
    return {call.is_reverse ? call.end : call.start, {}};
}

/// Encode the RawKV request for a key-value call from Python. A call that spans Regions needs one request per Region,
/// and `client.rows` selects the keys for this one.
inline void write_raw_call(const Client& client, http2::Buffer& out, std::string_view context, std::string_view cf) {
    namespace commands = kvproto::commands;
    using kvproto::Command;
    const KeyValueCall& call = *client.call;
    const kvproto::RawKvOptions options{cf, call.ttl, call.is_atomic && client.is_write_request()};
    const auto row = [&](std::size_t i) -> const KeyValueRow& {
        return call.row_buffer[client.handles_part_of_batch() ? client.rows[i] : 0];
    };
    const auto key = [&](std::size_t i) { return kvproto::KeyWithTablePrefix{row(i).key, {}}; };
    const auto size = [&](std::size_t i) { return row(i).value.size(); };
    const auto value = [&](std::size_t i, char* destination) {
        return std::ranges::copy(row(i).value, destination).out;
    };
    const bool is_read = client.stage == RequestType::read;
    if (call.kind == CallKind::scan) {
        commands::raw_scan(out, context, scan_start_key(call), scan_page_limit(call), call.bound, options,
                           {call.is_reverse, call.is_keys_only});
    } else if (call.kind == CallKind::swap) {
        kvproto::write_cas_request(out, context, key(0), call.expects_value ? &call.expected : nullptr, row(0).value,
                                   options);
    } else if (client.stage == RequestType::write && client.handles_part_of_batch()) {
        commands::raw_batch_put(out, context, client.rows.size(), key, size, value, options);
    } else if (client.stage == RequestType::write) {
        value(0, commands::raw_put(out, context, key(0), size(0), options));
    } else if (client.handles_part_of_batch()) {
        const Command command = is_read ? Command::raw_batch_get : Command::raw_batch_delete;
        commands::raw_batch_get_or_delete(out, command, context, client.rows.size(), key, options);
    } else {
        commands::raw_get_or_delete(out, is_read ? Command::raw_get : Command::raw_delete, context, key(0), options);
    }
}

}  // namespace ycsbpy::engine
