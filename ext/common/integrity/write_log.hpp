// Remembers which writes of a run the database has acknowledged, in 16 bytes for each record.
//
// After a run, a record may hold the value of any write that no acknowledged write has followed. That is the
// acknowledged write that began last, and those that overlapped with it. The first one is kept in an array. The others
// are rare and kept in lists, together with writes of unknown outcome, which may take effect at any later time.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <limits>
#include <mutex>
#include <stdexcept>
#include <string>
#include <vector>

namespace ycsbpy::integrity {

/// The resolution of the write log's timestamps: one tick is 2^kTimeShift nanoseconds, counted from the log's start.
/// Start times are rounded down and end times up, so that overlapping writes never appear sequential.
inline constexpr int kTimeShift = 13;  // 8.192 µs
inline constexpr std::uint64_t kMaxLogTime = (std::uint64_t{1} << 40) - 1;
inline constexpr std::uint64_t kNeverEnds = std::numeric_limits<std::uint64_t>::max();

/// A 16-byte log entry for the most recently started write to a record that the database acknowledged. It holds the
/// write's unique id, start time and end time. An id of 0 marks an empty entry.
class LastWrite {
  public:
    LastWrite() = default;
    LastWrite(std::uint64_t write_id, std::uint64_t begin, std::uint64_t end) noexcept
        : _first(write_id << 16 | begin >> 24), _second(begin << 40 | end) {}

    [[nodiscard]] std::uint64_t write_id() const noexcept { return _first >> 16; }
    [[nodiscard]] std::uint64_t start_time() const noexcept { return (_first & 0xFFFF) << 24 | _second >> 40; }
    [[nodiscard]] std::uint64_t end_time() const noexcept { return _second & kMaxLogTime; }

  private:
    std::uint64_t _first = 0;
    std::uint64_t _second = 0;
};
static_assert(sizeof(LastWrite) == 16);

/// A write that may be a record's final value, because it overlapped the last write or has an unknown outcome.
struct ConcurrentOrUnackedWrite {
    std::uint64_t record = 0;
    std::uint64_t write_id = 0;
    std::uint64_t end = 0;  ///< `kNeverEnds` if the outcome is unknown
};

/// The header of the file that logs a run's writes for later verification. Two arrays follow it:
///
/// - the last acknowledged write of each record, starting with record number `first`;
/// - concurrent or unacknowledged writes, whose values a record may hold instead.
struct LogHeader {
    static constexpr std::array<char, 16> kMagic{"ycsbpy acks 1\n"};

    std::array<char, 16> magic = kMagic;
    std::uint64_t writer = 0;
    std::int64_t began_ns = 0;  ///< since 1970
    std::int64_t ended_ns = 0;
    std::uint64_t first = 0;
    std::uint64_t records = 0;
    std::uint64_t candidates = 0;
};
static_assert(sizeof(LogHeader) == 64);

/// The in-memory log of the writes that may determine each record's final value. Thread-safe.
class WriteLog {
  public:
    /// Create an empty log of the writes to records numbered `first` or higher. Pass the current monotonic time as
    /// `origin_ns`; the log stores times relative to it.
    WriteLog(std::uint64_t first, std::int64_t origin_ns) : _first(first), _origin_ns(origin_ns) {}

    /// Log a write with its start and end times. An unacknowledged write may take effect at any later time.
    void add(std::uint64_t record, std::uint64_t write_id, std::int64_t began_ns, std::int64_t ended_ns,
             bool is_acknowledged) {
        const std::uint64_t index = record - _first;
        const std::uint64_t start_time = to_compact_timestamp(began_ns);
        const std::uint64_t end = std::min(to_compact_timestamp(ended_ns) + 1, kMaxLogTime);
        LockStripe& stripe = _stripes[index % kStripes];
        const std::lock_guard lock(stripe.mutex);
        if (stripe.records.size() <= index / kStripes) {
            stripe.records.resize(index / kStripes + 1);
        }
        if (!is_acknowledged) {
            add_concurrent_or_unacked_write(stripe, {record, write_id, kNeverEnds});
            return;
        }
        LastWrite& last = stripe.records[index / kStripes];
        if (last.write_id() == 0 || start_time >= last.start_time()) {
            if (last.write_id() != 0 && last.end_time() >= start_time) {
                add_concurrent_or_unacked_write(stripe, {record, last.write_id(), last.end_time()});
            }
            last = {write_id, start_time, end};
        } else if (end >= last.start_time()) {
            add_concurrent_or_unacked_write(stripe, {record, write_id, end});
        }
    }

    /// Save the log to a file. Other threads must not modify the log meanwhile. Throws std::runtime_error on failure.
    void save(const std::string& path, std::uint64_t writer, std::int64_t began_ns, std::int64_t ended_ns) {
        std::vector<ConcurrentOrUnackedWrite> candidates;
        std::uint64_t records = 0;
        for (std::size_t i = 0; i != kStripes; ++i) {
            LockStripe& stripe = _stripes[i];
            prune_superseded_writes(stripe);
            candidates.insert(candidates.end(), stripe.candidates.begin(), stripe.candidates.end());
            if (!stripe.records.empty()) {
                records = std::max<std::uint64_t>(records, (stripe.records.size() - 1) * kStripes + i + 1);
            }
        }
        std::ranges::stable_sort(candidates, {}, &ConcurrentOrUnackedWrite::record);
        errno = 0;
        std::ofstream file(path, std::ios::binary | std::ios::trunc);
        const LogHeader header{LogHeader::kMagic, writer, began_ns, ended_ns, _first, records, candidates.size()};
        file.write(reinterpret_cast<const char*>(&header), sizeof header);
        for (std::uint64_t index = 0; index != records; ++index) {
            const std::vector<LastWrite>& stripe = _stripes[index % kStripes].records;
            const LastWrite write = index / kStripes < stripe.size() ? stripe[index / kStripes] : LastWrite();
            file.write(reinterpret_cast<const char*>(&write), sizeof write);
        }
        file.write(reinterpret_cast<const char*>(candidates.data()),
                   static_cast<std::streamsize>(candidates.size() * sizeof(ConcurrentOrUnackedWrite)));
        file.close();
        if (!file) {
            throw std::runtime_error(errno != 0 ? std::strerror(errno) : "it cannot be written");
        }
    }

  private:
    static constexpr std::size_t kStripes = 64;  ///< lock stripes, so that threads rarely wait for each other
    static constexpr std::size_t kMinPruneThreshold = 1024;

    struct alignas(64) LockStripe {
        std::mutex mutex;
        std::vector<LastWrite> records;
        std::vector<ConcurrentOrUnackedWrite> candidates;
        std::size_t prune_threshold = kMinPruneThreshold;
    };

    [[nodiscard]] std::uint64_t to_compact_timestamp(std::int64_t time_ns) const noexcept {
        return std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(0, time_ns - _origin_ns)) >> kTimeShift,
                        kMaxLogTime);
    }

    void add_concurrent_or_unacked_write(LockStripe& stripe, const ConcurrentOrUnackedWrite& write) {
        if (stripe.candidates.size() >= stripe.prune_threshold) {
            prune_superseded_writes(stripe);
            stripe.prune_threshold = std::max(kMinPruneThreshold, 2 * stripe.candidates.size());
        }
        stripe.candidates.push_back(write);
    }

    /// Remove the writes that a later acknowledged write has superseded.
    void prune_superseded_writes(LockStripe& stripe) {
        std::erase_if(stripe.candidates, [&](const ConcurrentOrUnackedWrite& other) {
            return other.end < stripe.records[(other.record - _first) / kStripes].start_time();
        });
    }

    std::uint64_t _first;
    std::int64_t _origin_ns;
    std::array<LockStripe, kStripes> _stripes;
};

}  // namespace ycsbpy::integrity
