// Parses the reply to a command (OP_MSG). The whole reply is validated before any of it is used.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "servers/mongodb/bson.hpp"

namespace ycsbpy::mongodb {

inline constexpr std::uint32_t kOpMsg = 2013;

/// An error in a MongoDB reply: a failed command, one failed write of a batch, or an unmet write concern.
struct Error {
    std::int64_t code = 0;
    std::int64_t statement = -1;
    std::string_view name;
    std::string_view message;

    Error() = default;
    explicit Error(ElementReader left) {
        while (!left.empty()) {
            const Element element = left.next_element();
            if (element.name == "code") {
                code = element.as_integer();
            } else if (element.name == "index") {
                statement = element.as_integer();
            } else if (element.name == "codeName") {
                name = element.text();
            } else if (element.name == "errmsg") {
                message = element.text();
            }
        }
    }
};

/// A document that a query has found.
class ResultDocument {
  public:
    explicit ResultDocument(ElementReader all) : _all(all), _remaining(all) {
        while (!all.empty()) {
            const Element element = all.next_element();
            if (element.name != "_id") {
                is_record = is_record && element.is_generic_binary();
                value_bytes += is_record ? element.bytes().size() : 0;
            } else if (element.type == Type::text) {
                key = element.text();
            }
        }
        expect(key.data() != nullptr, "a document has no string as its _id");
    }

    /// Return the value of a binary field. The search resumes after the previous match, as fields are mostly in order.
    [[nodiscard]] std::optional<std::string_view> value(std::string_view name) {
        for (int round = 0; round < 2; ++round) {
            while (!_remaining.empty()) {
                if (const Element element = _remaining.next_element();
                    element.name == name && element.is_generic_binary()) {
                    return element.bytes();
                }
            }
            _remaining = _all;
        }
        return std::nullopt;
    }

    std::string_view key;
    bool is_record = true;
    std::size_t value_bytes = 0;

  private:
    ElementReader _all;
    ElementReader _remaining;
};

/// A parsed reply. Its views point into the message buffer.
class Reply {
  public:
    /// Read the message at the front of `bytes` and return its size; 0 if it is not whole yet. Throws `BadReply`.
    [[nodiscard]] std::size_t read(std::string_view bytes, std::uint32_t request) {
        if (bytes.size() < kHeaderBytes) {
            return 0;
        }
        servers::Reader header(bytes);
        const std::uint64_t size = header.read_little_endian(4);
        header.read_bytes(4);
        expect(header.read_little_endian(4) == request, "a reply is for another request");
        expect(header.read_little_endian(4) == kOpMsg, "a reply is no OP_MSG");
        expect(size > kHeaderBytes && size <= kMaxMessageBytes, "a reply has an impossible size");
        if (bytes.size() < size) {
            return 0;
        }
        servers::Reader message(bytes.substr(kHeaderBytes, size - kHeaderBytes));
        expect((message.read_little_endian(4) & kRequiredFlags) == 0, "a reply has flags that were not asked for");
        expect(message.read_byte() == 0, "a reply does not begin with its body");
        const ElementReader body = ElementReader::read_document(message);
        expect(message.empty(), "a reply has more than its body");
        read_body(body);
        return size;
    }

    std::optional<Error> error;  ///< set if the whole command failed

    std::int64_t count = -1;  ///< the records that a write has found or inserted
    std::vector<Error> write_errors;
    std::optional<Error> concern_error;

    bool has_batch = false;
    std::vector<ResultDocument> documents;
    std::optional<std::int64_t> cursor;  ///< 0 unless the server has more documents

  private:
    static constexpr std::size_t kHeaderBytes = 16;
    static constexpr std::size_t kMaxMessageBytes = 48'000'000;
    static constexpr std::uint64_t kRequiredFlags = 0xFFFF;

    void read_body(ElementReader body) {
        error = concern_error = std::nullopt;
        cursor = std::nullopt;
        count = -1;
        has_batch = false;
        write_errors.clear();
        documents.clear();
        std::int64_t ok = -1;
        for (ElementReader left = body; !left.empty();) {
            const Element element = left.next_element();
            if (element.name == "ok") {
                ok = element.as_integer();
            } else if (element.name == "n") {
                count = element.as_integer();
            } else if (element.name == "cursor") {
                read_cursor(ElementReader(element));
            } else if (element.name == "writeConcernError") {
                concern_error.emplace(ElementReader(element));
            } else if (element.name == "writeErrors") {
                for (ElementReader errors(element); !errors.empty();) {
                    write_errors.emplace_back(ElementReader(errors.next_element()));
                }
            }
        }
        expect(ok == 0 || ok == 1, "a reply does not say whether the command has succeeded");
        if (ok == 0) {
            error.emplace(body);
        }
    }

    void read_cursor(ElementReader left) {
        while (!left.empty()) {
            const Element element = left.next_element();
            if (element.name == "id") {
                cursor = element.as_integer();
            } else if (element.name == "firstBatch" || element.name == "nextBatch") {
                has_batch = true;
                for (ElementReader batch(element); !batch.empty();) {
                    documents.emplace_back(ElementReader(batch.next_element()));
                }
            }
        }
    }
};

}  // namespace ycsbpy::mongodb
