// Tracks which inserts of a run have completed, so that reads request only records that exist.
//
// Inserts are numbered in order but complete in any order. Readers need one number: the length of the prefix in which
// every insert has completed. The counter must handle three cases that other load generators get wrong:
// - two threads advance the prefix at the same time: no completion may be lost;
// - an insert fails: the prefix must advance past it, but the record must never be read;
// - an insert hangs for minutes while millions of later ones succeed: nothing may block or overflow.
//
// Completions are bits in a ring of words, set with one atomic instruction. The ring is never cleared. In even laps, a
// one means "completed"; in odd laps, a zero does. So the final state of a lap is the initial state of the next one.
// Any thread may advance the prefix with a compare-and-swap. Completions too far ahead for the ring are kept in an
// ordered map behind a mutex, and move to the ring as the prefix advances. Failed inserts are kept in another map,
// which readers check only if there are any.
//
// No completion is overlooked. A thread that completes an insert first sets the bit and then reads the prefix. A thread
// that advances the prefix first changes it and then reads the next bit. With sequential consistency, at least one of
// them sees the other's change. The same holds for `_spilled_words`.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <shared_mutex>

#include "common/generators/integer_ranges.hpp"

namespace ycsbpy {

/// Tracks which concurrent inserts have completed, so that reads request only existing records. Each insert gets a
/// sequence number from 0, and reads stay below the first unfinished number. All methods are thread-safe.
template <std::size_t kWords>
class BasicInsertCompletionTracker {
    static_assert(std::has_single_bit(kWords));

  public:
    /// Create a tracker of completed inserts. The first `issued_insert_count` inserts count as already started.
    explicit BasicInsertCompletionTracker(std::uint64_t issued_insert_count = 0) : _issued(issued_insert_count) {}
    BasicInsertCompletionTracker(const BasicInsertCompletionTracker&) = delete;
    BasicInsertCompletionTracker& operator=(const BasicInsertCompletionTracker&) = delete;

    /// Allocate the sequence number of the next insert. The first number is 0.
    std::uint64_t next_insert_number() noexcept { return _issued.fetch_add(1, std::memory_order_relaxed); }

    [[nodiscard]] std::uint64_t issued_insert_count() const noexcept { return _issued.load(std::memory_order_relaxed); }

    /// The number of the first insert that has not completed. All earlier inserts have succeeded or failed.
    [[nodiscard]] std::uint64_t completed_prefix_length() const noexcept {
        return _prefix.load(std::memory_order_acquire);
    }

    /// Report that insert number `offset` has completed, and whether it succeeded. Ignores inserts that were never
    /// issued or have already completed.
    void mark_completed(std::uint64_t offset, bool ok) {
        if (offset >= issued_insert_count() || offset < completed_prefix_length()) {
            return;
        }
        if (!ok) {
            record_failed_insert(offset);  // before the bit, so that readers see the failure when the prefix passes it
        }
        const std::uint64_t word = offset / 64;
        if (is_within_bitmap_window(word)) {
            set_completion_bits(word, completion_bit_mask(offset));
        } else {
            mark_completed_in_overflow_map(offset);
        }
        advance_past_completed_inserts();
    }

    [[nodiscard]] bool any_failed() const noexcept { return _failures.load(std::memory_order_acquire) != 0; }

    [[nodiscard]] bool has_insert_failed(std::uint64_t offset) const {
        const std::shared_lock lock(_failed_mutex);
        const auto found = _failed.find(offset / 64);
        return found != _failed.end() && (found->second & completion_bit_mask(offset)) != 0;
    }

    /// Return the numbers of the failed inserts within [start, stop), as ranges. Pending inserts may still fail later.
    [[nodiscard]] IntegerRanges failed_ranges(std::uint64_t start, std::uint64_t stop) const {
        IntegerRanges runs;
        const std::shared_lock lock(_failed_mutex);
        for (auto word = _failed.lower_bound(start / 64); word != _failed.end() && word->first <= stop / 64; ++word) {
            for (std::uint64_t bits = word->second; bits != 0; bits &= bits - 1) {
                const std::uint64_t offset = word->first * 64 + static_cast<std::uint64_t>(std::countr_zero(bits));
                append_range(runs, std::max(offset, start), std::min(offset + 1, stop));
            }
        }
        return runs;
    }

  private:
    [[nodiscard]] static constexpr std::uint64_t completion_bit_mask(std::uint64_t offset) noexcept {
        return std::uint64_t{1} << (offset % 64);
    }
    [[nodiscard]] static constexpr bool set_bit_means_completed(std::uint64_t word) noexcept {
        return (word / kWords) % 2 == 0;
    }

    /// Whether the ring buffer of completed inserts currently covers the 64 inserts starting at number `word * 64`. It
    /// does not if they are too far ahead of the oldest unfinished insert.
    [[nodiscard]] bool is_within_bitmap_window(std::uint64_t word) const noexcept {
        return word < _prefix.load() / 64 + kWords;
    }

    void set_completion_bits(std::uint64_t word, std::uint64_t bits) noexcept {
        std::atomic<std::uint64_t>& slot = _ring[word % kWords];
        if (set_bit_means_completed(word)) {
            slot.fetch_or(bits);
        } else {
            slot.fetch_and(~bits);
        }
    }

    /// Count the consecutive completed inserts, starting at the given insert number. Inserts are tracked in groups of
    /// 64, and counting stops at the end of the group.
    [[nodiscard]] std::uint64_t count_consecutive_completions(std::uint64_t completed_prefix_length) const noexcept {
        const std::uint64_t word = completed_prefix_length / 64;
        const std::uint64_t bits = _ring[word % kWords].load();
        const std::uint64_t ended = set_bit_means_completed(word) ? bits : ~bits;
        return static_cast<std::uint64_t>(
            std::countr_one(ended >> (completed_prefix_length % 64)));  // the shift fills with zeros
    }

    void advance_past_completed_inserts() {
        for (;;) {
            if (_spilled_words.load() != 0) {
                move_overflow_into_bitmap();
            }
            std::uint64_t completed_prefix_length = _prefix.load();
            const std::uint64_t ended = count_consecutive_completions(completed_prefix_length);
            if (ended == 0) {
                return;
            }
            _prefix.compare_exchange_strong(
                completed_prefix_length, completed_prefix_length + ended);  // if another thread was faster, try again
        }
    }

    void mark_completed_in_overflow_map(std::uint64_t offset) {
        const std::lock_guard lock(_spill_mutex);
        const std::uint64_t word = offset / 64;
        if (is_within_bitmap_window(word)) {
            set_completion_bits(word, completion_bit_mask(offset));
            return;
        }
        const auto [slot, is_new] = _spill.try_emplace(word, 0);
        slot->second |= completion_bit_mask(offset);
        if (is_new) {
            _spilled_words.fetch_add(1);
        }
    }

    void move_overflow_into_bitmap() {
        const std::lock_guard lock(_spill_mutex);
        while (!_spill.empty() && is_within_bitmap_window(_spill.begin()->first)) {
            set_completion_bits(_spill.begin()->first, _spill.begin()->second);
            _spill.erase(_spill.begin());
            _spilled_words.fetch_sub(1);
        }
    }

    void record_failed_insert(std::uint64_t offset) {
        const std::lock_guard lock(_failed_mutex);
        _failed[offset / 64] |= completion_bit_mask(offset);
        _failures.fetch_add(1, std::memory_order_release);
    }

    // On separate cache lines, because every insert writes `_issued` and every read loads `_prefix`.
    alignas(64) std::atomic<std::uint64_t> _issued;
    alignas(64) std::atomic<std::uint64_t> _prefix{0};
    std::atomic<std::uint64_t> _failures{0};
    std::atomic<std::uint64_t> _spilled_words{0};
    alignas(64) std::array<std::atomic<std::uint64_t>, kWords> _ring{};
    std::mutex _spill_mutex;
    std::map<std::uint64_t, std::uint64_t> _spill;  // word → its bits
    mutable std::shared_mutex _failed_mutex;
    std::map<std::uint64_t, std::uint64_t> _failed;  // word → its bits
};

/// Tracks which concurrent inserts have completed. Sized to need no mutex for up to 65,536 inserts in flight.
using InsertCompletionTracker = BasicInsertCompletionTracker<1024>;

}  // namespace ycsbpy
