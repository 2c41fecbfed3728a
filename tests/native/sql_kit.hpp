// The settings of the SQL codecs in tests, and the replies of their servers.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "codec_kit.hpp"
#include "servers/mysql/session.hpp"
#include "servers/postgres/session.hpp"

namespace kit {

using Values = std::vector<std::optional<std::string>>;

/// A statement has at most two keys or rows. Without batches, the one for reads is prepared at once.
template <class Session>
Setup sql_setup(bool is_batch, std::size_t max_prepared) {
    const auto response = [=](const CodecArgs& query) {
        if (query[0] == "settings") {
            return CodecArgs{"0", is_batch ? "1" : "0", "2", "2", std::to_string(max_prepared), "40000000"};
        }
        std::string text = query[0] == "insert" ? "INSERT" : "SELECT";
        text = query[0] == "update" ? "UPDATE" : text;
        text = query[0] == "delete" ? "DELETE" : text;
        for (std::size_t i = 1; i < query.size(); ++i) {
            text += " " + query[i];
        }
        return CodecArgs{text};
    };
    const auto codec = [](servers::WorkloadAndDriverAccess& context) {
        return std::make_unique<sql::SqlCodec<Session>>(context);
    };
    return {codec, response, {std::is_same_v<Session, mysql::Session> ? "1073741824" : "s_"}};
}

inline std::string little(std::uint64_t value, std::size_t size) {
    std::string bytes(size, '\0');
    servers::SendBuffer::set_little_endian(bytes.data(), value, size);
    return bytes;
}

inline std::string big(std::uint64_t value, std::size_t size) {
    const std::string bytes = little(value, size);
    return {bytes.rbegin(), bytes.rend()};
}

namespace my {

inline const std::string kEof("\xfe\0\0\2\0", 5);

/// The packets of one reply.
inline std::string reply(const std::vector<std::string>& messages) {
    std::string bytes;
    std::uint64_t sequence = 0;
    for (const std::string& message : messages) {
        bytes += little(message.size(), 3) + little(++sequence, 1) + message;
    }
    return bytes;
}

inline void add_definitions(std::vector<std::string>& messages, std::size_t count, char type = '\xfd') {
    for (std::size_t i = 0; i < count; ++i) {
        messages.push_back("\3def" + std::string(5, '\0') + "\x0c" + std::string(6, '\0') + type +
                           std::string(5, '\0'));
    }
    if (count != 0) {
        messages.push_back(kEof);
    }
}

inline std::string prepared(std::size_t columns, std::size_t parameters) {
    std::vector<std::string> messages{'\0' + little(7, 4) + little(columns, 2) + little(parameters, 2) + little(0, 3)};
    add_definitions(messages, parameters);
    add_definitions(messages, columns);
    return reply(messages);
}

inline std::string error(std::uint64_t number) {
    return "\xff" + little(number, 2) + "#HY000no";
}

inline std::string ok(std::uint64_t matched, std::uint64_t status = 2) {
    return reply({'\0' + little(matched, 1) + '\0' + little(status, 2) + little(0, 2)});
}

inline std::string rows(std::size_t columns, const std::vector<Values>& all, const std::string& last = kEof,
                        char type = '\xfd') {
    std::vector<std::string> messages{little(columns, 1)};
    add_definitions(messages, columns, type);
    for (const Values& values : all) {
        std::string row(2, '\0');
        for (std::size_t i = 0; i < values.size(); ++i) {
            row[1] = static_cast<char>(row[1] | (values[i] ? 0 : 4 << i));
            row += values[i] ? little(values[i]->size(), 1) + *values[i] : "";
        }
        messages.push_back(row);
    }
    messages.push_back(last);
    return reply(messages);
}

}  // namespace my

namespace pg {

inline std::string message(char type, const std::string& body = "") {
    return type + big(4 + body.size(), 4) + body;
}

inline const std::string kBound = message('1') + message('2');
inline const std::string kReady = message('Z', "I");

inline std::string row(const Values& values) {
    std::string body = big(values.size(), 2);
    for (const auto& value : values) {
        body += value ? big(value->size(), 4) + *value : big(0xFFFFFFFF, 4);
    }
    return message('D', body);
}

inline std::string complete(const std::string& tag) {
    return message('C', tag + '\0');
}

inline std::string error(const std::string& sqlstate, const std::string& severity = "ERROR") {
    return message('E', "S" + severity + '\0' + "C" + sqlstate + '\0' + "Mno" + '\0' + '\0');
}

}  // namespace pg

}  // namespace kit
