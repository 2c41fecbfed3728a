// Tests of kvproto, the Region cache, the classification of errors, pauses and updated rows, for the sanitizers.
#include <algorithm>
#include <cstdio>
#include <cstring>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "check.hpp"
#include "tikv/kvproto/commands.hpp"
#include "tikv/kvproto/context.hpp"
#include "tikv/kvproto/region_error.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/regions/memcomparable.hpp"
#include "tikv/regions/retry_verdict.hpp"
#include "tikv/worker/row_check.hpp"
#include "tikv/worker/row_update.hpp"

using namespace ycsbpy;

namespace {

std::string from_hex(std::string_view hex) {
    std::string bytes;
    for (std::size_t i = 0; i + 1 < hex.size(); i += 2) {
        bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
    }
    return bytes;
}

std::string_view text(const http2::Buffer& buffer) {
    return http2::as_text(buffer.view());
}

// Known bytes that go-ycsb sends and receives, encoded by protobuf's library.

const std::string kContext = from_hex("08021204080110011a040803100170b0ea01");

void test_varints() {
    for (unsigned bits = 1; bits <= 64; ++bits) {
        for (const std::uint64_t value : {std::uint64_t{1} << (bits - 1), ~std::uint64_t{0} >> (64 - bits)}) {
            char room[10];
            const std::string_view bytes(room, kvproto::write_varint(room, value));
            CHECK(bytes.size() == kvproto::varint_size(value));
            kvproto::Reader whole(bytes);
            CHECK(whole.varint() == value && whole.good() && whole.done());
            kvproto::Reader truncated(bytes.substr(0, bytes.size() - 1));
            CHECK(truncated.varint() == 0 && !truncated.good());
        }
    }
    for (const std::string& too_long : {from_hex("ffffffffffffffffff02"), from_hex("8080808080808080808000")}) {
        kvproto::Reader reader(too_long);
        CHECK(reader.varint() == 0 && !reader.good());
    }
}

void test_context() {
    kvproto::RequestContextFields spec;
    spec.region_id = 2;
    spec.epoch = {1, 1};
    spec.peer = {3, 1, kvproto::PeerRole::voter, false};
    spec.max_execution_duration_ms = 30000;
    CHECK(kvproto::encode_context(spec) == kContext);
    spec.is_retry = true;
    spec.api_version = 2;
    spec.keyspace_id = 7;
    CHECK(kvproto::encode_context(spec) == kContext + from_hex("a00101a80102800207"));
}

void test_batch() {
    http2::Buffer batch;
    char* const value = kvproto::commands::raw_put(batch, kContext, {"k", "1"}, 2);
    std::memcpy(value, "v1", 2);
    kvproto::commands::raw_get_or_delete(batch, kvproto::Command::raw_get, kContext, {"", "k1"});
    kvproto::commands::append_request_ids(batch, {0, 1});
    const std::string golden = from_hex(
        "0a1e7a1c0a1208021204080110011a040803100170b0ea0112026b311a0276310a1a6a180a1208021204080110011a0408031001"
        "70b0ea0112026b3112020001");
    CHECK(text(batch) == golden);
    http2::Buffer others;
    kvproto::commands::raw_get_or_delete(others, kvproto::Command::raw_delete, "", {"t:", "k"});
    kvproto::commands::raw_scan(others, "", {"t:", "a"}, 300, "t;");
    kvproto::commands::append_request_ids(others, {1ULL << 40});
    CHECK(text(others) == from_hex("0a0a8a01070a001203743a6b"
                                   "0a119a010e0a001203743a6118ac023a02743b"
                                   "1206808080808020"));
}

/// Column family, time to live and many rows, as encoded by protobuf's library. The order of fields may differ.
void test_options() {
    const kvproto::RawKvOptions options{"lock", 300};
    http2::Buffer batch;
    const std::vector<kvproto::KeyWithTablePrefix> keys{{"t:", "a"}, {"t:", "b"}};
    const auto key_at = [&](std::size_t i) { return keys[i]; };
    const std::string values[] = {"v1", ""};
    kvproto::commands::raw_batch_get_or_delete(batch, kvproto::Command::raw_batch_get, "", 2, key_at, options);
    kvproto::commands::raw_batch_put(
        batch, "", 2, key_at, [&](std::size_t i) { return values[i].size(); },
        [&](std::size_t i, char* out) { return std::copy(values[i].begin(), values[i].end(), out); }, options);
    kvproto::commands::raw_batch_get_or_delete(batch, kvproto::Command::raw_batch_delete, "", 1, key_at, options);
    *kvproto::commands::raw_put(batch, "", keys[0], 1, options) = 'v';
    kvproto::commands::append_request_ids(batch, {1});
    CHECK(text(batch) == from_hex("0a1472120a001203743a611203743a621a046c6f636b"
                                  "0a268201230a0012091203743a611a02763112071203743a621a00"
                                  "1a046c6f636b20ac023202ac02"
                                  "0a1092010d0a001203743a611a046c6f636b"
                                  "0a157a130a001203743a6122046c6f636b28ac021a0176"
                                  "120101"));
}

void test_memcomparable() {
    const auto is = [](std::string_view key, std::string_view hex) {
        std::string back;
        return tikv::encode_memcomparable(key) == from_hex(hex) && tikv::decode_memcomparable(from_hex(hex), back) &&
               back == key;
    };
    CHECK(is("", "0000000000000000f7"));
    CHECK(is("a", "6100000000000000f8"));
    CHECK(is("12345678", "3132333435363738ff0000000000000000f7"));
    CHECK(is(std::string("x\0\0\0", 4), "7800000000000000fb"));
    CHECK(is(std::string("r\0\0\1", 4), "7200000100000000fb"));
    std::string key;
    for (const char* hex :
         {"", "00", "61000000000000f8", "6100000000000000f6", "6100000000000001f8", "6162000000000000f8",
          "3132333435363738ff", "6100000000000000f800", "0000000000000000f70000000000000000f7"}) {
        CHECK(!tikv::decode_memcomparable(from_hex(hex), key));
    }
    std::uint64_t state = 5;
    std::string last;
    for (int round = 0; round < 5000; ++round) {
        std::string next(mix64(++state) % 20, '\0');
        for (char& c : next) {
            c = static_cast<char>(mix64(++state) % 4 == 0 ? 0 : mix64(state));
        }
        CHECK(tikv::decode_memcomparable(tikv::encode_memcomparable(next), key) && key == next);
        CHECK((last < next) == (tikv::encode_memcomparable(last) < tikv::encode_memcomparable(next)));
        last = next;
    }
}

void test_answers() {
    kvproto::BatchResponseReader reader;
    std::map<std::uint64_t, kvproto::Response> found;
    const auto take = [&](std::uint64_t id, const kvproto::Response& response) { found[id] = response; };
    const std::string both = from_hex("0a027a000a066a041a02763112020001");
    CHECK(reader.read(both, take));
    CHECK(found.size() == 2 && found[0].command == 15 && found[1].command == 13 && found[1].value == "v1");
    CHECK(!found[0].has_region_error && found[0].error.empty());
    found.clear();
    CHECK(reader.read(from_hex("1202050710010a027a000a046a022001") + from_hex("1804"), take) ==
          false);  // 3 ids, 2 answers
    found.clear();
    CHECK(reader.read(from_hex("12020507"
                               "0a027a00"
                               "0a046a022001"
                               "1804"
                               "f2ff0300"),
                      take));  // ids first, unknown fields
    CHECK(found.at(5).command == 15 && found.at(7).not_found);
    found.clear();
    CHECK(reader.read(from_hex("0a000a027a00"
                               "10031004"),
                      take));  // an answer without a command; ids not packed
    CHECK(found.at(3).command == 0 && found.at(4).command == 15);
}

void test_hostile_bytes() {
    const std::string both = from_hex("0a027a000a066a041a02763112020001");
    kvproto::BatchResponseReader reader;
    const auto ignore = [](std::uint64_t, const kvproto::Response&) {};
    for (std::size_t size = 1; size < both.size(); ++size) {
        const std::vector<char> cut(both.begin(), both.begin() + static_cast<std::ptrdiff_t>(size));  // for ASan
        static_cast<void>(reader.read({cut.data(), cut.size()}, ignore));
    }
    for (const char* hex : {"0affffffffffffffffff01", "0a7f", "00", "0b", "0c", "ffffffffffffffffffff", "0a80", "12ff",
                            "0a047a020a7f", "0a066a041a7f0000", "0a0a7a080a06120412027fff", "09000000", "0d0000"}) {
        CHECK(!reader.read(from_hex(hex), ignore));
    }
    std::uint64_t state = 1;
    for (int round = 0; round < 20'000; ++round) {
        std::vector<char> noise(mix64(++state) % 40);
        for (char& c : noise) {
            c = static_cast<char>(mix64(++state));
        }
        const std::string_view bytes{noise.data(), noise.size()};
        static_cast<void>(reader.read(bytes, ignore));
        kvproto::RegionError error;
        static_cast<void>(kvproto::read_region_error(bytes, error));
        kvproto::Region region;
        static_cast<void>(kvproto::read_region(bytes, region));
    }
}

void test_pairs() {
    const std::string body = from_hex(
        "1208"
        "12026b31"
        "1a027631"
        "1206"
        "0a00"
        "12026b32"
        "12020a7f");
    kvproto::Response response;
    CHECK(kvproto::read_response_body(19, std::string_view(body).substr(0, body.size() - 4), response));
    std::string seen;
    CHECK(kvproto::for_each_pair(response, [&](const kvproto::KvPair& pair) {
        seen += std::string(pair.key) + "=" + std::string(pair.value) + (pair.has_error ? "!" : "") + " ";
    }));
    CHECK(seen == "k1=v1 k2=! ");
    CHECK(kvproto::read_response_body(19, body, response));
    CHECK(!kvproto::for_each_pair(response, [](const kvproto::KvPair&) {}));
}

void test_region_errors() {
    const std::string not_leader = from_hex("0a160a0a6e6f74206c656164657212080802120408071004");
    const std::string epoch = from_hex("0a190a0565706f63682a100a0e08022204080110012a0408031001");
    kvproto::Response response;
    CHECK(kvproto::read_response_body(13, not_leader, response));
    CHECK(response.has_region_error);
    kvproto::RegionError error;
    CHECK(kvproto::read_region_error(response.region_error, error));
    CHECK(error.kind == kvproto::RegionErrorKind::not_leader && error.message == "not leader");
    CHECK(error.leader.id == 7 && error.leader.store_id == 4);
    CHECK(kvproto::read_response_body(13, epoch, response));
    error = {};
    CHECK(kvproto::read_region_error(response.region_error, error));
    CHECK(error.kind == kvproto::RegionErrorKind::epoch_not_match && error.current.size() == 1);
    CHECK(error.current[0].id == 2 && error.current[0].epoch.version == 1 && error.current[0].peers[0].id == 3);
    error = {};
    CHECK(kvproto::read_region_error(from_hex("32050a0162100a"), error));
    CHECK(error.kind == kvproto::RegionErrorKind::server_is_busy && error.backoff_ms == 10);
    error = {};
    CHECK(kvproto::read_region_error(from_hex("0a0178"
                                              "ba0600"),
                                     error));  // field 103: newer than we are
    CHECK(error.kind == kvproto::RegionErrorKind::message_only);
    CHECK(kvproto::kRegionErrorNames[static_cast<std::size_t>(kvproto::RegionErrorKind::undetermined_result)] ==
          "undetermined_result");
}

void test_verdicts() {
    using enum kvproto::RegionErrorKind;
    CHECK(tikv::retry_verdict_for(raft_entry_too_large).write_outcome == tikv::WriteOutcome::always_rejected);
    CHECK(tikv::retry_verdict_for(not_leader).write_outcome == tikv::WriteOutcome::not_applied);
    CHECK(tikv::retry_verdict_for(stale_command).write_outcome == tikv::WriteOutcome::nothing);
    CHECK(tikv::retry_verdict_for(undetermined_result).write_outcome == tikv::WriteOutcome::nothing);
    CHECK(tikv::retry_verdict_for(server_is_busy).next == tikv::RetryAction::long_pause);
    CHECK(tikv::classify_store_error("max key size exceeded, size: 9000, limit: 8192").name == "key_too_large");
    CHECK(tikv::classify_store_error("oh").name == "store_error");
    CHECK(tikv::busy_backoff_ns(30, 1, 0) == 30'000'000 && tikv::busy_backoff_ns(30, 1, 15'000'000) == 45'000'000);
    CHECK(tikv::busy_backoff_ns(0, 1, 7) == tikv::pause_ns(tikv::BackoffKind::busy, 1, 7));
    CHECK(tikv::busy_backoff_ns(~std::uint64_t{0}, 1, ~std::uint64_t{0}) >= 3'600'000'000'000);
    CHECK(tikv::busy_backoff_ns(1, 20, 0) ==
          tikv::pause_ns(tikv::BackoffKind::region, 20, 0));  // the store suggested a shorter pause
    for (std::uint32_t attempt = 1; attempt < 70; ++attempt) {
        for (const tikv::BackoffKind kind : {tikv::BackoffKind::region, tikv::BackoffKind::busy}) {
            const std::int64_t least = tikv::pause_ns(kind, attempt, 0);
            const std::int64_t most = tikv::pause_ns(kind, attempt, static_cast<std::uint64_t>(least));
            CHECK(least > 0 && most == 2 * least && most <= 10'000'000'000);
        }
    }
}

std::string row_of(std::initializer_list<std::pair<int, std::string>> fields) {
    std::string row(256, '\0');
    char* out = row.data();
    for (const auto& [column, value] : fields) {
        out = row::write_header(column, value.size(), out);
        std::memcpy(out, value.data(), value.size());
        out += value.size();
    }
    row.resize(static_cast<std::size_t>(out - row.data()));
    return row;
}

std::string changed_row(std::string_view row, engine::RowLayout& layout, const std::vector<FieldValueSpec>& plans) {
    const engine::RowUpdate update(row, layout, plans);
    std::vector<char> out(update.size());  // exactly, for ASan
    update.write(out.data(), [](const FieldValueSpec& plan, char* place) {
        std::memset(place, 'N', plan.length);
        return place + plan.length;
    });
    return std::string(out.begin(), out.end());
}

void test_row_update() {
    engine::RowLayout layout;
    const auto changed = [&](std::string_view row, const std::vector<FieldValueSpec>& plans) {
        return changed_row(row, layout, plans);
    };
    const std::string old = row_of({{0, "zero"}, {1, ""}, {9, "kept"}});
    CHECK(changed(old, {{0, 0, 2}}) == row_of({{0, "NN"}, {1, ""}, {9, "kept"}}));
    CHECK(changed(old, {{0, 1, 70}}) == row_of({{0, "zero"}, {1, std::string(70, 'N')}, {9, "kept"}}));
    CHECK(changed(old, {{0, 9, 0}}) == row_of({{0, "zero"}, {1, ""}, {9, ""}}));
    CHECK(changed(old, {{0, 5, 1}}) == row_of({{0, "zero"}, {1, ""}, {5, "N"}, {9, "kept"}}));
    CHECK(changed(row_of({{9, "kept"}, {0, "zero"}}), {{0, 9, 1}}) == row_of({{0, "zero"}, {9, "N"}}));
    CHECK(changed(old, {{0, 5, 3}, {0, 1, 1}}) == row_of({{0, "zero"}, {1, "N"}, {5, "NNN"}, {9, "kept"}}));
    CHECK(changed(std::string(1, '\0'), {}) == std::string(1, '\0'));
    CHECK(changed(std::string(1, '\0'), {{0, 0, 1}}) == row_of({{0, "N"}}));

    const auto with_named = [&](std::string_view row, const std::string& given) {
        const std::vector<FieldValueSpec> plans{{0, row::kFirstNamedColumn, static_cast<std::uint32_t>(given.size())}};
        const engine::RowUpdate update(row, layout, plans, given);
        std::vector<char> out(update.size());
        update.write(out.data(),
                     [&](const FieldValueSpec&, char* place) { return std::ranges::copy(given, place).out; });
        return std::string(out.begin(), out.end());
    };
    constexpr int kFirstNamedColumn = row::kFirstNamedColumn;
    const auto named = [](const char* name, const char* value) {
        return name + (row::kEndOfName + std::string(value));
    };
    const std::string cart = row_of({{0, named("car", "in a column")}, {kFirstNamedColumn + 7, named("cart", "old")}});
    CHECK(with_named(cart, named("cart", "new")) ==
          row_of({{0, named("car", "in a column")}, {kFirstNamedColumn + 7, named("cart", "new")}}));
    CHECK(with_named(cart, named("car", "new")) == cart + row_of({{kFirstNamedColumn + 8, named("car", "new")}}));
}

/// Check that a row has the same problem, and gets the same update, whichever row was read before it.
void check_row_after(std::string_view earlier, std::string_view later) {
    const std::vector<char> exact(later.begin(), later.end());  // for ASan
    const std::string_view row(exact.data(), exact.size());
    engine::RowLayout fresh;
    engine::RowLayout used;
    static_cast<void>(engine::row_decode_error(earlier, used));
    const std::string problem = engine::row_decode_error(row, fresh);
    CHECK(engine::row_decode_error(row, used) == problem);
    CHECK(engine::row_decode_error(row, used) == problem);  // and after itself
    if (problem.empty()) {
        CHECK(changed_row(row, used, {{0, 1, 3}}) == changed_row(row, fresh, {{0, 1, 3}}));
    }
}

void test_row_layout() {
    const std::string usual = row_of({{0, "zero"}, {1, std::string(64, 'x')}, {2, "last"}});
    engine::RowLayout layout;
    CHECK(engine::row_decode_error(usual, layout).empty());
    CHECK(engine::row_decode_error(usual.substr(0, 8) + '\x09' + usual.substr(9), layout) ==
          "row: no a column's number (0x08), at byte 8");

    const std::string short_end = row_of({{0, "zero"}, {1, "a"}});
    const std::string long_header = row_of({{1 << 30, "far"}, {1, "not in order"}});
    for (const std::string& row : {usual, short_end, long_header, std::string(1, row::kEmptyRow)}) {
        for (std::size_t at = 0; at != row.size(); ++at) {
            check_row_after(row, row.substr(0, at));
            for (int bit = 0; bit != 8; ++bit) {
                std::string other = row;
                other[at] = static_cast<char>(other[at] ^ (1 << bit));
                check_row_after(row, other);
                check_row_after(other, row);
            }
        }
    }
}

}  // namespace

int main() {
    test_varints();
    test_context();
    test_batch();
    test_options();
    test_memcomparable();
    test_answers();
    test_hostile_bytes();
    test_pairs();
    test_region_errors();
    test_verdicts();
    test_row_update();
    test_row_layout();
    std::puts("ok");
    return 0;
}
