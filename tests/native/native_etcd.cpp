// etcd's codec: what its replies mean, wherever they are split. The replies are written here, without the codec's help.
#include <cstdio>
#include <string>

#include "etcd_kit.hpp"
#include "network/grpc/server.hpp"

namespace {

using namespace ycsbpy;
using grpc::StatusCode;
using kit::Rig;
using std::string;

// ---- what a server sends

string big_endian(std::size_t value, std::size_t size) {
    string bytes(size, '\0');
    servers::SendBuffer::set_big_endian(bytes.data(), value, size);
    return bytes;
}

string frame(unsigned type, unsigned flags, unsigned stream, const string& payload) {
    return big_endian(payload.size(), 3) + big_endian(type, 1) + big_endian(flags, 1) + big_endian(stream, 4) + payload;
}

string headers(unsigned stream, const http2::hpack::EncodedHeaders& block, bool ends) {
    return frame(1, ends ? 5 : 4, stream, string(http2::as_text(block.bytes())));
}

string body(unsigned stream, const string& message) {
    return headers(stream, grpc::encode_response_headers(), false) +
           frame(0, 0, stream, big_endian(message.size(), 5) + message);
}

string field(unsigned number, const string& bytes) {
    const string size = bytes.size() < 128 ? big_endian(bytes.size(), 1)
                                           : big_endian(bytes.size() | 128, 1) + big_endian(bytes.size() >> 7, 1);
    return big_endian(number << 3 | 2, 1) + size + bytes;
}

const string kGreeting = frame(4, 0, 0, "");
const string kHeader = field(1, "\x18\x07");
const string kYes = "\x10\x01";  // `deleted` and `succeeded`
const string kRecord = R"({"field0":"YQ==","field1":"Yg==","other":"Yw=="})";

string answer(unsigned stream, const string& fields) {
    return body(stream, kHeader + fields) + headers(stream, grpc::trailers(StatusCode::ok), true);
}

string error(unsigned stream, StatusCode code, const char* message) {
    return headers(stream, grpc::trailers_only(code, message), true);
}

string record(const string& key, const string& value = kRecord) {
    return field(2, field(1, "t:" + key) + field(5, value));
}

/// A response in a transaction.
string inner(etcd::Method method, const string& fields) {
    return field(3, field(static_cast<unsigned>(method), fields));
}

string goaway(unsigned last) {
    return frame(7, 0, 0, big_endian(last, 4) + big_endian(0, 4));
}

void start(Rig& rig, OpKind kind, std::size_t rows = 1) {
    rig.feed(kGreeting);
    rig.begin(kind, rows);
}

/// `earlier` are the replies to the requests before the last one.
string result(OpKind kind, const string& last, std::size_t rows = 1, const std::vector<string>& earlier = {},
              const kit::Setup& setup = kit::etcd_setup()) {
    const auto begin = [&](Rig& rig) {
        start(rig, kind, rows);
        for (const string& reply : earlier) {
            CHECK(!rig.sent().empty());
            rig.feed(reply);
        }
        CHECK(!rig.sent().empty() && rig.is_waiting());
    };
    return kit::result_of(setup, begin, last);
}

std::size_t count_of(const string& part, const string& text) {
    std::size_t count = 0;
    for (std::size_t at = text.find(part); at != string::npos; at = text.find(part, at + 1)) {
        ++count;
    }
    return count;
}

// ---- tests

void reads() {
    CHECK(result(OpKind::read, answer(1, record("user0"))) == "ok");
    CHECK(result(OpKind::read, answer(1, "")) == "not_found");
    CHECK(result(OpKind::read, answer(1, record("user0", "[1]"))) == "failed: bad_row");
    CHECK(result(OpKind::scan, answer(1, record("user0") + record("user1"))) == "ok");
    CHECK(result(OpKind::scan, answer(1, "")) == "not_found");
    CHECK(result(OpKind::scan, answer(1, record("user0", "") + record("user1"))) == "failed: bad_row");
    kit::Setup checked = kit::etcd_setup();
    checked.spec.dataintegrity = true;
    CHECK(result(OpKind::read, answer(1, record("user0")), 1, {}, checked) == "failed: wrong_data");
}

void writes() {
    const std::vector<string> found{answer(1, record("user0"))};
    CHECK(result(OpKind::insert, answer(1, "")) == "ok");
    CHECK(result(OpKind::remove, answer(1, kYes)) == "ok");
    CHECK(result(OpKind::remove, answer(1, "")) == "not_found");
    CHECK(result(OpKind::update, answer(1, "")) == "not_found");
    CHECK(result(OpKind::update, answer(3, ""), 1, found) == "ok");
    CHECK(result(OpKind::update, error(3, StatusCode::invalid_argument, "key not found"), 1, found) == "not_found");
    CHECK(result(OpKind::insert, error(1, StatusCode::invalid_argument, "no")) == "failed: INVALID_ARGUMENT no");
}

void an_update_keeps_other_fields_and_is_unknown_only_after_its_read() {
    Rig reading(kit::etcd_setup()), writing(kit::etcd_setup());
    start(reading, OpKind::update);
    reading.lose();
    CHECK(reading.result() == "failed: connection_lost");
    start(writing, OpKind::update);
    writing.feed(answer(1, record("user0")));
    const string sent = writing.sent();
    CHECK(count_of("YQ==", sent) + count_of("Yg==", sent) == 1 && sent.ends_with("\"other\":\"Yw==\"}\x30\x01"));
    writing.lose();
    CHECK(writing.result() == "unknown: connection_lost");
}

void batches() {
    using etcd::Method;
    const string two_reads = answer(1, kYes + inner(Method::range, record("user0")) + inner(Method::range, ""));
    const string third_read = answer(3, kYes + inner(Method::range, record("user2")));
    CHECK(result(OpKind::read, third_read, 3, {two_reads}) == "ok not_found ok");
    const string put = inner(Method::put, "");
    const string written = answer(5, kYes + inner(Method::txn, put) + inner(Method::txn, kYes));
    CHECK(result(OpKind::update, written, 3, {two_reads, third_read}) == "ok not_found not_found");
    CHECK(result(OpKind::insert, error(3, StatusCode::internal, "no"), 3, {answer(1, kYes + put + put)}) ==
          "ok ok failed: INTERNAL no");
    const string deleted = inner(Method::delete_range, "") + inner(Method::delete_range, kYes);
    CHECK(result(OpKind::remove, answer(1, kYes + deleted), 2) == "not_found ok");
    CHECK(result(OpKind::insert, answer(1, kYes + put), 3) == "unknown unknown failed: bad_reply");
    CHECK(result(OpKind::insert, answer(1, kYes + put + put + put), 2) == "unknown unknown: bad_reply");
    CHECK(result(OpKind::insert, answer(1, put + put), 2) == "unknown unknown: bad_reply");
    CHECK(result(OpKind::insert, answer(1, kYes + deleted), 2) == "unknown unknown: bad_reply");
}

void a_batch_puts_each_key_once() {
    kit::Setup setup = kit::etcd_setup();
    setup.spec.recordcount = setup.spec.insertcount = setup.spec.firstinsert = 1;
    Rig rig(setup);
    start(rig, OpKind::update, 3);
    rig.feed(answer(1, record("user0")));
    const string sent = rig.sent();
    CHECK(count_of("other", sent) == 1);
    rig.feed(answer(3, inner(etcd::Method::put, "")));
    CHECK(rig.result() == "ok ok ok");
}

void replies_that_are_not_understood() {
    const string ok = headers(1, grpc::trailers(StatusCode::ok), true);
    CHECK(result(OpKind::read, answer(1, record("user1"))) == "failed: bad_reply");
    CHECK(result(OpKind::read, answer(1, record("user0") + record("user0"))) == "failed: bad_reply");
    CHECK(result(OpKind::scan, answer(1, record("user0") + record("user1") + record("user2"))) == "failed: bad_reply");
    CHECK(result(OpKind::scan, answer(1, record("a"))) == "failed: bad_reply");
    CHECK(result(OpKind::insert, body(1, "") + ok) == "unknown: bad_reply");
    CHECK(result(OpKind::insert, answer(1, "\x12\x7f")) == "unknown: bad_reply");
    CHECK(result(OpKind::insert, error(1, StatusCode::ok, "")) == "unknown: bad_reply");
    CHECK(result(OpKind::insert, answer(3, "")) == "unknown: bad_reply");
    CHECK(result(OpKind::insert, "HTTP/1.1 400 Bad Request\r\n\r\n") == "unknown: bad_reply");
    const string huge = headers(1, grpc::encode_response_headers(), false) + frame(0, 0, 1, big_endian(0xFFFFFFFF, 5));
    CHECK(result(OpKind::read, huge) == "failed: bad_reply");
    CHECK(result(OpKind::insert, frame(3, 0, 1, big_endian(2, 4))) == "unknown: connection_lost");
}

/// Whether the insert begins again after this reply, and so is not settled and not written.
bool begins_again(const string& reply, std::uint32_t restarts = 0) {
    Rig rig(kit::etcd_setup());
    start(rig, OpKind::insert);
    rig.call().redirects = restarts;
    CHECK(!rig.sent().empty());
    rig.feed(reply);
    CHECK(rig.is_closed() && rig.call().rows[0].outcome == kit::Outcome::failed);
    return rig.call().finished_row_count() == 0;
}

void a_session_ends_after_its_calls() {
    const string old_token = error(1, StatusCode::unauthenticated, "invalid auth token");
    CHECK(begins_again(old_token) && !begins_again(old_token, 8));
    CHECK(begins_again(goaway(0)) && !begins_again(goaway(0), 8));
    Rig rig(kit::etcd_setup());
    start(rig, OpKind::insert);
    CHECK(!rig.sent().empty());
    rig.feed(goaway(1));
    CHECK(!rig.is_closed() && !rig.session().can_start_operation());
    rig.feed(answer(1, ""));
    CHECK(rig.is_closed() && rig.result() == "ok");
}

void a_server_must_greet() {
    Rig rig(kit::etcd_setup());
    CHECK(!rig.session().can_start_operation());
    rig.session().on_periodic_timer(5'000'000'000);
    rig.session().on_periodic_timer(7'000'000'000);
    CHECK_THROWS(servers::ConnectionLost, rig.session().on_periodic_timer(7'250'000'000));
    rig.feed(kGreeting);
    rig.session().on_periodic_timer(99'000'000'000);
    CHECK(rig.session().can_start_operation());
}

}  // namespace

int main() {
    reads();
    writes();
    an_update_keeps_other_fields_and_is_unknown_only_after_its_read();
    batches();
    a_batch_puts_each_key_once();
    replies_that_are_not_understood();
    a_session_ends_after_its_calls();
    a_server_must_greet();
    std::puts("ok");
}
