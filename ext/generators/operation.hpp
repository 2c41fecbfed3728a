// One operation that was drawn from the workload, without the bytes of its key and values.
//
// Drawing an operation determines its kind, record and fields, the length of each value, and the generator state for
// each value's bytes. To send the operation, a caller asks `OperationSource` for the sizes, reserves space in its own
// buffer, and lets `OperationSource` write the key and the values there. So the bytes are generated in place and never
// copied.
#pragma once

#include <cstdint>
#include <vector>

namespace ycsbpy {

/// The values match `ycsbpy.ops.OpKind`.
enum class OpKind : std::uint8_t { read = 0, update = 1, insert = 2, scan = 3, read_modify_write = 4, remove = 5 };

inline constexpr std::size_t kOpKinds = 6;
inline constexpr std::int32_t kAllFields = -1;

/// Added to the number of a record, it stands for a key next to the record's that is never written.
inline constexpr std::uint64_t kAbsent = std::uint64_t{1} << 63;
[[nodiscard]] constexpr bool is_absent(std::uint64_t record) noexcept {
    return record >= kAbsent;
}

/// A value to write: its field, its length, and the generator state from which its bytes are drawn.
struct ValuePlan {
    std::uint64_t state;
    std::uint32_t field;
    std::uint32_t length;
};

struct Operation {
    std::uint64_t number = 0;
    std::uint64_t record = 0;  ///< record number, before hashing
    std::uint64_t gamma = 1;   ///< increment of the operation's generator, for the bytes of its values
    OpKind kind = OpKind::read;
    bool reads = false;                    ///< true for read, scan and read-modify-write
    std::int32_t read_field = kAllFields;  ///< the field to read, if `reads`
    std::uint64_t scan_length = 0;
    std::vector<ValuePlan> values;  ///< the values to write, in field order
};

}  // namespace ycsbpy
