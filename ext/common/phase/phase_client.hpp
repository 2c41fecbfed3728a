// The database-independent state of a client: its current operation and that operation's timestamps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/generators/operation.hpp"
#include "common/phase/returned_data.hpp"

namespace ycsbpy::engine {

inline constexpr std::uint32_t kNoClient = 0xFFFFFFFF;

/// How an operation ended. The values match `ycsbpy.ops.Outcome`.
enum class Outcome : std::uint8_t { ok = 0, not_found = 1, failed = 2, unknown = 3 };
inline constexpr std::size_t kOutcomeCount = 4;
/// A read-modify-write consists of two inner operations: a read and an update.
inline constexpr std::size_t kReadModifyWriteStepCount = 2;

struct Batch;

/// The failed attempts of an operation that is being retried.
struct FailedAttempts {
    std::size_t count = 0;
    std::int64_t first_start_ns = 0;
    Outcome outcome = Outcome::failed;  ///< `unknown` if any attempt may have been applied
    std::string error;                  ///< the error name of the last attempt
    std::string detail;
};

struct ClientStateBase {
    Operation op;     ///< for a batch: the operation of its first row
    std::string key;  ///< without the table's prefix
    std::int64_t intended_ns = 0;
    std::int64_t start_ns = 0;
    std::int64_t read_ns = 0;  ///< when the read of a read-modify-write ended; 0 if it has not
    std::int64_t deadline_ns = 0;
    ReturnedData returned;              ///< by the current attempt; the loop counts it if the operation succeeds
    std::uint64_t turn = 0;             ///< increases with each wait, so that timers of earlier waits can be ignored
    std::uint32_t older = kNoClient;    ///< the previous client in `RunningOperations`
    std::uint32_t younger = kNoClient;  ///< the next client in `RunningOperations`
    std::uint8_t scenario_kind = 0;     ///< see `QueuedOperationInfo`
    std::shared_ptr<Batch> batch;       ///< only if the client sends batches
    std::shared_ptr<FailedAttempts> failed_attempts;
};

/// All clients of a thread. References stay valid when clients are added. Lookup is faster than in a std::deque.
template <class Client>
class ClientList {
  public:
    explicit ClientList(std::size_t count) {
        _all.reserve(count);
        for (std::size_t i = 0; i < count; ++i) {
            add();
        }
    }
    void add() { _all.push_back(std::make_unique<Client>()); }

    [[nodiscard]] std::size_t size() const noexcept { return _all.size(); }
    [[nodiscard]] Client& operator[](std::size_t number) noexcept { return *_all[number]; }
    [[nodiscard]] const Client& operator[](std::size_t number) const noexcept { return *_all[number]; }

  private:
    std::vector<std::unique_ptr<Client>> _all;
};

}  // namespace ycsbpy::engine
