// A queue of samples (one per operation) from the recorders to the thread that writes them to a file.
//
// Each recorder fills its own block without a lock and puts full blocks into the queue. The writer takes all blocks at
// once. Samples are never dropped. If the queue is full, the recording threads wait for the writer (back-pressure). The
// waiting time is counted, because it slows the run down. Threads wait at most `kMaxWait` at a time, so that they can
// still be stopped if the writer is blocked, for example by a pipe that nobody reads.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

namespace ycsbpy {

/// The timing and outcome of one operation. Times are nanoseconds on the recorder's clock.
struct Sample {
    std::int64_t intended = 0;
    std::int64_t start = 0;
    std::int64_t end = 0;
    std::uint16_t kind = 0;
    std::uint16_t outcome = 0;
};

class LatencySampleQueue {
  public:
    using Block = std::vector<Sample>;

    static constexpr std::size_t kSamplesPerBlock = 4096;  ///< samples in a full block: 128 KiB
    static constexpr std::size_t kMaxBlocks =
        256;  ///< blocks in a full queue: 32 MiB, a second at 1 million operations/s
    static constexpr std::size_t kWakeWriterBlocks = 16;  ///< blocks that wake the writer before its timeout

    static constexpr std::chrono::milliseconds kMaxWait{10};

    /// Add a batch of samples to the queue without waiting, even if the queue is full. An empty batch is ignored.
    void put(Block&& block) {
        if (block.empty()) {
            return;
        }
        std::size_t waiting = 0;
        {
            const std::lock_guard lock(_mutex);
            _blocks.push_back(std::move(block));
            waiting = _blocks.size();
            _full.store(waiting >= kMaxBlocks && !_closed, std::memory_order_relaxed);
        }
        if (waiting == kWakeWriterBlocks) {
            _not_empty.notify_one();
        }
    }

    /// Whether the queue is full, so that recording threads should wait for the CSV writer to drain it.
    [[nodiscard]] bool is_full() const noexcept { return _full.load(std::memory_order_relaxed); }

    /// Wait until the queue has free space, but at most `kMaxWait`.
    void wait_while_queue_is_full() {
        const auto before = std::chrono::steady_clock::now();
        std::unique_lock lock(_mutex);
        _not_full.wait_for(lock, kMaxWait, [&] { return _blocks.size() < kMaxBlocks || _closed; });
        _blocked_time += std::chrono::steady_clock::now() - before;
    }

    /// Remove and return all queued samples. First waits until `kWakeWriterBlocks` batches have accumulated, `wait_ns`
    /// has passed or the queue is closed.
    [[nodiscard]] std::vector<Block> take(std::int64_t wait_ns) {
        std::vector<Block> taken;
        {
            std::unique_lock lock(_mutex);
            _not_empty.wait_for(lock, std::chrono::nanoseconds(wait_ns),
                                [&] { return _blocks.size() >= kWakeWriterBlocks || _closed; });
            taken = std::exchange(_blocks, {});
            _full.store(false, std::memory_order_relaxed);
        }
        _not_full.notify_all();
        return taken;
    }

    /// Signal that no more samples will be added. Waiting threads wake up, and later calls do not block.
    void close() {
        {
            const std::lock_guard lock(_mutex);
            _closed = true;
            _full.store(false, std::memory_order_relaxed);
        }
        _not_empty.notify_all();
        _not_full.notify_all();
    }

    [[nodiscard]] bool is_closed() {
        const std::lock_guard lock(_mutex);
        return _closed;
    }

    /// The total time for which recording threads were blocked because the queue was full.
    [[nodiscard]] std::int64_t producer_wait_ns() {
        const std::lock_guard lock(_mutex);
        return std::chrono::duration_cast<std::chrono::nanoseconds>(_blocked_time).count();
    }

  private:
    std::mutex _mutex;
    std::condition_variable _not_empty;
    std::condition_variable _not_full;
    std::vector<Block> _blocks;
    std::chrono::steady_clock::duration _blocked_time{};
    std::atomic<bool> _full{false};
    bool _closed = false;
};

}  // namespace ycsbpy
