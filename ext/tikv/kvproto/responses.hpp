// Decodes a BatchCommandsResponse without copying. All results are views of the message.
//
//     BatchCommandsResponse { repeated Response responses = 1; repeated uint64 request_ids = 2; … }
//
// The i-th id belongs to the i-th response. The ids may be before, after or between the responses, and packed or not.
// So the reader first collects both.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "network/protobuf/wire.hpp"
#include "tikv/kvproto/commands.hpp"

namespace ycsbpy::kvproto {

/// The response to one command. The command determines which fields are used.
struct Response {
    std::uint32_t command = 0;  ///< field number in the oneof; 0: the store does not support the command
    bool has_region_error = false;
    bool not_found = false;
    std::string_view region_error;  ///< an encoded errorpb.Error
    std::string_view error;  ///< error of the storage layer: a text, or an encoded KeyError of a transactional command
    std::string_view value;  ///< value of a get
    std::string_view body;   ///< the complete response, for `for_each_pair`
};

/// The protobuf fields that hold the error and the value in one type of TiKV response. Field 1 is always the Region
/// error.
struct ResponseLayout {
    std::uint32_t error = 2;  ///< number of the field with the error; 0: there is none
    bool is_get = false;      ///< field 3 is the value, and field 4 the not-found flag
};

[[nodiscard]] constexpr ResponseLayout response_layout_for(std::uint32_t command) noexcept {
    switch (static_cast<Command>(command)) {
        case Command::raw_get:
        case Command::kv_get:
            return {2, true};
        case Command::raw_scan:
        case Command::raw_batch_get:
            return {0, false};
        case Command::kv_scan:
            return {3, false};
        case Command::kv_batch_get:
            return {5, false};
        default:
            return {};
    }
}

/// Decode TiKV's response to one command. Returns false if the protobuf encoding is invalid.
[[nodiscard]] inline bool read_response_body(std::uint32_t command, std::string_view body,
                                             Response& response) noexcept {
    response = Response{};
    response.command = command;
    response.body = body;
    const ResponseLayout layout = response_layout_for(command);
    Reader reader(body);
    for (Field field; reader.next(field);) {
        if (field.number == 1 && field.type == WireType::bytes) {
            response.region_error = field.bytes;
            response.has_region_error = true;
        } else if (field.number == layout.error && field.type == WireType::bytes) {
            response.error = field.bytes;
        } else if (layout.is_get) {
            if (field.number == 3 && field.type == WireType::bytes) {
                response.value = field.bytes;
            } else if (field.number == 4 && field.type == WireType::varint) {
                response.not_found = field.value != 0;
            }
        }
    }
    return reader.good();
}

struct KvPair {
    std::string_view key;
    std::string_view value;
    std::string_view error;  ///< an encoded KeyError
    bool has_error = false;
};

/// Call `on_pair(pair)` for each pair in the response to a scan or batch get. Returns false if the response is invalid.
template <class OnPair>
[[nodiscard]] bool for_each_pair(const Response& response, OnPair&& on_pair) {
    Reader reader(response.body);
    for (Field field; reader.next(field);) {
        if (field.number != 2 || field.type != WireType::bytes) {
            continue;
        }
        KvPair pair;
        Reader inner(field.bytes);
        for (Field part; inner.next(part);) {
            if (part.type == WireType::bytes && part.number == 1) {
                pair.has_error = true;
                pair.error = part.bytes;
            } else if (part.type == WireType::bytes && part.number == 2) {
                pair.key = part.bytes;
            } else if (part.type == WireType::bytes && part.number == 3) {
                pair.value = part.bytes;
            }
        }
        if (!inner.good()) {
            return false;
        }
        on_pair(pair);
    }
    return reader.good();
}

/// Decodes TiKV's BatchCommandsResponse messages. Reuse the object to avoid allocations.
class BatchResponseReader {
  public:
    /// Decode a BatchCommandsResponse, and call `on_response(id, response)` for each command. Returns false if the
    /// message is invalid or has unequal numbers of ids and responses. Some callbacks may already have run by then.
    template <class OnResponse>
    [[nodiscard]] bool read(std::string_view message, OnResponse&& on_response) {
        if (!collect_ids_and_responses(message)) {
            return false;
        }
        for (std::size_t i = 0; i < _ids.size(); ++i) {
            Response response;
            if (!read_response(_responses[i], response)) {
                return false;
            }
            on_response(_ids[i], response);
        }
        return true;
    }

  private:
    // Both functions are flattened, so that their readers stay in registers.

    [[nodiscard, gnu::flatten]] bool collect_ids_and_responses(std::string_view message) {
        _responses.clear();
        _ids.clear();
        Reader reader(message);
        for (Field field; reader.next(field);) {
            if (field.number == 1 && field.type == WireType::bytes) {
                _responses.push_back(field.bytes);
            } else if (field.number == 2 && field.type == WireType::varint) {
                _ids.push_back(field.value);
            } else if (field.number == 2 && field.type == WireType::bytes) {
                Reader packed(field.bytes);
                while (!packed.done()) {
                    _ids.push_back(packed.varint());
                }
                if (!packed.good()) {
                    return false;
                }
            }
        }
        return reader.good() && _ids.size() == _responses.size();
    }

    [[nodiscard, gnu::flatten]] static bool read_response(std::string_view bytes, Response& response) noexcept {
        Reader reader(bytes);
        Field field;
        bool good = true;
        while (reader.next(field)) {
            if (field.type == WireType::bytes) {
                good = read_response_body(field.number, field.bytes, response) && good;
            }
        }
        return good && reader.good();
    }

    std::vector<std::string_view> _responses;
    std::vector<std::uint64_t> _ids;
};

}  // namespace ycsbpy::kvproto
