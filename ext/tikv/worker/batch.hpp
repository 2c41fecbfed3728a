// The parts of a batch for TiKV.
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

#include "common/phase/batch_rows.hpp"
#include "tikv/kvproto/responses.hpp"
#include "tikv/regions/region_map.hpp"
#include "tikv/worker/client.hpp"

namespace ycsbpy::engine {

/// The maximum rows and bytes in one TiKV request. TiKV replicates each write request as a single Raft entry, so a very
/// large request would delay other writes.
inline constexpr std::size_t kMaxRequestRows = 512;
inline constexpr std::size_t kMaxRequestBytes = std::size_t{1} << 20;

/// Return how many of a batch's next rows fit in one request to `region`.
///
/// Counting stops at the Region's end, or at the request's row or byte limit. Rows with the same key always stay in one
/// request, because their order matters.
///
/// - `part`: the indexes of the rows to send, in key order.
/// - `value_size(i)`: returns the size of row i without its key.
template <class ValueSize>
[[nodiscard]] std::size_t count_rows_fitting_request(const Batch& batch, const std::vector<std::uint32_t>& part,
                                                     std::string_view prefix, const tikv::CachedRegion& region,
                                                     ValueSize&& value_size) {
    std::size_t bytes = 0;
    std::string key;
    const auto is_new_key = [&](std::size_t i) { return batch.rows[part[i]].key != batch.rows[part[i - 1]].key; };
    for (std::size_t i = 0; i < part.size(); ++i) {
        const BatchRow& row = batch.rows[part[i]];
        bytes += row.key.size() + value_size(part[i]);
        const bool is_full = i >= kMaxRequestRows || bytes > kMaxRequestBytes;
        if (i != 0 && is_new_key(i) &&
            (is_full || !region.contains(prefix.empty() ? row.key : key.assign(prefix).append(row.key)))) {
            return i;
        }
    }
    return part.size();
}

/// The values in a RawBatchGet response, by key. Keys that do not exist are absent.
class BatchGetResult {
  public:
    /// Decode a batch get response. Returns false if it is invalid or reports an error for a key.
    [[nodiscard]] bool read(const kvproto::Response& response) {
        bool good = true;
        _pairs.clear();
        good = kvproto::for_each_pair(response,
                                      [&](const kvproto::KvPair& pair) {
                                          good = good && !pair.has_error;
                                          _pairs.emplace_back(pair.key, pair.value);
                                      }) &&
               good;
        std::sort(_pairs.begin(), _pairs.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
        return good;
    }

    /// Return a key's value, or null if the key does not exist.
    [[nodiscard]] const std::string_view* find(std::string_view key) const {
        const auto found = std::lower_bound(_pairs.begin(), _pairs.end(), key,
                                            [](const auto& pair, std::string_view k) { return pair.first < k; });
        return found == _pairs.end() || found->first != key ? nullptr : &found->second;
    }

  private:
    std::vector<std::pair<std::string_view, std::string_view>> _pairs;
};

}  // namespace ycsbpy::engine
