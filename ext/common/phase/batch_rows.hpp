// The rows of a batch operation and the outcome of each row.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/phase/phase_client.hpp"

namespace ycsbpy::engine {

struct BatchRow {
    Operation op;
    std::string key;    ///< without the table's prefix
    std::string value;  ///< the row that an update has read and will change
    Outcome outcome = Outcome::ok;
    std::string_view error;  ///< `error` and `detail` are valid only if `Batch::settle` has failed the row
    std::string detail;
};

struct Batch {
    std::vector<BatchRow> rows;  ///< the first `count` are in use; the others keep their memory for reuse
    std::size_t count = 0;
    std::vector<std::uint32_t> parts;  ///< indexes of the clients that are still sending subsets of the rows
    std::string_view error;            ///< error of the row with the worst outcome
    std::string detail;
    Outcome error_outcome = Outcome::ok;
    bool uncertain = false;  ///< an earlier attempt of a write may have been applied

    void begin(std::size_t row_count) {
        count = row_count;
        if (rows.size() < count) {
            rows.resize(count);
        }
        for (std::size_t i = 0; i < count; ++i) {
            rows[i].outcome = Outcome::ok;
            rows[i].value.clear();
        }
        error = {};
        detail.clear();
        error_outcome = Outcome::ok;
        uncertain = false;
    }

    /// Sort rows by key. The sort is stable, so the last write to a key wins.
    void sort() {
        std::stable_sort(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(count),
                         [](const BatchRow& a, const BatchRow& b) { return a.key < b.key; });
    }

    void settle(const std::vector<std::uint32_t>& row_indexes, Outcome outcome, std::string_view name,
                std::string_view why) {
        for (const std::uint32_t row : row_indexes) {
            rows[row].outcome = outcome;
            if (outcome >= Outcome::failed) {
                rows[row].error = name;
                rows[row].detail = why;
            }
        }
        if (!name.empty() && outcome > error_outcome) {
            error = name;
            detail = why;
            error_outcome = outcome;
        }
    }

    /// Set every row of the batch to `outcome`. Rows that are already `not_found` keep that outcome.
    void set_all_outcomes(Outcome outcome) {
        for (std::size_t i = 0; i < count; ++i) {
            rows[i].outcome = rows[i].outcome == Outcome::not_found ? Outcome::not_found : outcome;
        }
    }

    /// Return the worst outcome among the batch's rows. A write batch with both successful and failed rows is
    /// `unknown`, because it was partly applied.
    [[nodiscard]] Outcome combined_outcome(bool is_write) const noexcept {
        bool done = false;
        Outcome worst = Outcome::ok;
        for (std::size_t i = 0; i < count; ++i) {
            done = done || rows[i].outcome == Outcome::ok;
            worst = std::max(worst, rows[i].outcome);
        }
        return is_write && done && worst == Outcome::failed ? Outcome::unknown : worst;
    }
};

}  // namespace ycsbpy::engine
