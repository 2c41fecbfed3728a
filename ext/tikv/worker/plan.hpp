// The configuration of the TiKV engine for one phase.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/phase/phase_plan.hpp"
#include "network/loop/tls_files.hpp"

namespace ycsbpy::integrity {
class IntegrityChecker;
}

namespace ycsbpy::engine {

class KeyValueCallQueue;

/// Which replicas serve reads.
enum class ReplicaRead : std::uint8_t { leader = 0, follower = 1, mixed = 2 };

/// Whether operations run as TiKV transactions, and with which commit protocols and retry limit.
struct TransactionOptions {
    bool enabled = false;  ///< each operation or batch is one transaction; otherwise, the raw commands are used
    bool one_pc = true;    ///< allow one-phase commit
    bool async_commit = true;
    std::uint32_t timestamps = 1;  ///< with 2, one-phase and async commits fetch a second timestamp as their minimum
    std::uint64_t retries = 0;     ///< maximum retries of a transaction after write conflicts
};

/// The TiKV engine's settings for one phase (load, warm-up or run).
struct TikvPhasePlan : PhasePlan {
    std::uint32_t connections = 1;  ///< connections per store, divided among the threads; at least one each
    std::uint32_t batch_limit = 128;
    bool retries_inserts =
        false;  ///< whether an insert without a response may be sent again; safe in a load, where nothing else writes
    std::string key_prefix;
    std::string key_end;            ///< exclusive end of the table's key range
    std::string column_family;      ///< empty: the default column family
    std::uint64_t api_version = 0;  ///< a kvrpcpb.APIVersion; from V2 on, Region boundaries are encoded keys
    std::uint64_t keyspace_id = 0;
    std::uint64_t ttl = 0;  ///< time to live of written values, in seconds
    TransactionOptions transactions;
    ReplicaRead replica_read = ReplicaRead::leader;
    integrity::IntegrityChecker* strict = nullptr;  ///< for `dataintegrity=strict`; null: off
    loop::TlsFiles tls;
    /// The queue through which Python code submits gets, puts and scans; null if the clients run in C++.
    ///
    /// One C++ thread executes these requests until it is stopped. Python supplies complete keys, so do not also
    /// configure a key prefix.
    std::shared_ptr<KeyValueCallQueue> calls;
};

}  // namespace ycsbpy::engine
