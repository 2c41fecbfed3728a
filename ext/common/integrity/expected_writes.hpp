// Decides which values a record may hold, from the logs of all runs on its table.
//
// Logs of runs one after the other are ordered by time: an acknowledged write replaces everything that earlier runs
// have written. Runs at the same time are not ordered, because they may have run on machines with different clocks.
// Each of them may have written last.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "common/integrity/stamp.hpp"
#include "common/integrity/write_log.hpp"

namespace ycsbpy::integrity {

/// The log of one run's acknowledged writes, read from a file.
class SavedWriteLog {
  public:
    /// Read a write log from a file. Throws std::runtime_error if the file cannot be read or is not a complete log.
    explicit SavedWriteLog(const std::string& path) {
        std::ifstream file(path, std::ios::binary | std::ios::ate);
        const auto size = static_cast<std::uint64_t>(std::max<std::streamoff>(0, file.tellg()));
        file.seekg(0);
        if (!file) {
            throw std::runtime_error("it cannot be read");
        }
        if (size == 0) {
            throw std::runtime_error("it is empty: its command has not ended, or it was killed");
        }
        if (!read(file, &_header, sizeof _header) || _header.magic != LogHeader::kMagic) {
            throw std::runtime_error("it is not a log of acknowledged writes");
        }
        const std::uint64_t rest = size - sizeof _header;
        const std::uint64_t entries = _header.records * sizeof(LastWrite);
        if (_header.records > rest / sizeof(LastWrite) ||
            _header.candidates > rest / sizeof(ConcurrentOrUnackedWrite) ||
            entries + _header.candidates * sizeof(ConcurrentOrUnackedWrite) != rest) {
            throw std::runtime_error("it is not complete");
        }
        _records.resize(_header.records);
        _candidates.resize(_header.candidates);
        if (!read(file, _records.data(), entries) ||
            !read(file, _candidates.data(), _candidates.size() * sizeof(ConcurrentOrUnackedWrite))) {
            throw std::runtime_error("it cannot be read");
        }
    }

    [[nodiscard]] const LogHeader& header() const noexcept { return _header; }
    /// One more than the highest record number that the run has written.
    [[nodiscard]] std::uint64_t last_logged_record_plus_one() const noexcept { return _header.first + _header.records; }

    [[nodiscard]] LastWrite last_write_to(std::uint64_t record) const noexcept {
        const std::uint64_t index = record - _header.first;  // too large if the record is before the first one
        return index < _records.size() ? _records[index] : LastWrite();
    }
    [[nodiscard]] std::span<const ConcurrentOrUnackedWrite> find_possible_last_writes(std::uint64_t record) const {
        const auto range = std::ranges::equal_range(_candidates, record, {}, &ConcurrentOrUnackedWrite::record);
        return {range.begin(), range.end()};
    }

  private:
    static bool read(std::ifstream& file, void* out, std::uint64_t size) {
        return static_cast<bool>(file.read(static_cast<char*>(out), static_cast<std::streamsize>(size)));
    }

    LogHeader _header;
    std::vector<LastWrite> _records;
    std::vector<ConcurrentOrUnackedWrite> _candidates;
};

class MergedWriteLogs {
  public:
    void add(SavedWriteLog log) {
        _logs.push_back(std::move(log));
        std::ranges::stable_sort(_logs, {}, [](const SavedWriteLog& one) { return one.header().began_ns; });
    }

    [[nodiscard]] bool empty() const noexcept { return _logs.empty(); }
    [[nodiscard]] std::uint64_t last_logged_record_plus_one() const noexcept {
        std::uint64_t last = 0;
        for (const SavedWriteLog& log : _logs) {
            last = std::max(last, log.last_logged_record_plus_one());
        }
        return last;
    }

    /// The writes that could have been the last one to a record. Verification accepts the value of any of them.
    struct PossibleLastWrites {
        std::vector<IntegrityHeader> writes;
        bool is_written = false;  ///< false if no logged run has certainly written the record
    };

    [[nodiscard]] PossibleLastWrites possible_last_writes(std::uint64_t record) const {
        PossibleLastWrites all;
        std::int64_t last_began = 0;  // the last run that has certainly written the record
        for (const SavedWriteLog& log : _logs) {
            if (log.last_write_to(record).write_id() != 0) {
                last_began = log.header().began_ns;
                all.is_written = true;
            }
        }
        for (const SavedWriteLog& log : _logs) {
            const LogHeader& run = log.header();
            const LastWrite last = log.last_write_to(record);
            const bool is_replaced = run.ended_ns < last_began;
            if (last.write_id() != 0 && !is_replaced) {
                all.writes.push_back({run.writer, record, last.write_id()});
            }
            for (const ConcurrentOrUnackedWrite& other : log.find_possible_last_writes(record)) {
                const bool is_last =
                    other.write_id == last.write_id() && !is_replaced;  // sent again, then acknowledged
                if (!is_last && (other.end == kNeverEnds || !is_replaced)) {
                    all.writes.push_back({run.writer, record, other.write_id});
                }
            }
        }
        return all;
    }

    [[nodiscard]] bool has_log_from_writer(std::uint64_t writer) const noexcept {
        return std::ranges::any_of(_logs, [&](const SavedWriteLog& log) { return log.header().writer == writer; });
    }

  private:
    std::vector<SavedWriteLog> _logs;
};

}  // namespace ycsbpy::integrity
