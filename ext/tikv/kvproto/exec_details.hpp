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
    /// Field numbers of the parts.
    enum Part : std::uint8_t { old_time = 1, scan = 2, write = 3, time = 4 };

    /// Read field `number` of a response. What is missing or invalid counts as 0.
    ExecDetails(std::string_view response, std::uint32_t number) noexcept {
        Reader reader(response);
        for (Field field; reader.next(field);) {
            if (field.number == number && field.type == WireType::bytes) {
                read_parts(field.bytes);
            }
        }
    }

    /// The time of the whole call. TiKV 6.5 has it only in the older part.
    [[nodiscard]] std::uint64_t whole_ns() const noexcept { return std::max(of(time, 5), of(old_time, 4)); }

    /// The time of a stage. TiKV computes some by unchecked subtractions, so one that is longer than the call is 0.
    [[nodiscard]] std::uint64_t stage_ns(Part part, std::uint32_t field) const noexcept {
        return of(part, field) <= whole_ns() ? of(part, field) : 0;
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
