// Decodes header blocks to fields. Implements all of HPACK (RFC 7541), because peers use all of it.
//
// The connection collects all fragments of a block before it is decoded. The decoded strings are views of the block, of
// the static table, or of the decoder's arena. The arena holds Huffman-coded strings, and copies of strings from the
// dynamic table, because a later field of the same block could evict them. The views are valid until the next block.
//
// There are limits against malicious blocks. If the list of fields is larger than `list_limit` (measured like
// SETTINGS_MAX_HEADER_LIST_SIZE), the block is decoded to keep the dynamic table in sync, but its fields are dropped. A
// longer string, or an integer above 2^28 or of more than six bytes, is an error that ends the connection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "network/http2/buffer.hpp"
#include "network/http2/hpack_table.hpp"
#include "network/http2/huffman.hpp"
#include "network/http2/static_table.hpp"

namespace ycsbpy::http2::hpack {

struct Field {
    std::string_view name;
    std::string_view value;
    bool never_indexed = false;
};

enum class Decoded : std::uint8_t {
    ok,
    too_large,  ///< the list of fields exceeds the limit and was dropped; the decoder can still be used
    malformed,  ///< the decoder cannot be used any more; see `error_message()`
};

class Decoder {
  public:
    /// Create an HPACK decoder. `list_limit` is the maximum size of a decoded header list, in bytes.
    ///
    /// `table_limit` is the SETTINGS_HEADER_TABLE_SIZE announced to the peer. Call `on_settings_ack()` when the peer
    /// acknowledges that setting. Until then, the peer may still use the default table size of 4096.
    explicit Decoder(std::uint32_t table_limit = kDefaultTableSize, std::uint32_t list_limit = 16'384)
        : _table(std::max(table_limit, kDefaultTableSize)),
          _announced_table_size(table_limit),
          _max_table_size(std::max(table_limit, kDefaultTableSize)),
          _list_limit(list_limit),
          _arena_size(std::size_t{3} * list_limit) {
        _table.resize(kDefaultTableSize);
    }

    void on_settings_ack() noexcept { _max_table_size = _announced_table_size; }

    [[nodiscard]] Decoded decode(std::span<const std::byte> block) {
        _fields.clear();
        _arena_used = 0;
        _list_size = 0;
        _error_message = nullptr;
        _next = block.data();
        _end = block.data() + block.size();
        bool at_start = true;
        while (_next != _end) {
            const auto first = static_cast<std::uint8_t>(*_next);
            const bool resizes = (first & 0xe0) == 0x20;
            if (resizes && !at_start) {
                return fail("a table size update stands behind a field");
            }
            if (!resizes && at_start && !is_table_size_allowed()) {
                return fail("the block does not begin with the table size update that SETTINGS asked for");
            }
            at_start = resizes;
            if (!(resizes ? read_table_size_update() : read_header_field(first))) {
                return Decoded::malformed;
            }
        }
        return _list_size > _list_limit ? Decoded::too_large : Decoded::ok;
    }

    /// The header fields of the most recently decoded header block. Valid only if `decode` returned `ok`.
    [[nodiscard]] std::span<const Field> fields() const noexcept { return _fields; }
    [[nodiscard]] const char* error_message() const noexcept { return _error_message; }
    [[nodiscard]] const DynamicTable& table() const noexcept { return _table; }

  private:
    static constexpr std::uint32_t kMaxInteger = 1U << 28;

    Decoded fail(const char* reason) noexcept {
        _error_message = reason;
        return Decoded::malformed;
    }
    bool set_decode_error(const char* reason) noexcept {
        _error_message = reason;
        return false;
    }

    [[nodiscard]] bool is_table_size_allowed() const noexcept { return _table.size_limit() <= _max_table_size; }

    [[nodiscard]] bool read_table_size_update() noexcept {
        const auto size = read_integer(5);
        if (!size) {
            return false;
        }
        if (*size > _max_table_size) {
            return set_decode_error("a table size update is above SETTINGS_HEADER_TABLE_SIZE");
        }
        _table.resize(*size);
        return true;
    }

    [[nodiscard]] bool read_header_field(std::uint8_t first) {
        if ((first & 0x80) != 0) {
            return read_indexed_field();
        }
        const bool inserts = (first & 0x40) != 0;
        const auto index = read_integer(inserts ? 6 : 4);
        if (!index) {
            return false;
        }
        discard_oversized_headers();
        Field read;
        read.never_indexed = (first & 0xf0) == 0x10;
        if (*index != 0) {
            if (!look_up_table_entry(*index, read.name, nullptr)) {
                return false;
            }
        } else if (!read_string_literal(read.name)) {
            return false;
        }
        if (!read_string_literal(read.value)) {
            return false;
        }
        if (inserts) {
            _table.insert(read.name, read.value);
        }
        append_field(read);
        return true;
    }

    [[nodiscard]] bool read_indexed_field() {
        const auto index = read_integer(7);
        if (!index) {
            return false;
        }
        discard_oversized_headers();
        Field read;
        if (!look_up_table_entry(*index, read.name, &read.value)) {
            return false;
        }
        append_field(read);
        return true;
    }

    [[nodiscard]] bool look_up_table_entry(std::uint32_t index, std::string_view& name, std::string_view* value) {
        if (index == 0) {
            return set_decode_error("there is no index 0");
        }
        if (index <= kStaticEntryCount) {
            name = kStaticTable[index - 1].name;
            if (value != nullptr) {
                *value = kStaticTable[index - 1].value;
            }
            return true;
        }
        const std::size_t age = index - kStaticEntryCount - 1;
        if (age >= _table.count()) {
            return set_decode_error("an index is past the end of the tables");
        }
        if (!copy_to_arena(_table.name(age), name)) {
            return false;
        }
        return value == nullptr || copy_to_arena(_table.value(age), *value);
    }

    /// Read an HPACK variable-length integer that starts in the low `bits` bits of the next byte (RFC 7541, 5.1).
    [[nodiscard]] std::optional<std::uint32_t> read_integer(unsigned bits) noexcept {
        const std::uint32_t mask = (1U << bits) - 1;
        std::uint32_t number = static_cast<std::uint32_t>(*_next++) & mask;
        if (number < mask) [[likely]] {
            return number;
        }
        for (unsigned shift = 0; shift <= 28; shift += 7) {
            if (_next == _end) {
                _error_message = "the block ends within a number";
                return std::nullopt;
            }
            const auto byte = static_cast<std::uint32_t>(*_next++);
            if (shift == 28 && (byte & 0x7f) != 0) {
                break;
            }
            number += (byte & 0x7f) << shift;
            if ((byte & 0x80) == 0 && number <= kMaxInteger) {
                return number;
            }
        }
        _error_message = "a number is too large";
        return std::nullopt;
    }

    [[nodiscard]] bool read_string_literal(std::string_view& text) {
        if (_next == _end) {
            return set_decode_error("the block ends where a string should begin");
        }
        const bool huffman = (static_cast<std::uint8_t>(*_next) & 0x80) != 0;
        const auto length = read_integer(7);
        if (!length) {
            return false;
        }
        if (*length > static_cast<std::size_t>(_end - _next)) {
            return set_decode_error("the block ends within a string");
        }
        const std::span<const std::byte> bytes(_next, *length);
        _next += *length;
        if (huffman) {
            return decode_huffman_string(bytes, text);
        }
        text = as_text(bytes);
        return text.size() <= _list_limit || set_decode_error("a string is longer than SETTINGS_MAX_HEADER_LIST_SIZE");
    }

    [[nodiscard]] bool decode_huffman_string(std::span<const std::byte> bytes, std::string_view& text) {
        char* const start = arena() + _arena_used;
        const auto size =
            huffman::decode(bytes, {start, std::min<std::size_t>(_list_limit, _arena_size - _arena_used)});
        if (!size) {
            return set_decode_error("a string is not in the Huffman code, or too long");
        }
        _arena_used += *size;
        text = {start, *size};
        return true;
    }

    [[nodiscard]] bool copy_to_arena(std::string_view from, std::string_view& to) {
        if (from.size() > _arena_size - _arena_used) {
            return set_decode_error("a field is longer than SETTINGS_MAX_HEADER_LIST_SIZE");
        }
        char* const start = arena() + _arena_used;
        if (!from.empty()) {
            std::memcpy(start, from.data(), from.size());
        }
        _arena_used += from.size();
        to = {start, from.size()};
        return true;
    }

    /// Return the buffer for header strings that are Huffman-decoded or copied from the dynamic table. It is allocated
    /// on first use, because many connections never need it.
    [[nodiscard]] char* arena() {
        if (_arena == nullptr) {
            _arena = std::make_unique_for_overwrite<char[]>(_arena_size);
        }
        return _arena.get();
    }

    /// Empty the buffer of decoded strings if the headers have exceeded the size limit. Call this before each field.
    ///
    /// HPACK requires decoding even oversized headers to the end. The buffer only needs space for the earlier fields,
    /// one name and one value, each of which is within the limit.
    void discard_oversized_headers() noexcept {
        if (_list_size > _list_limit) {
            _arena_used = 0;
        }
    }

    void append_field(const Field& read) {
        _list_size += read.name.size() + read.value.size() + kEntryOverhead;
        if (_list_size <= _list_limit) {
            _fields.push_back(read);
        } else {
            _fields.clear();
        }
    }

    DynamicTable _table;
    std::uint32_t _announced_table_size;
    std::uint32_t _max_table_size;
    std::uint32_t _list_limit;
    std::size_t _arena_size;
    std::size_t _arena_used = 0;
    std::size_t _list_size = 0;
    std::unique_ptr<char[]> _arena;
    std::vector<Field> _fields;
    const std::byte* _next = nullptr;
    const std::byte* _end = nullptr;
    const char* _error_message = nullptr;
};

}  // namespace ycsbpy::http2::hpack
