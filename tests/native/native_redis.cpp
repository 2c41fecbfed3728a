// The codec of Redis, and the JSON of records. `result_of` splits each reply at every byte.
#include <cstdio>
#include <string>

#include "own_replies_cases.hpp"
#include "redis_kit.hpp"

using namespace kit;

namespace {

std::string text(const std::string& bytes) {
    return "$" + std::to_string(bytes.size()) + "\r\n" + bytes + "\r\n";
}

std::string texts(const CodecArgs& args) {
    std::string reply = "*" + std::to_string(args.size()) + "\r\n";
    for (const std::string& word : args) {
        reply += text(word);
    }
    return reply;
}

std::string count(int number) {
    return ":" + std::to_string(number) + "\r\n";
}

const std::string kNil = "$-1\r\n";
const std::string kOk = "+OK\r\n";
const std::string kFull = "-OOM no memory\r\n";
const std::string kNames = texts({"field0", "field1"});
/// What `dataintegrity` writes to user0.
const std::string kRecord = R"({"field0":"dXNlcjA6ZmllbGQw","field1":"dXNlcjA6ZmllbGQx"})";

Setup checked(Setup setup) {
    setup.spec.dataintegrity = true;
    return setup;
}

std::string result(const Setup& setup, OpKind kind, const std::string& replies, std::size_t rows = 1) {
    return result_of(setup, [=](Rig& rig) { rig.begin(kind, rows); }, replies);
}

void replies_that_are_not_understood() {
    for (const bool is_hash : {true, false}) {
        for (const std::string reply : {"HTTP/1.1 400\r\n", "_\r\n", "*-1\r\n", "*1\r\n:1\r\n", "*1\r\n*0\r\n",
                                        "$-2\r\n", "$\r\n", "$1\r\nab\r\n", "$1x\r\n", "$99999999999999999999\r\n",
                                        "*9999999999\r\n", ":3\r\n", ":-1\r\n", ":1\rx", "+QUEUED\r\n"}) {
            CHECK(result(redis_setup(is_hash), OpKind::read, reply) == "failed: bad_reply");
            CHECK(result(redis_setup(is_hash), OpKind::insert, reply) == "unknown: bad_reply");
            CHECK(result(redis_setup(is_hash), OpKind::remove, reply) == "unknown: bad_reply");
        }
    }
    Rig endless(redis_setup(true));
    endless.begin(OpKind::read);
    endless.feed("-" + std::string(100'000, 'x'));
    CHECK(endless.result() == "failed: bad_reply");

    Rig unasked(redis_setup(true));
    unasked.feed(kOk);
    CHECK(unasked.is_closed());
}

void reads_of_hashes() {
    Setup setup = checked(redis_setup(true));
    const auto read = [&](const std::string& replies) { return result(setup, OpKind::read, replies); };
    CHECK(read(texts({"field1", "user0:field1", "field0", "user0:field0"})) == "ok");
    CHECK(read(texts({"field0", "user0:field0", "field1", "user0:field0"})) == "failed: wrong_data");
    CHECK(read(texts({"field0", "user0:field0"})) == "failed: wrong_data");
    CHECK(read(texts({"field0"})) == "failed: bad_reply");
    CHECK(read("*2\r\n" + text("field0") + kNil) == "failed: bad_reply");
    CHECK(read("-WRONGTYPE it is a list\r\n") == "failed: WRONGTYPE");

    setup.spec.dataintegrity = false;
    CHECK(read(texts({})) == "not_found");
    setup.spec.readallfields = false;
    CHECK(read(texts({""})) == "ok");
    CHECK(read("*1\r\n" + kNil + count(1)) == "ok");
    CHECK(read("*1\r\n" + kNil + count(0)) == "not_found");
    CHECK(result(setup, OpKind::remove, count(1) + kFull + count(0), 3) == "ok failed not_found: OOM");
}

void inserts_of_hashes() {
    const Setup setup = checked(redis_setup(true));
    const auto insert = [&](const std::string& replies) { return result(setup, OpKind::insert, replies); };
    const std::string wider = texts({"field0", "old", "field1"});
    CHECK(insert(count(2) + kNames) == "ok");
    CHECK(insert(count(2) + "-NOPERM hkeys\r\n") == "ok");
    CHECK(insert(count(0) + "-NOPERM hkeys\r\n") == "unknown: NOPERM");
    CHECK(insert(count(2) + wider + count(1)) == "ok");
    CHECK(insert(count(0) + wider + "-NOPERM hdel\r\n") == "unknown: NOPERM");
    CHECK(result(setup, OpKind::insert, kFull + texts({}) + count(2) + kNames, 2) == "failed ok: OOM");

    Rig rig(setup);
    rig.begin(OpKind::insert);
    rig.feed(count(2) + kNames);
    static_cast<void>(rig.sent());
    rig.begin(OpKind::insert);
    CHECK(rig.sent() == texts({"HSET", "t/user101", "field0", "user101:fiel", "field1", "user101:fiel"}));
    rig.feed(count(1));
    CHECK(rig.sent() == texts({"HKEYS", "t/user101"}));
    rig.feed(wider);
    CHECK(rig.sent() == texts({"HDEL", "t/user101", "old"}));
}

void updates_of_hashes() {
    Setup setup = redis_setup(true);
    const auto update = [&](const std::string& replies) { return result(setup, OpKind::update, replies); };
    const std::string undone = count(1) + count(1);
    CHECK(update(count(0)) == "ok");
    CHECK(update(kFull) == "failed: OOM");
    CHECK(update(count(1)) == "unknown: connection_lost");
    CHECK(update(count(1) + "-NOPERM hdel\r\n") == "unknown: NOPERM");
    CHECK(update(undone) == "failed: connection_lost");
    CHECK(update(undone + count(0)) == "not_found");
    CHECK(update(undone + count(1) + count(1) + count(0)) == "not_found");  // another client undoes its update
    CHECK(update(undone + count(2) + count(0)) == "not_found");             // it has written all fields

    for (const int length : {1, 2}) {  // the record stays
        Rig patient(setup);
        patient.begin(OpKind::update);
        patient.feed(undone + count(length));
        CHECK(patient.session().receive(count(length), 1'000'000'000) != 0);
        patient.feed(count(1));
        CHECK(patient.sent().find("HLEN\r\n$7\r\nt/user0\r\n*4\r\n$4\r\nHSET") != std::string::npos);
    }

    Rig rig(setup);
    rig.begin(OpKind::update);
    rig.feed(undone + count(0));
    static_cast<void>(rig.sent());
    rig.begin(OpKind::update);
    CHECK(rig.sent() == texts({"HLEN", "t/user1"}));

    setup.spec.recordcount = setup.spec.insertcount = setup.spec.firstinsert = 1;
    setup.spec.fieldnames = {"field0"};
    const std::string twice = count(1) + count(0);
    CHECK(result(setup, OpKind::update, twice + twice + count(0) + count(0), 2) == "not_found not_found");
}

void strings() {
    const Setup setup = checked(redis_setup(false));
    const auto read = [&](const std::string& record) { return result(setup, OpKind::read, text(record)); };
    CHECK(read(kRecord) == "ok");
    CHECK(read(R"( { "a\"\\" : "\/w==", "field1":"dXNlcjA6ZmllbGQx" , "field0":"dXNlcjA6ZmllbGQw" } )") == "ok");
    CHECK(read(R"({"field0":"dXNlcjA6ZmllbGQw","field1":"dXNlcjA6ZmllbGQw"})") == "failed: wrong_data");
    for (const char* other : {"", "[]", "{", R"({"a":1})", R"({"a":"abc"})", R"({"a":"a=bc"})", R"({"a":"",})",
                              R"({"a":"""b":""})", R"({"a\":""})", "{}{}"}) {
        CHECK(read(other) == "failed: bad_row");
    }
    CHECK(result(redis_setup(false), OpKind::read, kNil) == "not_found");
    CHECK(result(setup, OpKind::insert, kOk) == "ok");
    CHECK(result(setup, OpKind::insert, kNil) == "unknown: bad_reply");
    CHECK(result(setup, OpKind::update, text(kRecord) + kOk) == "ok");
    CHECK(result(setup, OpKind::update, text(kRecord) + kNil) == "not_found");
    CHECK(result(setup, OpKind::update, text(kRecord)) == "unknown: connection_lost");
    CHECK(result(setup, OpKind::update, "") == "failed: connection_lost");
    CHECK(result(setup, OpKind::update, kNil + text("no") + kFull, 3) == "not_found failed failed: bad_row");
}

void a_batch_keeps_its_own_changes() {
    Setup setup = checked(redis_setup(false));
    setup.spec.recordcount = setup.spec.insertcount = setup.spec.firstinsert = 1;
    Rig rig(setup);
    rig.begin(OpKind::update, 20);
    CHECK(rig.sent() == texts({"GET", "t/user0"}));
    rig.feed(text(R"({"field0":"","field1":""})"));
    CHECK(rig.sent().ends_with(texts({"SET", "t/user0", kRecord, "XX"})));
}

void redirections() {
    CHECK(redis::HashSlotRoutingTable::slot_of_key("123456789") == 0x31C3 &&
          redis::HashSlotRoutingTable::slot_of_key("a{123456789}b") == 0x31C3);
    CHECK(redis::HashSlotRoutingTable::slot_of_key("a{}b{c}") != redis::HashSlotRoutingTable::slot_of_key("c") &&
          redis::HashSlotRoutingTable::slot_of_key("{{x}}") == redis::HashSlotRoutingTable::slot_of_key("{x"));
    CHECK(result(redis_setup(true), OpKind::update, "-MOVED 1 known:1\r\n") == "failed: MOVED");

    const Setup setup = redis_setup(true, true);
    CHECK(result(setup, OpKind::update, "-MOVED 1 nonsense\r\n") == "failed: MOVED");
    const auto redirect = [](Rig& rig, const std::string& error) {
        static_cast<void>(rig.sent());
        static_cast<void>(rig.session().receive(error, 1));
        const auto ended = std::exchange(rig.session().ended, {});
        CHECK(ended.size() == 1);
        return ended[0].retry_pool;
    };
    Rig rig(setup);
    rig.begin(OpKind::update);
    CHECK(redirect(rig, "-MOVED 1 known:1\r\n") == 7 && rig.call().rows[0].outcome == Outcome::failed);
    rig.session().begin_call(rig.call());
    rig.feed(count(1));
    CHECK(redirect(rig, "-ASK 1 known:1\r\n") == 7 && rig.call().rows[0].outcome == Outcome::unknown);
    rig.session().begin_call(rig.call());
    CHECK(rig.sent().starts_with(texts({"ASKING"}) + "*3\r\n" + text("HDEL")));
    CHECK(redirect(rig, kOk + "-MOVED 1 known:1\r\n") == 7);
    rig.session().begin_call(rig.call());
    CHECK(redirect(rig, "-MOVED 1 known:1\r\n") == servers::kNoPool && rig.call().rows[0].outcome == Outcome::unknown);
}

}  // namespace

int main() {
    replies_that_are_not_understood();
    reads_of_hashes();
    inserts_of_hashes();
    updates_of_hashes();
    strings();
    a_batch_keeps_its_own_changes();
    redirections();
    own_replies::known_replies();
    own_replies::damaged_replies();
    std::puts("ok");
}
