// The codecs of MySQL and PostgreSQL. `result_of` splits each reply at every byte.
#include <cstdio>
#include <string>

#include "own_statements_cases.hpp"
#include "sql_kit.hpp"

using namespace kit;

namespace {

const Values kRight{"user0:field0", "user0:field1"};

Setup checked(Setup setup) {
    setup.spec.dataintegrity = true;
    return setup;
}

std::string result(const Setup& setup, OpKind kind, std::size_t rows, const std::string& replies) {
    return result_of(setup, [=](Rig& rig) { rig.begin(kind, rows); }, replies);
}

/// With batches, nothing is prepared in advance, and rows end with their key.
void mysql_batches() {
    const Setup setup = sql_setup<mysql::Session>(true, 64);
    const std::string update = my::prepared(0, 2);
    CHECK(result(setup, OpKind::update, 1, update + my::ok(1)) == "ok");
    CHECK(result(setup, OpKind::update, 1, update + my::ok(0)) == "not_found");
    CHECK(result(setup, OpKind::update, 1, update + my::reply({my::error(1205)})) == "failed: 1205/HY000");
    CHECK(result(setup, OpKind::update, 1, my::reply({my::error(1146)})) == "failed: 1146/HY000");
    CHECK(result(setup, OpKind::update, 1, update.substr(0, 9)) == "failed: connection_lost");
    CHECK(result(setup, OpKind::update, 1, update) == "unknown: connection_lost");
    CHECK(result(setup, OpKind::update, 1, update + my::ok(1, 10)) == "unknown: bad_reply");
    CHECK(result(setup, OpKind::update, 1, update + my::ok(1, 3)) == "unknown: not_committed");
    CHECK(result(setup, OpKind::update, 1, update + my::rows(1, {})) == "unknown: bad_reply");
    CHECK(result(setup, OpKind::update, 1, my::prepared(0, 3)) == "failed: bad_reply");

    const std::string two = my::prepared(0, 6) + my::ok(2);
    CHECK(result(setup, OpKind::insert, 3, two + my::prepared(0, 3) + my::ok(2)) == "ok ok ok");
    CHECK(result(setup, OpKind::insert, 2, my::prepared(0, 6) + my::ok(1)) == "failed failed: fewer_rows");
    CHECK(result(setup, OpKind::insert, 3, my::prepared(0, 6)) == "unknown unknown failed: connection_lost");
    CHECK(result(setup, OpKind::remove, 2, my::prepared(0, 2) + my::ok(1)) == "not_found ok");

    const std::string read = my::prepared(3, 2);
    CHECK(result(setup, OpKind::read, 2, read + my::rows(3, {{"a", {}, "user1"}})) == "not_found ok");
    CHECK(result(setup, OpKind::read, 2, read + my::rows(3, {{"a", "b", "other"}})) == "not_found not_found");
    CHECK(result(setup, OpKind::scan, 1, read + my::rows(3, {{"a", "b", "c"}, {"a", "b", "d"}})) == "ok");
    CHECK(result(setup, OpKind::scan, 1, read + my::rows(3, {})) == "not_found");
}

void mysql_reads() {
    const Setup setup = checked(sql_setup<mysql::Session>(false, 64));
    const auto read = [&](const std::string& replies) {
        const auto begin = [](Rig& rig) {
            CHECK(!rig.session().can_start_operation() && rig.sent().ends_with("SELECT 1 field0 field1"));
            rig.feed(my::prepared(2, 1));
            rig.begin(OpKind::read);
            CHECK(rig.sent() ==
                  little(20, 4) + "\x17" + little(7, 5) + little(1, 5) + "\1" + little(253, 2) + "\5user0");
        };
        return result_of(setup, begin, replies);
    };
    CHECK(read(my::rows(2, {kRight})) == "ok");
    CHECK(read(my::rows(2, {})) == "not_found");
    CHECK(read(my::rows(2, {{"user0:field0", "user0:field2"}})) == "failed: wrong_data");
    CHECK(read(my::rows(2, {{"user0:field0", {}}})) == "failed: wrong_data");
    CHECK(read(my::rows(2, {kRight}, my::error(1317))) == "failed: 1317/HY000");
    CHECK(read(my::rows(2, {kRight}, "\xfe")) == "failed: bad_reply");
    CHECK(read(my::rows(2, {kRight}, "\xfe" + little(0, 2) + little(3, 2))) == "failed: not_committed");
    CHECK(read(my::rows(2, {{"user0:field0"}})) == "failed: bad_reply");
    CHECK(read(my::rows(2, {kRight}, my::kEof, 3)) == "failed: bad_reply");  // integers
    CHECK(read(my::rows(3, {})) == "failed: bad_reply");
    CHECK(read(my::ok(1)) == "failed: bad_reply");
    std::string reordered = my::rows(2, {kRight});
    reordered[3] = 2;
    CHECK(read(reordered) == "failed: bad_reply");
}

/// A message of exactly one full packet is followed by an empty one.
void mysql_long_messages() {
    constexpr std::size_t kFull = 0xFFFFFF;
    Setup setup = sql_setup<mysql::Session>(true, 64);
    setup.spec.fieldlength = kFull - 26;
    Rig rig(setup);
    rig.begin(OpKind::update);
    rig.sent();
    rig.feed(my::prepared(0, 2));
    const std::string sent = rig.sent();
    CHECK(sent.size() == kFull + 8 && sent.starts_with(little(kFull, 4)) &&
          sent.ends_with("user0" + little(1 << 24, 4)));
    std::string ok = my::ok(1);
    ok[3] = 2;
    rig.feed(ok);
    CHECK(rig.result() == "ok");

    rig.begin(OpKind::read);
    rig.feed(my::prepared(3, 1));
    for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
        CHECK(!rig.is_closed());
        rig.feed(little(sequence << 24 | kFull, 4) + std::string(kFull, 'x'));
    }
    CHECK(rig.result() == "failed: bad_reply");
}

void mysql_forgets_the_oldest_statement() {
    Rig rig(sql_setup<mysql::Session>(true, 1));
    rig.begin(OpKind::remove);
    rig.feed(my::prepared(0, 1) + my::ok(1));
    rig.sent();
    rig.begin(OpKind::read);
    CHECK(rig.sent().starts_with(little(5, 4) + "\x19" + little(7, 4)));
}

void postgres_results() {
    const Setup setup = sql_setup<postgres::Session>(true, 64);
    const auto update = [&](const std::string& replies) { return result(setup, OpKind::update, 1, replies); };
    const std::string updated = pg::kBound + pg::complete("UPDATE 1");
    CHECK(update(updated + pg::kReady) == "ok");
    CHECK(update(pg::message('N', "x") + updated + pg::message('S', "y") + pg::kReady) == "ok");
    CHECK(update(pg::kBound + pg::complete("UPDATE 0") + pg::kReady) == "not_found");
    CHECK(update(updated) == "unknown: connection_lost");
    CHECK(update(updated + pg::error("40001") + pg::kReady) == "failed: 0/40001");
    CHECK(update(updated + pg::error("57P01", "FATAL")) == "unknown: connection_lost");
    CHECK(update(updated + pg::message('Z', "T")) == "unknown: not_committed");
    CHECK(update(pg::error("42P01") + pg::kReady) == "failed: 0/42P01");
    CHECK(update(pg::kBound + pg::kReady) == "unknown: bad_reply");
    CHECK(update(pg::kBound + pg::complete("DELETE 1") + pg::kReady) == "unknown: bad_reply");
    CHECK(update(pg::kBound + pg::complete("UPDATE x") + pg::kReady) == "unknown: bad_reply");
    CHECK(update(pg::kBound + pg::row({}) + pg::complete("UPDATE 1") + pg::kReady) == "unknown: bad_reply");
    CHECK(update("D" + big(0x7FFFFFFF, 4)) == "unknown: bad_reply");
    CHECK(update("HTTP/1.1 400 Bad Request") == "unknown: bad_reply");

    const auto read = [&](const std::string& rows) {
        return result(checked(setup), OpKind::read, 1, pg::kBound + rows + pg::complete("SELECT 1") + pg::kReady);
    };
    CHECK(read(pg::row({kRight[0], kRight[1], "user0"})) == "ok");
    CHECK(read(pg::row({kRight[0], {}, "user0"})) == "failed: wrong_data");
    CHECK(read(pg::row(kRight)) == "failed: bad_reply");
    const std::string row = pg::row({"a", "b", "c"});
    CHECK(result(setup, OpKind::scan, 1, pg::kBound + row + row + row) == "failed: bad_reply");
}

/// The types of the messages in a request.
std::string types(const std::string& request) {
    std::string all;
    for (servers::Reader reader(request); !reader.empty(); reader.read_bytes(reader.read_big_endian(4) - 4)) {
        all += static_cast<char>(reader.read_byte());
    }
    return all;
}

void postgres_prepares_once_unless_it_is_behind_a_pooler() {
    const std::string deleted = pg::complete("DELETE 1") + pg::kReady;
    for (const std::size_t max_prepared : {0, 1}) {
        Rig rig(sql_setup<postgres::Session>(true, max_prepared));
        rig.begin(OpKind::remove);
        const std::string first = rig.sent();
        CHECK(types(first) == "PBES" && (first.find("s_1") != std::string::npos) == (max_prepared != 0));
        rig.feed(pg::kBound + deleted);
        rig.begin(OpKind::remove);
        CHECK(types(rig.sent()) == (max_prepared != 0 ? "BES" : "PBES"));
        rig.feed(pg::error("42501") + pg::kReady);
        rig.begin(OpKind::read);
        CHECK(types(rig.sent()) == (max_prepared != 0 ? "CPBES" : "PBES"));
    }
}

void postgres_prepares_a_stale_statement_again() {
    Rig rig(sql_setup<postgres::Session>(false, 64));
    CHECK(types(rig.sent()) == "PS");
    rig.feed(pg::message('1') + pg::kReady);
    rig.begin(OpKind::read);
    CHECK(types(rig.sent()) == "BES");
    rig.feed(pg::error("0A000") + pg::kReady);
    rig.begin(OpKind::read);
    CHECK(types(rig.sent()) == "PBES");
}

}  // namespace

int main() {
    mysql_batches();
    mysql_reads();
    mysql_long_messages();
    mysql_forgets_the_oldest_statement();
    postgres_results();
    postgres_prepares_once_unless_it_is_behind_a_pooler();
    postgres_prepares_a_stale_statement_again();
    own_statements::fuzz_protocol(own_statements::postgres_protocol());
    own_statements::fuzz_protocol(own_statements::mysql_protocol());
    std::puts("ok");
}
