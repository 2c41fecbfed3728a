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
    enum Submessage : std::uint8_t { old_time = 1, scan = 2, write = 3, time = 4 };

    /// Decode TiKV's server-side timings (ExecDetailsV2) from protobuf field `number` of a response. Missing or invalid
    /// values count as 0.
    ExecDetails(std::string_view response, std::uint32_t number) noexcept {
        Reader reader(response);
        for (Field field; reader.next(field);) {
            if (field.number == number && field.type == WireType::bytes) {
                read_submessages(field.bytes);
            }
        }
    }

    /// The total time that the store spent on the RPC. TiKV 6.5 reports it in TimeDetail, and later versions in
    /// TimeDetailV2.
    [[nodiscard]] std::uint64_t total_rpc_ns() const noexcept {
        return std::max(field_value(time, 5), field_value(old_time, 4));
    }

    /// The time that the store spent in one processing stage, such as applying the Raft log. Returns 0 for a value
    /// that is too long for the RPC, because TiKV's unchecked subtractions can underflow.
    [[nodiscard]] std::uint64_t stage_ns(Submessage submessage, std::uint32_t field) const noexcept {
        const std::uint64_t ns = field_value(submessage, field);
        return ns <= total_rpc_ns() + kCoarseClockTickNs ? ns : 0;
    }

  private:
    /// TiKV times flow control with the kernel's coarse clock, so that stage can seem up to a tick longer than the RPC.
    static constexpr std::uint64_t kCoarseClockTickNs = 10'000'000;
    static constexpr std::size_t kFieldsPerSubmessage = 18;

    [[nodiscard]] std::uint64_t field_value(Submessage submessage, std::uint32_t field) const noexcept {
        return _submessages[submessage - 1][field];
    }

    void read_submessages(std::string_view details) noexcept {
        Reader reader(details);
        for (Field submessage; reader.next(submessage);) {
            if (submessage.type != WireType::bytes || submessage.number > _submessages.size()) {
                continue;
            }
            Reader fields(submessage.bytes);
            for (Field field; fields.next(field);) {
                if (field.type == WireType::varint && field.number < kFieldsPerSubmessage) {
                    _submessages[submessage.number - 1][field.number] = field.value;
                }
            }
        }
    }

    std::array<std::array<std::uint64_t, kFieldsPerSubmessage>, 4> _submessages{};
};

}  // namespace ycsbpy::kvproto
