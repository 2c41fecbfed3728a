// Tests ext/common/integrity against a model, and with several threads (under ThreadSanitizer).

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "check.hpp"
#include "common/integrity/strict_data.hpp"

using namespace ycsbpy;
using namespace ycsbpy::integrity;

namespace {

constexpr std::int64_t kUnit = std::int64_t{1} << kTimeShift;

struct Write {
    std::uint64_t record;
    std::uint64_t number;
    std::int64_t began;
    std::int64_t ended;
    bool is_acknowledged;
};

const std::string kFile = std::filesystem::temp_directory_path() / ("ycsbpy-integrity-" + std::to_string(::getpid()));

/// The numbers of the writes that no acknowledged write has followed.
std::set<std::uint64_t> possible(std::vector<Write> writes, std::uint64_t record) {
    std::erase_if(writes, [&](const Write& one) { return one.record != record; });
    std::set<std::uint64_t> all;
    for (const Write& one : writes) {
        const bool is_replaced = std::ranges::any_of(
            writes, [&](const Write& other) { return other.is_acknowledged && other.began > one.ended; });
        if (!one.is_acknowledged || !is_replaced) {
            all.insert(one.number);
        }
    }
    return all;
}

/// The log must contain exactly the writes that may be the last one of their record.
void keeps_the_possible_last_writes(std::uint64_t seed, std::uint64_t records, int count, std::int64_t longest) {
    std::mt19937_64 random(seed);
    std::vector<Write> writes;
    for (int i = 0; i != count; ++i) {
        const std::int64_t began = static_cast<std::int64_t>(random() % 10'000) * 4 * kUnit;
        const std::int64_t length = static_cast<std::int64_t>(random() % static_cast<std::uint64_t>(longest));
        const std::uint64_t number = make_write_id(static_cast<std::uint64_t>(i), PhaseKind::run);
        writes.push_back({100 + random() % records, number, began, began + length * 4 * kUnit, random() % 50 != 0});
    }
    std::ranges::sort(writes, {}, &Write::ended);  // they are logged when they end
    WriteLog log(100, 0);
    for (const Write& one : writes) {
        log.add(one.record, one.number, one.began, one.ended, one.is_acknowledged);
    }
    log.save(kFile, 7, 1, 2);
    MergedWriteLogs expected;
    expected.add(SavedWriteLog(kFile));
    for (std::uint64_t record = 100; record != 100 + records; ++record) {
        std::set<std::uint64_t> kept;
        for (const IntegrityHeader& stamp : expected.possible_last_writes(record).writes) {
            CHECK(stamp.writer == 7 && stamp.record == record);
            kept.insert(stamp.number);
        }
        CHECK(kept == possible(writes, record));
    }
    CHECK(expected.last_logged_record_plus_one() <= 100 + records);
    CHECK(std::filesystem::file_size(kFile) >= 64);
}

void threads_lose_nothing() {
    constexpr std::uint64_t kThreads = 4;
    constexpr std::uint64_t kWrites = 20'000;
    WriteLog log(0, 0);
    std::vector<std::thread> threads;
    for (std::uint64_t thread = 0; thread != kThreads; ++thread) {
        threads.emplace_back([&log, thread] {
            for (std::uint64_t i = 0; i != kWrites; ++i) {
                const auto time = static_cast<std::int64_t>(i) * 4 * kUnit;
                log.add(i * kThreads + thread, i + 1, time, time + kUnit, true);
                log.add(i % 7, (i + 1) * kThreads + thread, time, time + kUnit, true);
            }
        });
    }
    for (std::thread& thread : threads) {
        thread.join();
    }
    log.save(kFile, 1, 1, 2);
    const SavedWriteLog saved(kFile);
    CHECK(saved.last_logged_record_plus_one() == kThreads * kWrites);
    for (std::uint64_t record = 7; record != kThreads * kWrites; ++record) {
        CHECK(saved.last_write_to(record).write_id() == record / kThreads + 1);
    }
    for (std::uint64_t record = 0; record != 7; ++record) {
        CHECK(saved.find_possible_last_writes(record).size() ==
              kThreads - 1);  // each thread has written it last at the same time
    }
}

/// Logs of runs one after the other, and at the same time.
void later_runs_replace_earlier_ones() {
    MergedWriteLogs expected;
    const auto add = [&](std::uint64_t writer, std::int64_t began, std::int64_t ended, bool is_acknowledged) {
        WriteLog log(0, 0);
        log.add(5, 9, 0, kUnit, is_acknowledged);
        log.save(kFile, writer, began, ended);
        expected.add(SavedWriteLog(kFile));
    };
    const auto writers = [&] {
        std::vector<std::uint64_t> all;
        for (const IntegrityHeader& stamp : expected.possible_last_writes(5).writes) {
            all.push_back(stamp.writer);
        }
        return all;
    };
    add(1, 100, 200, true);
    CHECK(writers() == std::vector<std::uint64_t>{1});
    add(3, 300, 500, true);
    CHECK(writers() == std::vector<std::uint64_t>{3});
    add(4, 400, 600, true);  // at the same time as 3
    CHECK((writers() == std::vector<std::uint64_t>{3, 4}));
    add(2, 250, 260, false);  // its outcome is unknown, so it may still take effect
    CHECK((writers() == std::vector<std::uint64_t>{2, 3, 4}));
    CHECK(!expected.possible_last_writes(6).is_written && expected.possible_last_writes(6).writes.empty());
}

std::string row_of(std::size_t fields, std::size_t length) {
    std::string row;
    for (std::size_t field = 0; field != fields; ++field) {
        std::string header(row::header_size(static_cast<std::int64_t>(field), length), '\0');
        row::write_header(static_cast<std::int64_t>(field), length, header.data());
        row += header + std::string(length, static_cast<char>('a' + field));
    }
    return row;
}

void each_changed_byte_is_found() {
    for (const std::size_t length : {32, 33, 100}) {
        std::string row = row_of(3, length);
        write_integrity_header({1, 2, 3}, row.data(), row.size());
        CHECK(read_integrity_header(row) == IntegrityHeader{1, 2, 3});
        for (std::size_t at = 0; at != row.size(); ++at) {
            for (int bit = 0; bit != 8; ++bit) {
                row[at] = static_cast<char>(row[at] ^ (1 << bit));
                CHECK(!read_integrity_header(row));
                row[at] = static_cast<char>(row[at] ^ (1 << bit));
            }
        }
    }
    CHECK(!read_integrity_header(row_of(2, 31)) && !read_integrity_header(std::string(1, row::kEmptyRow)) &&
          !read_integrity_header(""));
}

void bad_files_are_refused() {
    CHECK_THROWS(std::runtime_error, SavedWriteLog(kFile + ".none"));
    WriteLog log(0, 0);
    log.add(1, 5, 0, kUnit, true);
    log.save(kFile, 1, 1, 2);
    const auto size = std::filesystem::file_size(kFile);
    for (std::uintmax_t cut = 0; cut != size; ++cut) {
        std::filesystem::resize_file(kFile, size - cut - 1);
        CHECK_THROWS(std::runtime_error, static_cast<void>(SavedWriteLog(kFile)));
    }
    CHECK_THROWS(std::runtime_error, log.save("/no/such/folder/file", 1, 1, 2));
}

}  // namespace

int main() {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        keeps_the_possible_last_writes(seed, 100, 3000, 100);
        keeps_the_possible_last_writes(seed, 3, 1000, 3000);  // nearly all overlap
        keeps_the_possible_last_writes(seed, 200, 300, 2);
    }
    threads_lose_nothing();
    later_runs_replace_earlier_ones();
    each_changed_byte_is_found();
    bad_files_are_refused();
    std::filesystem::remove(kFile);
    std::puts("ok");
}
