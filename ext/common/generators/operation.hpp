// One generated operation, without the bytes of its key and values.
//
// Generating an operation determines its kind, record and fields, the length of each value, and the generator state for
// each value's bytes. To send the operation, a caller gets the sizes from `OperationSource`, reserves space in its own
// buffer, and lets `OperationSource` write the key and the values there. So the bytes are generated in place and never
// copied. An *external* operation, generated in Python, carries its bytes instead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace ycsbpy {

/// The kind of a YCSB operation. The values match `ycsbpy.ops.OpKind`.
enum class OpKind : std::uint8_t { read = 0, update = 1, insert = 2, scan = 3, read_modify_write = 4, remove = 5 };

inline constexpr std::size_t kOpKinds = 6;
inline constexpr std::int32_t kAllFields = -1;

/// A flag in a record number that makes a read miss on purpose. It selects a key that sorts next to the record's key
/// and is never written.
inline constexpr std::uint64_t kNonexistentRecordIdBit = std::uint64_t{1} << 63;
[[nodiscard]] constexpr bool targets_nonexistent_key(std::uint64_t record) noexcept {
    return record >= kNonexistentRecordIdBit;
}

/// The recipe for one field value that an operation writes. The bytes are generated later from the random generator's
/// `state`, directly into the send buffer.
struct FieldValueSpec {
    std::uint64_t state;  ///< in an external operation: the value's offset in `external_bytes`
    std::uint32_t field;
    std::uint32_t length;
};

struct Operation {
    std::uint64_t number = 0;
    std::uint64_t record = 0;  ///< record number, before hashing; in an external operation: a hash of the key
    std::uint64_t gamma = 1;   ///< increment of the operation's generator, for the bytes of its values
    OpKind kind = OpKind::read;
    bool reads = false;                    ///< true for read, scan and read-modify-write
    std::int32_t read_field = kAllFields;  ///< the field to read, if `reads`
    std::uint64_t scan_length = 0;
    std::vector<FieldValueSpec> values;  ///< the values to write; in field order, except in an external operation

    bool is_external = false;
    std::vector<char> external_bytes;  ///< an external operation's key, followed by its values
    std::size_t key_size = 0;
    std::vector<std::uint32_t>
        external_read_fields;  ///< the fields that an external operation reads; replaces `read_field`
    std::uint64_t ttl = 0;     ///< time to live of a TiKV insert, in seconds; 0: the phase's default

    [[nodiscard]] std::string_view python_supplied_key() const noexcept { return {external_bytes.data(), key_size}; }

    /// The numbers of the fields to read. An empty span means all fields.
    [[nodiscard]] std::span<const std::uint32_t> fields_to_read() const noexcept {
        if (read_field == kAllFields) {
            return external_read_fields;
        }
        return {reinterpret_cast<const std::uint32_t*>(&read_field), 1};
    }

    /// Whether the operation writes exactly the first `count` fields, in order.
    [[nodiscard]] bool writes_only_first_fields(std::size_t count) const noexcept {
        for (std::size_t index = 0; is_external && index < values.size(); ++index) {
            if (values[index].field != index) {
                return false;
            }
        }
        return values.size() == count;
    }
};

}  // namespace ycsbpy
