// Fast search in sorted keys. It compares eight bytes of each key, stored as integers in one array.
//
// These eight bytes are the "head" of a key. They follow the common prefix of all keys. The binary search over the
// heads has no branches and does not read the keys. Complete keys are compared only if heads are equal.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

namespace ycsbpy::tikv {

/// The prefix that all keys in a sorted list share. A binary search skips these bytes.
class CommonPrefix {
  public:
    CommonPrefix() = default;

    /// Compute the common prefix of a sorted list from its first and last key. At most 44 bytes are kept.
    CommonPrefix(std::string_view first, std::string_view last) {
        const std::size_t max_size = std::min({first.size(), last.size(), _bytes.size()});
        while (_size < max_size && first[_size] == last[_size]) {
            _bytes[_size] = first[_size];
            ++_size;
        }
    }

    /// Compare the start of a key with this prefix, like memcmp. Returns 0 if the key has the prefix.
    [[nodiscard]] int compare(std::string_view key) const {
        return key.substr(0, _size).compare({_bytes.data(), _size});
    }

    /// The key's eight bytes after the common prefix, as an integer. Short keys are padded with zeros.
    [[nodiscard]] std::uint64_t eight_bytes_after_prefix(std::string_view key) const noexcept {
        std::uint64_t head = 0;
        if (key.size() >= _size + sizeof head) [[likely]] {
            std::memcpy(&head, key.data() + _size, sizeof head);  // the fixed size lets this compile to one instruction
        } else {
            std::memcpy(&head, key.data() + _size, key.size() - _size);
        }
        return std::endian::native == std::endian::little ? std::byteswap(head) : head;
    }

  private:
    std::array<char, 44> _bytes{};
    std::uint32_t _size = 0;
};

/// Return how many keys in a sorted list are less than or equal to `key`, by binary search.
///
/// - `start`: the prefix that all keys in the list share.
/// - `heads`: the next eight bytes of each key, as an integer. The search compares these integers for speed.
/// - `keys`: supplies the complete key i as `separator_key(i)`, for when the integers are equal.
template <class Keys>
[[nodiscard]] std::size_t count_keys_up_to(std::string_view key, const CommonPrefix& start,
                                           std::span<const std::uint64_t> heads, const Keys& keys) {
    if (heads.empty()) {
        return 0;
    }
    if (const int order = start.compare(key); order != 0) {
        return order < 0 ? 0 : heads.size();
    }
    const std::uint64_t head = start.eight_bytes_after_prefix(key);
    const std::uint64_t* at = heads.data();
    for (std::size_t left = heads.size(); left != 0;) {
        const std::size_t half = (left + 1) / 2;
        at += half & -static_cast<std::size_t>(at[half - 1] < head);
        left -= half;
    }
    const auto below = static_cast<std::size_t>(at - heads.data());
    if (below == heads.size() || heads[below] != head) [[likely]] {
        return below;
    }
    auto index = below;
    auto behind = static_cast<std::size_t>(std::ranges::upper_bound(heads.subspan(below), head) - heads.begin());
    while (index != behind) {
        const std::size_t middle = index + (behind - index) / 2;
        if (keys.separator_key(middle) <= key) {
            index = middle + 1;
        } else {
            behind = middle;
        }
    }
    return index;
}

}  // namespace ycsbpy::tikv
