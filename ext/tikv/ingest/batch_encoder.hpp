// Generates records straight into the messages of TiKV's ImportSST service.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "network/protobuf/wire.hpp"

namespace ycsbpy::ingest {

/// Encodes a `WriteRequest` or a `RawWriteRequest` with a batch of pairs. The two have the same field numbers.
class BatchEncoder {
  public:
    /// `commit_ts` must be 0 for raw data, whose batch has a time to live in that field.
    BatchEncoder(const OperationSource& source, std::string table_prefix, std::uint64_t commit_ts)
        : _source(source),
          _table_prefix(std::move(table_prefix)),
          _commit_ts(commit_ts),
          _key(source.key_buffer_size(), '\0') {}

    /// Encode up to `count` records, until the message has `target_bytes`. Returns how many it has, at least one.
    std::size_t encode(const std::uint64_t* records, std::size_t count, std::size_t target_bytes) {
        _end = kHeadroom;
        std::size_t done = 0;
        do {
            append_pair(records[done++]);
        } while (done < count && _end < target_bytes);
        // The length of the batch comes first, but is known only now.
        const std::size_t batch = kvproto::integer_field_size(kCommitTs, _commit_ts) + _end - kHeadroom;
        _begin = _end - kvproto::bytes_field_size(kBatch, batch);
        char* const out = kvproto::write_bytes_field_prefix(_buffer.data() + _begin, kBatch, batch);
        kvproto::write_integer_field(out, kCommitTs, _commit_ts);
        return done;
    }

    /// The message that was encoded last.
    [[nodiscard]] const char* data() const noexcept { return _buffer.data() + _begin; }
    [[nodiscard]] std::size_t size() const noexcept { return _end - _begin; }

  private:
    static constexpr std::uint32_t kBatch = 2;     ///< in the request
    static constexpr std::uint32_t kCommitTs = 1;  ///< in the batch
    static constexpr std::uint32_t kPairs = 2;     ///< in the batch
    static constexpr std::uint32_t kKey = 1;       ///< in a pair
    static constexpr std::uint32_t kValue = 2;     ///< in a pair
    static constexpr std::size_t kHeadroom = 32;   ///< for two tags and two varints

    void append_pair(std::uint64_t record) {
        _source.generate(PhaseKind::load, record - _source.spec().insertstart, _insert);
        const std::string_view key = _source.key_of(_insert, _key.data());
        const std::size_t key_size = _table_prefix.size() + key.size();
        const std::size_t row_size = OperationSource::row_size(_insert);
        const std::size_t pair =
            kvproto::bytes_field_size(kKey, key_size) + kvproto::bytes_field_size(kValue, row_size);
        const std::size_t start = std::exchange(_end, _end + kvproto::bytes_field_size(kPairs, pair));
        _buffer.resize(std::max(_buffer.size(), _end));
        char* out = kvproto::write_bytes_field_prefix(_buffer.data() + start, kPairs, pair);
        out = kvproto::write_bytes_field_prefix(out, kKey, key_size);
        out = std::copy(_table_prefix.begin(), _table_prefix.end(), out);
        out = std::copy(key.begin(), key.end(), out);
        _source.write_row(_insert, key, kvproto::write_bytes_field_prefix(out, kValue, row_size));
    }

    OperationSource _source;
    std::string _table_prefix;
    std::uint64_t _commit_ts;
    Operation _insert;
    std::string _key;
    std::vector<char> _buffer;
    std::size_t _begin = 0;
    std::size_t _end = 0;
};

}  // namespace ycsbpy::ingest
