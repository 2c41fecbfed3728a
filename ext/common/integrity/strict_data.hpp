// Implements `dataintegrity=strict`: stamps and logs the writes, and checks the rows that are read.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/integrity/expected_writes.hpp"
#include "common/integrity/stamp.hpp"
#include "common/integrity/write_log.hpp"

namespace ycsbpy::integrity {

/// A record that the data integrity check found to be wrong, or could not verify exactly.
///
/// For a wrong value, `expected` and `found` describe the mismatch. Both are empty if the check was inconclusive
/// because several writes, such as concurrent ones, could each have been the last.
struct IntegrityFinding {
    std::string key;
    std::uint64_t region = 0;
    std::uint64_t store = 0;
    std::string expected;
    std::string found;
};

/// The result of verifying a row. `expected` and `found` describe a mismatch, and are empty if the row is correct.
struct RowCheckResult {
    std::string expected;
    std::string found;
    std::optional<std::uint64_t> owner;  ///< if the row is intact but belongs to another record: that record
    bool is_uncertain = false;           ///< the value is correct, but another write could also have been the last
};

/// Detects lost and corrupted writes (`dataintegrity=strict`). One object serves all phases of a ycsbpy command.
/// Thread-safe, except for the setup methods `load_write_log` and `set_loaded_range_end`.
class IntegrityChecker {
  public:
    IntegrityChecker(std::uint64_t writer, std::uint64_t first_record, std::int64_t origin_ns)
        : _writer(writer), _log(first_record, origin_ns) {}

    [[nodiscard]] std::uint64_t writer_id() const noexcept { return _writer; }
    [[nodiscard]] WriteLog& logged_writes() noexcept { return _log; }

    /// Load an earlier run's write log, and verify later reads against it.
    void load_write_log(const std::string& path) { _expected.add(SavedWriteLog(path)); }
    [[nodiscard]] std::uint64_t last_logged_record_plus_one() const noexcept {
        return _expected.last_logged_record_plus_one();
    }
    /// Set the exclusive end of the record numbers that the initial load wrote.
    ///
    /// Verification requires all lower records to exist. Other records must exist only if a write to them was logged.
    void set_loaded_range_end(std::uint64_t record) noexcept { _loaded_end = record; }

    /// Embed the write's id and a checksum in a fully encoded row.
    void embed_write_id_and_checksum(std::uint64_t record, std::uint64_t number, char* row, std::size_t size) const {
        write_integrity_header({_writer, record, number}, row, size);
    }

    /// Verify a value that was read against its checksum and the write logs. `value` is null if the record is missing.
    [[nodiscard]] RowCheckResult verify_read_value(std::uint64_t record, const std::string_view* value) const {
        std::optional<IntegrityHeader> read;
        if (value != nullptr) {
            read = read_integrity_header(*value);
            if (!read) {
                return {describe_expected_writes(record), "a damaged value", {}, false};
            }
            if (read->record != record) {
                return {describe_expected_writes(record), describe_write(*read), read->record, false};
            }
        }
        if (_expected.empty()) {
            return value != nullptr ? RowCheckResult() : RowCheckResult{"a record", "no record", {}, false};
        }
        const MergedWriteLogs::PossibleLastWrites possible_last_writes = _expected.possible_last_writes(record);
        const bool is_allowed =
            read ? std::ranges::any_of(possible_last_writes.writes,
                                       [&](const IntegrityHeader& one) { return one == *read; }) ||
                       (!possible_last_writes.is_written && !_expected.has_log_from_writer(read->writer))
                 : !possible_last_writes.is_written && record >= _loaded_end;
        if (!is_allowed) {
            return {
                describe_expected_writes(record), read ? describe_origin_of_read_value(*read) : "no record", {}, false};
        }
        return {{}, {}, {}, possible_last_writes.writes.size() + (possible_last_writes.is_written ? 0 : 1) > 1};
    }

    void add_finding(IntegrityFinding finding) {
        const std::lock_guard lock(_findings_mutex);
        _findings.push_back(std::move(finding));
    }
    [[nodiscard]] std::vector<IntegrityFinding> findings() {
        const std::lock_guard lock(_findings_mutex);
        return _findings;
    }
    [[nodiscard]] bool has_write_logs() const noexcept { return !_expected.empty(); }

  private:
    [[nodiscard]] static std::string describe_write(const IntegrityHeader& stamp) {
        static constexpr std::array<std::string_view, 4> kPhases{"?", "load", "run", "warm-up"};
        static constexpr std::string_view kDigits = "0123456789abcdef";
        std::string writer;
        for (int shift = 28; shift >= 0; shift -= 4) {
            writer += kDigits[stamp.writer >> shift & 15];
        }
        return "operation " + std::to_string(stamp.number >> 2) + " of " + std::string(kPhases[stamp.number & 3]) +
               " " + writer;
    }

    [[nodiscard]] std::string describe_origin_of_read_value(const IntegrityHeader& stamp) const {
        return describe_write(stamp) +
               (_expected.has_log_from_writer(stamp.writer) ? "" : ", whose log is missing here");
    }

    [[nodiscard]] std::string describe_expected_writes(std::uint64_t record) const {
        const MergedWriteLogs::PossibleLastWrites possible_last_writes = _expected.possible_last_writes(record);
        std::string text;
        for (const IntegrityHeader& one : possible_last_writes.writes) {
            text += (text.empty() ? "" : " or ") + describe_write(one);
        }
        if (!possible_last_writes.is_written) {
            text += text.empty() ? "an intact value" : " or an earlier value";
        }
        return text;
    }

    std::uint64_t _writer;
    WriteLog _log;
    MergedWriteLogs _expected;
    std::uint64_t _loaded_end = 0;
    std::mutex _findings_mutex;
    std::vector<IntegrityFinding> _findings;
};

}  // namespace ycsbpy::integrity
