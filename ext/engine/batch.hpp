// The rows of a batch operation and the outcome of each row.
//
// A batch is one operation of a client. It is divided into parts; the rows of a part belong to one Region and are sent
// in one request. Each part is retried independently, and is divided again if its Region has split. Rows are sorted by
// key, so a part is a contiguous range of rows.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/client.hpp"
#include "kvproto/answers.hpp"
#include "tikv/region_map.hpp"

namespace ycsbpy::engine {

struct BatchRow {
    Operation op;
    std::string key;    ///< without the table's prefix
    std::string value;  ///< the row that an update has read and will change
    Outcome outcome = Outcome::ok;
};

struct Batch {
    std::vector<BatchRow> rows;  ///< the first `count` are in use; the others keep their memory for reuse
    std::size_t count = 0;
    std::vector<std::uint32_t> parts;  ///< unfinished parts, as numbers of the worker's clients
    std::string_view error;            ///< error of the row with the worst outcome
    std::string detail;
    Outcome error_of = Outcome::ok;
    bool uncertain = false;  ///< an earlier attempt of a write may have been applied

    void begin(std::size_t rows_of_it) {
        count = rows_of_it;
        if (rows.size() < count) {
            rows.resize(count);
        }
        for (std::size_t i = 0; i < count; ++i) {
            rows[i].outcome = Outcome::ok;
            rows[i].value.clear();
        }
        error = {};
        detail.clear();
        error_of = Outcome::ok;
        uncertain = false;
    }

    /// Sort rows by key. Rows with the same key keep the order in which they were drawn, so that the last write wins.
    void sort() {
        std::stable_sort(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(count),
                         [](const BatchRow& a, const BatchRow& b) { return a.key < b.key; });
    }

    void settle(const std::vector<std::uint32_t>& some, Outcome outcome, std::string_view name, std::string_view why) {
        for (const std::uint32_t row : some) {
            rows[row].outcome = outcome;
        }
        if (!name.empty() && outcome > error_of) {
            error = name;
            detail = why;
            error_of = outcome;
        }
    }

    /// Set the outcome of all rows, except those that do not exist.
    void settle_all(Outcome outcome) {
        for (std::size_t i = 0; i < count; ++i) {
            rows[i].outcome = rows[i].outcome == Outcome::not_found ? Outcome::not_found : outcome;
        }
    }

    /// Outcome of the whole batch. A write is `failed` only if none of its rows can have been written.
    [[nodiscard]] Outcome outcome(bool is_write) const noexcept {
        bool done = false;
        Outcome worst = Outcome::ok;
        for (std::size_t i = 0; i < count; ++i) {
            done = done || rows[i].outcome == Outcome::ok;
            worst = std::max(worst, rows[i].outcome);
        }
        return is_write && done && worst == Outcome::failed ? Outcome::unknown : worst;
    }
};

/// Limits of one request. A store replicates a write request as one log entry, so large requests delay others.
inline constexpr std::size_t kPartRows = 512;
inline constexpr std::size_t kPartBytes = std::size_t{1} << 20;

/// How many of a part's first rows fit in one request: rows of the given Region, up to the limits above. Rows with the
/// same key stay together, because their order matters. `value_size(i)` is what row i adds to the request in addition
/// to its key.
template <class ValueSize>
[[nodiscard]] std::size_t rows_that_fit(const Batch& batch, const std::vector<std::uint32_t>& part,
                                        std::string_view prefix, const tikv::CachedRegion& region,
                                        ValueSize&& value_size) {
    std::size_t bytes = 0;
    std::string key;
    const auto is_new_key = [&](std::size_t i) { return batch.rows[part[i]].key != batch.rows[part[i - 1]].key; };
    for (std::size_t i = 0; i < part.size(); ++i) {
        const BatchRow& row = batch.rows[part[i]];
        bytes += row.key.size() + value_size(part[i]);
        const bool is_enough = i >= kPartRows || bytes > kPartBytes;
        if (i != 0 && is_new_key(i) &&
            (is_enough || !region.contains(prefix.empty() ? row.key : key.assign(prefix).append(row.key)))) {
            return i;
        }
    }
    return part.size();
}

/// The values in a RawBatchGet response, by key. Keys that do not exist are absent.
class FoundValues {
  public:
    /// Returns false if the response cannot be decoded or reports an error for a key.
    [[nodiscard]] bool read(const kvproto::Answer& answer) {
        bool good = true;
        _pairs.clear();
        good = kvproto::each_pair(answer,
                                  [&](const kvproto::Pair& pair) {
                                      good = good && !pair.has_error;
                                      _pairs.emplace_back(pair.key, pair.value);
                                  }) &&
               good;
        std::sort(_pairs.begin(), _pairs.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
        return good;
    }

    /// Returns null if the key does not exist.
    [[nodiscard]] const std::string_view* find(std::string_view key) const {
        const auto place = std::lower_bound(_pairs.begin(), _pairs.end(), key,
                                            [](const auto& pair, std::string_view k) { return pair.first < k; });
        return place == _pairs.end() || place->first != key ? nullptr : &place->second;
    }

  private:
    std::vector<std::pair<std::string_view, std::string_view>> _pairs;
};

}  // namespace ycsbpy::engine
