// The parser of the replies to users' own commands on Redis. Part of native_redis.cpp.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "mutations.hpp"
#include "servers/redis/scenario_replies.hpp"

namespace own_replies {

using ycsbpy::redis::ScenarioReplyParser;
using Kind = ycsbpy::redis::Reply::Kind;

/// Each value as its depth, its sign and its content, with a full stop after each reply; then the exception, if any.
inline std::string parsed(std::string_view bytes, std::size_t step) {
    ScenarioReplyParser parser;
    parser.max_bytes = 4000;
    std::string seen;
    std::size_t open_arrays = 0;
    const auto receive = [&](std::string_view arrived) {
        std::string_view left = arrived;
        while (parser.try_parse_next(left)) {
            CHECK(parser.depth <= open_arrays);  // the bindings look up the array around a value by this
            open_arrays = parser.is_reply_complete() ? 0 : parser.depth + (parser.kind == Kind::array ? 1 : 0);
            const bool is_number = parser.kind == Kind::integer || parser.kind == Kind::array;
            seen += std::to_string(parser.depth) + static_cast<char>(parser.kind);
            seen += is_number ? std::to_string(parser.number) : std::string(parser.text);
            seen += parser.is_reply_complete() ? ". " : " ";
        }
        return arrived.size() - left.size();
    };
    try {
        fuzz::feed_in_steps(bytes, step, receive);
    } catch (const ycsbpy::servers::BadReply&) {
        seen += "bad reply";
    } catch (const std::overflow_error&) {
        seen += "too large";
    }
    return seen;
}

inline std::string parsed(std::string_view bytes) {
    const std::string whole = parsed(bytes, bytes.size());
    CHECK(parsed(bytes, 1) == whole);
    return whole;
}

inline std::string repeated(std::string_view text, std::size_t times) {
    std::string all;
    while (times-- != 0) {
        all += text;
    }
    return all;
}

inline void known_replies() {
    CHECK(parsed("+OK\r\n-ERR no\r\n$0\r\n\r\n$-1\r\n*-1\r\n*0\r\n") == "0+OK. 0-ERR no. 0$. 0_. 0_. 0*0. ");
    CHECK(parsed(":-9223372036854775808\r\n") == "0:-9223372036854775808. ");
    CHECK(parsed("*3\r\n*1\r\n*0\r\n$2\r\n\r\n\r\n*1\r\n:7\r\n:1\r\n") == "0*3 1*1 2*0 1$\r\n 1*1 2:7. 0:1. ");
    CHECK(parsed("*9223372036854775807\r\n:1\r\n") == "0*9223372036854775807 1:1 ");
    for (const char* wrong : {":9223372036854775808\r\n", ":\r\n", ":1x\r\n", ":+1\r\n", "*-2\r\n", "$-2\r\n",
                              "$1\r\nab\r\n", "%1\r\n", ">2\r\n", "_\r\n", ":0000000000000000000000000"}) {
        CHECK(parsed(wrong) == "bad reply");
    }
    CHECK(parsed(repeated("*1\r\n", 64) + ":1\r\n").ends_with("64:1. "));
    CHECK(parsed(repeated("*1\r\n", 65)).ends_with("bad reply"));
    CHECK(parsed("*999\r\n" + repeated("$-1\r\n", 999)).ends_with("too large"));
    CHECK(parsed("$4000\r\n" + std::string(4000, 'x') + "\r\n") == "too large");
}

inline void damaged_replies() {
    const std::vector<std::string> right{
        "+OK\r\n+QUEUED\r\n*2\r\n:-12\r\n-WRONGTYPE no\r\n",
        "*2\r\n$1\r\n0\r\n*3\r\n$3\r\nkey\r\n$-1\r\n$0\r\n\r\n",
        "*2\r\n*2\r\n*1\r\n*0\r\n*-1\r\n:9223372036854775807\r\n",
    };
    fuzz::Mutations mutations(3000);
    std::size_t on_error = 0;
    for (std::size_t round = 0; round < mutations.rounds; ++round) {
        const std::string bytes = mutations.damaged(right[round % right.size()], right);
        const std::string whole = parsed(bytes, bytes.size() + 1);
        CHECK(parsed(bytes, 1 + mutations.below(9)) == whole);
        on_error += whole.ends_with("bad reply") ? 1 : 0;
    }
    CHECK(on_error > mutations.rounds / 10 && on_error < mutations.rounds);
}

}  // namespace own_replies
