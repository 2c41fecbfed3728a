// Decodes kvrpcpb.ExecDetailsV2: where a store spent the time of a transactional command. Raw commands and scans have
// none.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "network/protobuf/wire.hpp"

namespace ycsbpy::kvproto {

class ExecDetails {
  public:
    /// Field numbers of the submessages of ExecDetailsV2.
    enum Part : std::uint8_t { old_time = 1, scan = 2, write = 3, time = 4 };

    /// Decode the details in field `number` of a response. Missing or invalid values count as 0.
    ExecDetails(std::string_view response, std::uint32_t number) noexcept {
        Reader reader(response);
        for (Field field; reader.next(field);) {
            if (field.number == number && field.type == WireType::bytes) {
                read_parts(field.bytes);
            }
        }
    }

    /// The store's total time for the RPC. TiKV 6.5 reports it only in the older submessage.
    [[nodiscard]] std::uint64_t total_rpc_ns() const noexcept { return std::max(of(time, 5), of(old_time, 4)); }

    /// The duration of one stage, or 0 if it exceeds the RPC's total: TiKV computes some by unchecked subtraction.
    [[nodiscard]] std::uint64_t stage_ns(Part part, std::uint32_t field) const noexcept {
        return of(part, field) <= total_rpc_ns() ? of(part, field) : 0;
    }

  private:
    static constexpr std::size_t kFields = 18;

    [[nodiscard]] std::uint64_t of(Part part, std::uint32_t field) const noexcept { return _parts[part - 1][field]; }

    void read_parts(std::string_view details) noexcept {
        Reader reader(details);
        for (Field part; reader.next(part);) {
            if (part.type != WireType::bytes || part.number > _parts.size()) {
                continue;
            }
            Reader fields(part.bytes);
            for (Field field; fields.next(field);) {
                if (field.type == WireType::varint && field.number < kFields) {
                    _parts[part.number - 1][field.number] = field.value;
                }
            }
        }
    }

    std::array<std::array<std::uint64_t, kFields>, 4> _parts{};
};

}  // namespace ycsbpy::kvproto
