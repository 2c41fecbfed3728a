// Fuzzes the codecs for users' own SQL statements. Part of native_sql.cpp.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "mutations.hpp"
#include "servers/mysql/scenario_statements.hpp"
#include "servers/postgres/scenario_statements.hpp"
#include "sql_kit.hpp"

namespace own_statements {

using namespace kit;
using NewCodec = std::function<std::unique_ptr<sql::StatementCodec>()>;

/// A statement, and the server's messages about it. Each round of messages answers one request.
struct Exchange {
    std::uint64_t id;
    std::size_t parameters;
    std::vector<std::vector<std::string>> rounds;
    std::string expected;
    bool is_described = false;
};

/// Reads all that the bindings read of a complete reply.
inline std::string text_of(const sql::Reply& reply) {
    if (!reply.error_code.empty()) {
        return "error " + reply.error_code;
    }
    CHECK(reply.cells.size() == reply.rows * reply.columns && reply.value_bytes() <= 2 * reply.max_bytes);
    std::string text = std::to_string(reply.changed) + " changed";
    for (const sql::Reply::Cell& cell : reply.cells) {
        text += ", ";
        if (cell.type == sql::Type::null) {
            text += "null";
        } else if (cell.type == sql::Type::boolean || cell.type == sql::Type::integer) {
            text += std::to_string(cell.integer);
        } else {
            text += cell.type == sql::Type::real ? std::to_string(cell.real) : std::string(reply.data_of(cell));
        }
    }
    return text;
}

/// What becomes of a statement with these replies. The codec is gone if it has closed the connection.
inline std::string result_of(std::unique_ptr<sql::StatementCodec>& codec, const Exchange& exchange,
                             std::string_view replies, std::size_t step) {
    codec->parameters.assign(exchange.parameters, {sql::Type::text, 0, 0, "value"});
    exchange.is_described ? codec->request_statement_types("the statement") : codec->send(exchange.id, "the statement");
    std::string result = "waiting";
    try {
        fuzz::feed_in_steps(replies, step, [&](std::string_view bytes) { return codec->receive(bytes); });
        if (codec->reply.is_complete) {
            return text_of(codec->reply);
        }
    } catch (const servers::BadReply&) {
        result = "bad reply";
    } catch (const servers::ConnectionLost&) {
        result = "lost";
    } catch (const sql::ReplyTooLarge&) {
        result = "too large";
    }
    codec.reset();
    return result;
}

struct Protocol {
    NewCodec new_codec;
    std::function<std::string(const std::vector<std::string>&)> framed;
    std::vector<Exchange> exchanges;  ///< of one connection, in their order

    [[nodiscard]] std::string replies_of(const Exchange& exchange) const {
        std::string bytes;
        for (const auto& messages : exchange.rounds) {
            bytes += framed(messages);
        }
        return bytes;
    }

    /// The results of all exchanges, if the one at `place` gets these `replies` instead of its own.
    [[nodiscard]] std::string results(std::size_t place, const std::string& replies, std::size_t step) const {
        auto codec = new_codec();
        codec->reply.max_bytes = 1000;
        std::string all;
        for (std::size_t number = 0; number <= place + 1 && number < exchanges.size() && codec; ++number) {
            const Exchange& exchange = exchanges[number];
            if (number == place) {
                all += result_of(codec, exchange, replies, step) + "\n";
            } else {
                const std::string result = result_of(codec, exchange, replies_of(exchange), 1000);
                CHECK(number > place || result == exchange.expected);
            }
        }
        return all;
    }
};

inline void check_right_replies(const Protocol& protocol) {
    for (std::size_t place = 0; place < protocol.exchanges.size(); ++place) {
        const std::string replies = protocol.replies_of(protocol.exchanges[place]);
        CHECK(protocol.results(place, replies, 1) == protocol.exchanges[place].expected + "\n");
        CHECK(protocol.results(place, replies.substr(0, replies.size() - 1), 1) == "waiting\n");
    }
}

/// Most changes are to one message, which then gets a right frame. Otherwise few would get past the frames.
inline void fuzz_protocol(const Protocol& protocol) {
    check_right_replies(protocol);
    std::vector<std::string> pieces;
    for (const Exchange& exchange : protocol.exchanges) {
        for (const auto& messages : exchange.rounds) {
            pieces.insert(pieces.end(), messages.begin(), messages.end());
        }
    }
    fuzz::Mutations mutations(1000);
    std::size_t on_error = 0;
    for (std::size_t round = 0; round < mutations.rounds; ++round) {
        const std::size_t place = mutations.below(protocol.exchanges.size());
        Exchange changed = protocol.exchanges[place];
        auto& messages = changed.rounds[mutations.below(changed.rounds.size())];
        const auto message = messages.begin() + static_cast<std::ptrdiff_t>(mutations.below(messages.size()));
        const std::size_t choice = mutations.below(8);
        if (choice == 0) {
            messages.erase(message);
        } else if (choice == 1) {
            messages.insert(message, pieces[mutations.below(pieces.size())]);
        } else if (choice != 2) {
            *message = mutations.damaged(*message, pieces);
        }
        const std::string framed = protocol.replies_of(changed);
        const std::string replies = choice == 2 ? mutations.damaged(framed, pieces) : framed;
        const std::string whole = protocol.results(place, replies, replies.size() + 1);
        CHECK(protocol.results(place, replies, 1 + mutations.below(40)) == whole);
        on_error += whole == "bad reply\n" ? 1 : 0;
    }
    CHECK(on_error > mutations.rounds / 10 && on_error < mutations.rounds);
}

/// A message is its type and its body.
inline Protocol postgres_protocol() {
    std::string columns = "T" + big(7, 2);
    for (const int oid : {16, 20, 1700, 701, 17, 17, 1042}) {
        columns += "name" + big(0, 7) + big(oid, 4) + big(0, 8);
    }
    const std::string row = "D" + pg::row({"t", "-5", "1.50", "0.1", "\\x6869", "a\\\\\\101", "ab  "}).substr(5);
    const std::string nulls = "D" + pg::row(Values(7)).substr(5);
    const std::string values = "0 changed, 1, -5, 1.50, 0.1, hi, a\\A, ab";
    const std::string error = "E" + pg::error("0A000").substr(5);
    const std::string selected("CSELECT 2\0", 10), inserted("CINSERT 0 3\0", 12);
    const auto framed = [](const std::vector<std::string>& messages) {
        std::string bytes;
        for (const std::string& message : messages) {
            bytes += message.empty() ? "" : pg::message(message[0], message.substr(1));
        }
        return bytes;
    };
    return {
        [] { return std::make_unique<postgres::ScenarioStatementCodec>("s_", 1); },
        framed,
        {
            {1, 1, {{"1", "2", columns, row, "Nnotice", selected, "ZI"}}, values},
            {1, 1, {{"2", columns, nulls, error, "ZE"}}, "error 0/0A000"},
            {2, 2, {{"1", "2", "n", inserted, "ZT"}}, "3 changed"},
            {3, 0, {{"3", "1", "2", "n", "I", "ZI"}}, "0 changed"},
            {0, 0, {{columns, row, selected, "ZI"}}, values},
            {0, 1, {{"G"}, {std::string("CCOPY 9\0", 8), "ZT"}}, "9 changed"},
            {0,
             1,
             {{"1", "t" + big(1, 2) + big(25, 4), columns, "ZI"}},
             "0 changed, 25, 16, 20, 1700, 701, 17, 17, 1042",
             true},
        },
    };
}

/// A result with a column of each of these types, and one row.
inline std::vector<std::string> mysql_result(const std::vector<int>& types, const std::string& row) {
    std::vector<std::string> messages{little(types.size(), 1)};
    for (const int type : types) {
        my::add_definitions(messages, 1, static_cast<char>(type));
        messages.pop_back();
    }
    messages.insert(messages.end(), {my::kEof, row, my::kEof});
    return messages;
}

inline std::vector<std::string> mysql_prepared(std::size_t columns, std::size_t parameters) {
    std::vector<std::string> messages{'\0' + little(7, 4) + little(columns, 2) + little(parameters, 2) + little(0, 3)};
    my::add_definitions(messages, parameters);
    my::add_definitions(messages, columns);
    return messages;
}

inline Protocol mysql_protocol() {
    using namespace mysql::type;
    const std::string no_nulls(2, '\0');
    const auto numbers = mysql_result({kTiny, kShort, kLong, kLongLong, kFloat, kDouble},
                                      no_nulls + "\xff" + little(2, 2) + little(3, 4) + little(4, 8) +
                                          little(0x3F000000, 4) + little(0x4000000000000000, 8));
    const std::string day = little(2024, 2) + "\2\3";
    const auto others = mysql_result({kDate, kDateTime, kTime, kDecimal, kBlob, kNull},
                                     little(0x8000, 2) + "\4" + day + "\13" + day + "\4\5\6" + little(500, 4) +
                                         "\10\1" + little(2, 4) + "\1\2\3" + "\3" + "1.5" + "\2hi");
    const auto texts = mysql_result({kLong, kDouble, kJson, kBlob}, "\2-7\3" + std::string("1e3") + "\2{}\xfb");
    const std::string ok = std::string("\0\3\0", 3) + little(3, 4);
    return {
        [] { return std::make_unique<mysql::ScenarioStatementCodec>(1); },
        my::reply,
        {
            {1, 1, {mysql_prepared(2, 1), numbers}, "0 changed, -1, 2, 3, 4, 0.5, 2.000000"},
            {1, 1, {others}, "0 changed, 2024-02-03, 2024-02-03 04:05:06.0005, -49:02:03, 1.5, hi, null"},
            {2, 0, {{my::error(1295)}, texts}, "0 changed, -7, 1e3, {}, null"},
            {3, 2, {mysql_prepared(0, 2), {ok}}, "3 changed"},
            {0, 0, {{my::error(1213)}}, "error 1213/HY000"},
        },
    };
}

}  // namespace own_statements
