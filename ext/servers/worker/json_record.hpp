// go-ycsb's record for etcd and for Redis's strings: a JSON object with its values in base64.
// `ycsbpy/databases/common/records.py` writes the same bytes. Names of fields must need no escapes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "servers/worker/call.hpp"

namespace ycsbpy::servers {

/// Encodes and decodes JSON records for one thread. Returned string views point into internal buffers, which the next
/// encoding or decoding overwrites.
class JsonRecord {
  public:
    explicit JsonRecord(const std::vector<std::string>& names) : _names(names) {}

    /// Return a JSON object with the field values that a write operation generates.
    [[nodiscard]] std::string_view encode_new_record(const DatabaseRequest& call, const Row& row) {
        _members.clear();
        return encode_updated_record(call, row);
    }

    /// Parse a stored JSON value; returns false if it is not a record. `stored` is not copied, so it must stay valid
    /// while the record is read or updated.
    [[nodiscard]] bool parse(std::string_view stored) {
        _members.clear();
        _remaining = stored;
        if (!consume_char('{')) {
            return false;
        }
        while (!consume_char('}')) {
            Member member;
            const bool is_next = _members.empty() || consume_char(',');
            if (!is_next || !consume_string(member.name) || !consume_char(':') || !consume_string(member.value) ||
                !is_base64(member.value, member.decoded_size)) {
                return false;
            }
            _members.push_back(member);
        }
        skip_spaces();
        return _remaining.empty();
    }

    /// Return one field of the last parsed JSON record, decoded from base64, or nothing if the field is absent. `field`
    /// is an index into the workload's field names.
    [[nodiscard]] std::optional<std::string_view> value(std::size_t field) {
        const Member* member = find(field);
        if (member == nullptr) {
            return std::nullopt;
        }
        _plain.clear();
        std::uint32_t bits = 0;
        unsigned count = 0;
        for (const char letter : member->value) {
            if (const std::uint8_t digit = base64_digit_of(letter); digit != kNoDigit) {
                bits = bits << 6 | digit;
                count += 6;
            }
            if (count >= 8) {
                count -= 8;
                _plain += static_cast<char>(bits >> count);
            }
        }
        return _plain;
    }

    /// Finish a read with the last parsed record.
    void finish_read(DatabaseRequest& call, Row& row) {
        std::size_t all_bytes = 0;
        for (const Member& member : _members) {
            all_bytes += member.decoded_size;
        }
        const std::size_t bytes = engine::requested_value_bytes(*row.op, all_bytes, [this](std::size_t field) {
            const Member* const member = find(field);
            return member == nullptr ? 0 : member->decoded_size;
        });
        call.mark_record_found(row, bytes, [this](std::size_t field) { return value(field); });
    }

    /// Apply an update operation to the JSON object last given to `parse`, and return the new JSON text.
    ///
    /// The result points into an internal buffer. To apply a further update, pass a copy of the result to `parse`.
    [[nodiscard]] std::string_view encode_updated_record(const DatabaseRequest& call, const Row& row) {
        const bool was_empty = _members.empty();
        for (const FieldValueSpec& plan : row.op->values) {
            if (Member* member = was_empty ? nullptr : find(plan.field)) {
                member->plan = &plan;
            } else {
                _members.push_back({_names[plan.field], {}, &plan});
            }
        }
        _text = "{";
        for (const Member& member : _members) {
            _text += _text.size() == 1 ? "\"" : ",\"";
            _text += member.name;
            _text += "\":\"";
            if (member.plan == nullptr) {
                _text += member.value;
            } else {
                _plain.resize(member.plan->length);
                call.write_value(row, *member.plan, _plain.data());
                append_value_as_base64();
            }
            _text += '"';
        }
        _text += '}';
        _members.clear();
        return _text;
    }

  private:
    struct Member {
        std::string_view name;
        std::string_view value;
        const FieldValueSpec* plan = nullptr;
        std::size_t decoded_size = 0;  ///< of `value`
    };

    static constexpr std::string_view kBase64Alphabet =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    static constexpr std::uint8_t kNoDigit = 0xFF;
    static constexpr std::array<std::uint8_t, 256> kDigits = [] {
        std::array<std::uint8_t, 256> digits{};
        digits.fill(kNoDigit);
        for (std::uint8_t digit = 0; digit < kBase64Alphabet.size(); ++digit) {
            digits[static_cast<std::uint8_t>(kBase64Alphabet[digit])] = digit;
        }
        return digits;
    }();

    [[nodiscard]] static std::uint8_t base64_digit_of(char letter) noexcept {
        return kDigits[static_cast<std::uint8_t>(letter)];
    }

    /// Validate base64 text, and set the size of what it encodes. `\/` is accepted, because some JSON encoders, such as
    /// Redis's Lua, escape slashes.
    [[nodiscard]] static bool is_base64(std::string_view text, std::size_t& decoded_size) noexcept {
        std::size_t size = text.size();
        std::size_t padding = 0;
        for (; padding < 2 && text.ends_with('='); ++padding) {
            text.remove_suffix(1);
        }
        unsigned all = 0;
        for (const char letter : text) {
            all |= base64_digit_of(letter);
        }
        for (std::size_t at = 0; all == kNoDigit && at < text.size(); ++at) {
            if (text.substr(at, 2) == "\\/") {
                --size;
            } else if (base64_digit_of(text[at]) == kNoDigit) {
                return false;
            }
        }
        decoded_size = (size - padding) * 3 / 4;
        return size % 4 == 0;
    }

    void append_value_as_base64() {
        const std::size_t size = _plain.size();
        const std::size_t groups = (size + 2) / 3;
        _plain.resize(3 * groups, '\0');
        _text.resize(_text.size() + 4 * groups);
        char* out = _text.data() + _text.size() - 4 * groups;
        const auto* in = reinterpret_cast<const std::uint8_t*>(_plain.data());
        for (std::size_t group = 0; group < groups; ++group, in += 3) {
            const std::uint32_t bits = std::uint32_t{in[0]} << 16 | std::uint32_t{in[1]} << 8 | in[2];
            *out++ = kBase64Alphabet[bits >> 18];
            *out++ = kBase64Alphabet[bits >> 12 & 63];
            *out++ = kBase64Alphabet[bits >> 6 & 63];
            *out++ = kBase64Alphabet[bits & 63];
        }
        for (std::size_t padding = 3 * groups - size; padding > 0; --padding) {
            *--out = '=';
        }
    }

    [[nodiscard]] Member* find(std::size_t field) noexcept {
        if (field < _members.size() && _members[field].name == _names[field]) {
            return &_members[field];
        }
        for (Member& member : _members) {
            if (member.name == _names[field]) {
                return &member;
            }
        }
        return nullptr;
    }

    void skip_spaces() noexcept {
        while (!_remaining.empty() &&
               (_remaining[0] == ' ' || _remaining[0] == '\n' || _remaining[0] == '\r' || _remaining[0] == '\t')) {
            _remaining.remove_prefix(1);
        }
    }

    bool consume_char(char sign) noexcept {
        skip_spaces();
        if (!_remaining.starts_with(sign)) {
            return false;
        }
        _remaining.remove_prefix(1);
        return true;
    }

    /// Consume a JSON string. `text` gets its contents, with escapes left undecoded.
    bool consume_string(std::string_view& text) noexcept {
        if (!consume_char('"')) {
            return false;
        }
        for (std::size_t end = _remaining.find('"'); end != std::string_view::npos;
             end = _remaining.find('"', end + 1)) {
            text = _remaining.substr(0, end);
            const std::size_t backslashes = end - (text.find_last_not_of('\\') + 1);
            if (backslashes % 2 == 0) {
                _remaining.remove_prefix(end + 1);
                return true;
            }
        }
        return false;
    }

    const std::vector<std::string>& _names;
    std::vector<Member> _members;
    std::string_view _remaining;
    std::string _plain;
    std::string _text;
};

}  // namespace ycsbpy::servers
