// Writes the suffix after the number in a key: letters that pad the key to its length, and the marker of a deliberately
// absent key. Definition: drawing.md, section 4.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/generators/bytes.hpp"
#include "common/generators/operation.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/workload_spec.hpp"
#include "common/generators/zipfian.hpp"

namespace ycsbpy {

class KeyPadder {
  public:
    explicit KeyPadder(const WorkloadSpec& spec) noexcept
        : _min(spec.minkeylength), _max(spec.maxkeylength), _is_zipfian(spec.zipfian_key_lengths) {
        _zipf.set_item_count(_max - _min + 1);
    }

    /// The extra buffer space, in bytes, needed to pad a key to the maximum key length.
    [[nodiscard]] std::size_t output_buffer_bytes() const noexcept { return _max + sizeof(std::uint64_t); }

    [[nodiscard]] bool needs_suffix(std::uint64_t record) const noexcept {
        return _max != 0 || targets_nonexistent_key(record);
    }

    /// Pad a key of `size` bytes with letters to its configured length, and return the new length. The same record
    /// always gets the same letters.
    ///
    /// Some reads deliberately request a nonexistent key. Their padding starts with '-', so that it matches no stored
    /// key.
    [[nodiscard]] std::size_t append(std::uint64_t record, char* key, std::size_t size) const noexcept {
        SplitMix64 rng(mix64(record & ~kNonexistentRecordIdBit), kGoldenGamma);
        const std::size_t length =
            _min + (_is_zipfian ? _zipf.sample_rank(rng) - 1 : scale_to_range(rng.next(), _zipf.item_count()));
        for (std::size_t at = size; at < length; at += 8) {
            bytes::store64(key + at, (rng.next() & 0x0F0F0F0F0F0F0F0F) + 0x6161616161616161);  // a to p
        }
        if (targets_nonexistent_key(record)) {
            key[size++] = '-';
        }
        return length > size ? length : size;
    }

  private:
    std::uint64_t _min;
    std::uint64_t _max;
    bool _is_zipfian;
    ExactZipf _zipf;
};

}  // namespace ycsbpy
