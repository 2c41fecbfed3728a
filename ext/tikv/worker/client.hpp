// One client of the workload: its current operation and the progress of that operation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/phase/phase_client.hpp"
#include "tikv/worker/time_breakdown.hpp"

namespace ycsbpy::engine {

/// The maximum rows per scan request, as in TiKV's Go client. A higher limit could crash TiKV: a transactional scan
/// allocates memory for all requested rows at once.
inline constexpr std::uint64_t kMaxScanPageRows = 10'240;

/// The type of TiKV request that an operation is currently making. An update, for example, reads and then writes.
enum class RequestType : std::uint8_t {
    read,             ///< RawGet / KvGet of a read or read-modify-write
    read_for_update,  ///< RawGet / KvGet for the row that an update changes
    write,            ///< RawPut / KvPrewrite
    remove,           ///< RawDelete / KvPrewrite
    scan,             ///< RawScan / KvScan of one Region
    commit,           ///< KvCommit or KvBatchRollback, only in transactions
    lock,             ///< KvPessimisticLock, only in transactions
};

/// What a client is waiting for.
enum class Wait : std::uint8_t {
    nothing,    ///< the client has ended, or the worker is processing it
    due,        ///< the intended start of its operation
    pause,      ///< the end of the pause before the next attempt
    sending,    ///< the end of the event loop iteration, which sends its request
    region,     ///< the Region of its key
    response,   ///< the store's response
    parts,      ///< the parts of its batch
    timestamp,  ///< a timestamp from PD
    lock,       ///< the control plane's resolution of a lock or a transaction
};

struct KeyValueCall;
struct Transaction;

/// The state of one client's current TiKV operation. For a scan, `key` is the next start key, with the table's prefix.
struct Client : ClientStateBase {
    std::string row;                           ///< the row that an update has read and will change
    std::int64_t sent_ns = 0;                  ///< when the current attempt was sent
    std::uint32_t attempts = 0;                ///< attempts of the current request
    std::uint32_t connection = 0;              ///< connection of the current attempt
    std::uint32_t slot = 0;                    ///< slot of the current attempt on that connection
    std::uint64_t revision = 0;                ///< revision of the cached Region that the current attempt used
    std::uint64_t store_id = 0;                ///< store that the current attempt was sent to
    std::uint32_t owner = kNoClient;           ///< for a part of a batch: the client that the batch belongs to
    std::vector<std::uint32_t> rows;           ///< for a part of a batch: its rows, sorted by key
    std::shared_ptr<Transaction> transaction;  ///< only if operations are transactions; parts of batches have none
    KeyValueCall* call = nullptr;              ///< the call from Python that is being served, if any
    RequestType stage = RequestType::read;
    Wait wait = Wait::nothing;
    bool uncertain = false;       ///< an earlier attempt of this write may have been applied
    std::string_view last_error;  ///< name of the last error; must be a string literal
    std::string last_detail;
    RetryStopwatch times;

    /// The row limit for the next request of a scan.
    [[nodiscard]] std::uint64_t scan_request_limit() const noexcept {
        return std::min(op.scan_length - returned.scanned_rows, kMaxScanPageRows);
    }
    [[nodiscard]] bool handles_part_of_batch() const noexcept { return owner != kNoClient; }
    [[nodiscard]] bool is_write_request() const noexcept {
        return stage == RequestType::write || stage == RequestType::remove || stage == RequestType::commit;
    }
};

using Clients = ClientList<Client>;

}  // namespace ycsbpy::engine
