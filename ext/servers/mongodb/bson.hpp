// The part of BSON that commands and their replies need. Definition: bsonspec.org.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "servers/worker/bytes.hpp"

namespace ycsbpy::mongodb {

using servers::expect;

enum class Type : std::uint8_t {
    real = 0x01,
    text = 0x02,
    document = 0x03,
    array = 0x04,
    binary = 0x05,
    undefined = 0x06,
    object_id = 0x07,
    boolean = 0x08,
    time = 0x09,
    null = 0x0A,
    pattern = 0x0B,
    pointer = 0x0C,
    code = 0x0D,
    symbol = 0x0E,
    code_with_scope = 0x0F,
    int32 = 0x10,
    timestamp = 0x11,
    int64 = 0x12,
    decimal = 0x13,
    max_key = 0x7F,
    min_key = 0xFF,
};

/// One BSON element. The accessors throw `BadReply` on a type mismatch.
struct Element {
    Type type;
    std::string_view name;
    std::string_view value;  ///< without the length at its start

    /// Return an integer value, which servers encode as int32, int64 or double.
    [[nodiscard]] std::int64_t as_integer() const {
        expect(type == Type::int32 || type == Type::int64 || type == Type::real, "a number has another type");
        const std::uint64_t bits = servers::Reader(value).read_little_endian(value.size());
        if (type == Type::int32) {
            return static_cast<std::int32_t>(bits);
        }
        if (type == Type::int64) {
            return static_cast<std::int64_t>(bits);
        }
        const double real = std::bit_cast<double>(bits);
        expect(real > -1e18 && real < 1e18, "a number is too large");
        return static_cast<std::int64_t>(real);
    }

    [[nodiscard]] std::string_view text() const {
        expect(type == Type::text && value.ends_with('\0'), "a string is not valid");
        return value.substr(0, value.size() - 1);
    }

    /// Whether the element is binary data of the generic subtype.
    [[nodiscard]] bool is_generic_binary() const noexcept { return type == Type::binary && value.front() == 0; }
    [[nodiscard]] std::string_view bytes() const noexcept { return value.substr(1); }
};

/// Iterates over the elements of a document or array. Throws `BadReply`.
class ElementReader {
  public:
    ElementReader() = default;

    explicit ElementReader(const Element& outer) {
        expect(outer.type == Type::document || outer.type == Type::array, "a document has another type");
        expect(outer.value.ends_with('\0'), "a document has no end");
        _remaining = servers::Reader(outer.value.substr(0, outer.value.size() - 1));
    }

    /// Consume one BSON document from the front of a message, and return a reader for its elements.
    [[nodiscard]] static ElementReader read_document(servers::Reader& message) {
        return ElementReader({Type::document, {}, read_value_bytes(Type::document, message)});
    }

    [[nodiscard]] bool empty() const noexcept { return _remaining.empty(); }

    Element next_element() {
        const auto type = static_cast<Type>(_remaining.read_byte());
        const std::string_view name = _remaining.read_c_string();
        return {type, name, read_value_bytes(type, _remaining)};
    }

  private:
    static std::string_view read_value_bytes(Type type, servers::Reader& from) {
        switch (type) {
            case Type::undefined:
            case Type::null:
            case Type::min_key:
            case Type::max_key:
                return {};
            case Type::boolean:
                return from.read_bytes(1);
            case Type::int32:
                return from.read_bytes(4);
            case Type::real:
            case Type::time:
            case Type::timestamp:
            case Type::int64:
                return from.read_bytes(8);
            case Type::object_id:
                return from.read_bytes(12);
            case Type::decimal:
                return from.read_bytes(16);
            case Type::text:
            case Type::code:
            case Type::symbol:
                return from.read_bytes(from.read_little_endian(4));
            case Type::binary:
                return from.read_bytes(from.read_little_endian(4) + 1);
            case Type::pointer:
                return from.read_bytes(from.read_little_endian(4) + 12);
            case Type::document:
            case Type::array:
            case Type::code_with_scope:
                return from.read_bytes(from.read_little_endian(4) -
                                       4);  // a length below 4 wraps around and is rejected
            case Type::pattern:
                from.read_c_string();
                return from.read_c_string();
        }
        servers::throw_bad_reply("an element has an unknown type");
    }

    servers::Reader _remaining{{}};
};

/// Encodes BSON elements. Starting a document returns an offset, which the caller passes back to end the document.
class Writer {
  public:
    explicit Writer(servers::SendBuffer& out) noexcept : _out(out) {}

    /// Start a document or message by reserving its 4-byte length. Returns the offset at which to fill the length in
    /// later.
    [[nodiscard]] std::size_t reserve_length_prefix() {
        _out.append_little_endian(0, 4);
        return _out.size() - 4;
    }
    void patch_length_prefix(std::size_t position) {
        servers::SendBuffer::set_little_endian(_out.at(position), _out.size() - position, 4);
    }

    [[nodiscard]] std::size_t begin_document(std::string_view name, Type type = Type::document) {
        write_element_header(type, name);
        return reserve_length_prefix();
    }
    void end_document(std::size_t position) {
        _out.append_byte(0);
        patch_length_prefix(position);
    }

    void write_text(std::string_view name, std::string_view value) {
        write_element_header(Type::text, name);
        _out.append_little_endian(value.size() + 1, 4);
        _out.append_c_string(value);
    }
    void write_boolean(std::string_view name, bool value) {
        write_element_header(Type::boolean, name);
        _out.append_byte(value ? 1 : 0);
    }
    void write_int32(std::string_view name, std::uint64_t value) {
        write_element_header(Type::int32, name);
        _out.append_little_endian(value, 4);
    }
    void write_int64(std::string_view name, std::uint64_t value) {
        write_element_header(Type::int64, name);
        _out.append_little_endian(value, 8);
    }

    /// Append a binary element, and return the buffer that the caller must fill.
    [[nodiscard]] char* reserve_binary_field(std::string_view name, std::size_t size) {
        write_element_header(Type::binary, name);
        _out.append_little_endian(size, 5);  // with the subtype 0
        return _out.append_uninitialized(size);
    }

  private:
    void write_element_header(Type type, std::string_view name) {
        _out.append_byte(static_cast<std::uint8_t>(type));
        _out.append_c_string(name);
    }

    servers::SendBuffer& _out;
};

}  // namespace ycsbpy::mongodb
