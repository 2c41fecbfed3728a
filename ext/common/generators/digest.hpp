// Computes a 64-bit digest of drawn operations. It is used to compare machines, thread counts and versions, and in
// benchmarks, where it keeps the compiler from removing the work.
//
// The digest of a range is the sum, modulo 2^64, of the digests of its operations. So the parts of a range can be
// computed on different threads. Each operation is serialised as:
// - six little-endian 64-bit words: number, kind, record, field (1 + the field that it reads, 0 for all fields, -1 if
//   it does not read), scan length, number of values;
// - the key;
// - its row; or, for each value, the field and the length as 32-bit words, followed by the bytes.
//
// The result is padded with zeros to a multiple of 32 bytes, and its 64-bit words are distributed to four lanes. Each
// lane has a sum of its words and a sum of these sums. The eight sums are multiplied by eight odd constants, added to
// the number of bytes, and mixed.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "common/generators/bytes.hpp"
#include "common/generators/operation_source.hpp"

namespace ycsbpy {

class OperationHasher {
  public:
    explicit OperationHasher(const OperationSource& source) : _source(source) {}

    /// Generate `count` operations from number `first` on, and return a hash of their bytes to check reproducibility.
    ///
    /// If `encode_as_rows` is true, values are first encoded as go-ycsb rows. All inserts are assumed to succeed.
    [[nodiscard]] std::uint64_t run(PhaseKind phase_kind, std::uint64_t first, std::uint64_t count,
                                    bool encode_as_rows) {
        std::uint64_t digest = 0;
        for (std::uint64_t done = 0; done < count;) {
            const auto batch = static_cast<std::size_t>(std::min<std::uint64_t>(kOperationsPerBatch, count - done));
            for (std::size_t i = 0; i < batch; ++i) {
                _source.generate(phase_kind, first + done + i, _ops[i]);
                if (_ops[i].kind == OpKind::insert) {
                    _source.existing_records().report_insert_result(_ops[i].record, true);
                }
            }
            for (std::size_t i = 0; i < batch; ++i) {
                digest +=
                    checksum(encode_as_rows ? serialise_operation<true>(_ops[i]) : serialise_operation<false>(_ops[i]));
            }
            done += batch;
        }
        return digest;
    }

  private:
    static constexpr std::size_t kBlockBytes = 32;
    static constexpr std::size_t kHeaderBytes = 48;
    /// Operations generated per batch. Generating an operation or its key is a long chain of dependent instructions,
    /// and batching lets the CPU execute several chains in parallel.
    static constexpr std::size_t kOperationsPerBatch = 32;

    /// Serialise an operation to `_buffer` for hashing, and return its size. Zero padding follows the operation, so
    /// that the hash can read whole blocks.
    template <bool kRow>
    [[nodiscard]] std::size_t serialise_operation(const Operation& op) {
        reserve(kHeaderBytes + _source.key_buffer_size() + OperationSource::row_size(op) + 8 * op.values.size() +
                kBlockBytes);
        char* out = _buffer.data();
        const auto field = op.reads ? static_cast<std::uint64_t>(op.read_field + 1) : ~std::uint64_t{0};
        for (const std::uint64_t word : {op.number, static_cast<std::uint64_t>(op.kind), op.record, field,
                                         op.scan_length, static_cast<std::uint64_t>(op.values.size())}) {
            bytes::store64(out, word);
            out += 8;
        }
        const std::string_view key(out, _source.format_key_into(op.record, out));
        out += key.size();
        if constexpr (kRow) {
            out = _source.write_row(op, key, out);
        } else {
            for (const FieldValueSpec& plan : op.values) {
                bytes::store64(out, plan.field | (std::uint64_t{plan.length} << 32));
                out = _source.write_value(op, plan, key, out + 8);
            }
        }
        std::memset(out, 0, kBlockBytes);
        return static_cast<std::size_t>(out - _buffer.data());
    }

    [[nodiscard]] std::uint64_t checksum(std::size_t size) const noexcept {
        std::uint64_t sums[4] = {};
        std::uint64_t sums_of_sums[4] = {};
        for (std::size_t at = 0; at < size; at += kBlockBytes) {
#pragma GCC unroll 4
            for (std::size_t lane = 0; lane < 4; ++lane) {
                sums[lane] += bytes::load64(_buffer.data() + at + 8 * lane);
                sums_of_sums[lane] += sums[lane];
            }
        }
        std::uint64_t total = size;
        for (std::uint64_t lane = 0; lane < 4; ++lane) {
            total += sums[lane] * (mix64(2 * lane + 1) | 1) + sums_of_sums[lane] * (mix64(2 * lane + 2) | 1);
        }
        return mix64(total);
    }

    void reserve(std::size_t size) {
        if (_buffer.size() < size) {
            _buffer.resize(2 * size);
        }
    }

    OperationSource _source;  // a copy, because each thread needs its own
    std::array<Operation, kOperationsPerBatch> _ops;
    std::vector<char> _buffer;
};

}  // namespace ycsbpy
