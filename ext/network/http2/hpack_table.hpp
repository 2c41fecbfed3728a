// The dynamic table of HPACK (RFC 7541, sections 2.3 and 4). It holds the most recent fields.
//
// Entries are stored one after another in a vector, and their strings in a buffer. New entries are appended, and
// evicting one only changes a counter. If there is no space left, the evicted entries are removed and the others move
// to the front. Memory grows with the entries, because most connections use a small part of the table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"

namespace ycsbpy::http2::hpack {

inline constexpr std::size_t kEntryOverhead = 32;
inline constexpr std::uint32_t kDefaultTableSize = 4096;

class DynamicTable {
  public:
    explicit DynamicTable(std::size_t size_limit) : _size_limit(size_limit) {}

    [[nodiscard]] std::size_t count() const noexcept { return _entries.size() - _evicted; }
    [[nodiscard]] std::size_t size() const noexcept { return _size; }
    [[nodiscard]] std::size_t size_limit() const noexcept { return _size_limit; }

    /// Name of the entry at `age` (0 is the newest), which must be below `count()`. Valid until the next insertion.
    [[nodiscard]] std::string_view name(std::size_t age) const noexcept {
        const Entry& entry = at(age);
        return as_text(_strings.view().subspan(entry.start, entry.name));
    }
    [[nodiscard]] std::string_view value(std::size_t age) const noexcept {
        const Entry& entry = at(age);
        return as_text(_strings.view().subspan(entry.start + entry.name, entry.value));
    }

    /// Insert a field. The strings must not point into this table. A field larger than the table empties it, as the RFC
    /// requires.
    void insert(std::string_view name, std::string_view value) {
        const std::size_t needed = name.size() + value.size() + kEntryOverhead;
        evict_down_to(needed <= _size_limit ? _size_limit - needed : 0);
        if (needed > _size_limit) {
            return;
        }
        ensure_capacity(name.size() + value.size());
        _entries.push_back({static_cast<std::uint32_t>(_strings.size()), static_cast<std::uint32_t>(name.size()),
                            static_cast<std::uint32_t>(value.size())});
        _strings.append(as_bytes(name));
        _strings.append(as_bytes(value));
        _size += needed;
    }

    void resize(std::size_t limit) noexcept {
        evict_down_to(limit);
        _size_limit = limit;
    }

  private:
    struct Entry {
        std::uint32_t start;
        std::uint32_t name;
        std::uint32_t value;
    };

    [[nodiscard]] const Entry& at(std::size_t age) const noexcept { return _entries[_entries.size() - 1 - age]; }

    void evict_down_to(std::size_t size) noexcept {
        while (_size > size) {
            const Entry& oldest = _entries[_evicted];
            _size -= oldest.name + oldest.value + kEntryOverhead;
            ++_evicted;
        }
    }

    /// Make space for a new entry whose name and value total `bytes` bytes. When the storage is compacted, at least
    /// half of it is left free, so that compaction is rare.
    void ensure_capacity(std::size_t bytes) {
        if (_strings.size() + bytes <= _strings.capacity() && _entries.size() != _entries.capacity()) [[likely]] {
            return;
        }
        const std::size_t start = count() == 0 ? _strings.size() : _entries[_evicted].start;
        _strings.drop_front(start);
        _entries.erase(_entries.begin(), _entries.begin() + static_cast<std::ptrdiff_t>(_evicted));
        _evicted = 0;
        for (Entry& entry : _entries) {
            entry.start -= static_cast<std::uint32_t>(start);
        }
        _strings.reserve(2 * (_strings.size() + bytes));
        _entries.reserve(2 * (_entries.size() + 1));
    }

    std::size_t _size_limit;
    std::size_t _size = 0;
    std::size_t _evicted = 0;  // number of entries at the front that are not in the table any more
    std::vector<Entry> _entries;
    Buffer _strings;
};

}  // namespace ycsbpy::http2::hpack
