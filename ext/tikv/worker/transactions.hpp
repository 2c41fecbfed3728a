// Runs an operation, or a batch, as one transaction.
//
//     timestamp → reads → prewrite → (timestamp → commit of the primary)
//
// A transaction without writes ends after its reads. The last two steps are not needed if the stores accept a one-phase
// commit, which needs all keys in one request, or an async commit. Background clients, which have no operation, commit
// the secondary keys (after an async commit, all keys) while the client continues.
//
// A transaction from Python takes the same steps in several calls (`python_call_handler.hpp`), and may lock its keys
// first
// (`pessimistic_locks.hpp`).
//
// All requests are idempotent. A transaction may have been committed although its last response is an error or was
// lost. The control plane then resolves its status (`resolve_commit_status`), and the outcome is unknown only if that
// fails.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tikv/kvproto/responses.hpp"
#include "tikv/kvproto/transactions.hpp"
#include "tikv/regions/backoff.hpp"
#include "tikv/regions/retry_verdict.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/lock_queries.hpp"
#include "tikv/worker/timestamps.hpp"
#include "tikv/worker/transaction_writer.hpp"

namespace ycsbpy::engine {

/// Runs operations as TiKV transactions. A CRTP base of `Worker`. Unless noted, its methods must not be called in RawKV
/// mode.
template <class Worker>
class TransactionRunner {
  protected:
    static constexpr std::string_view kWriteConflict = "write_conflict";

    /// Begin a transaction for the client's new operation, by requesting a start timestamp from PD.
    void begin_transaction(Client& client, std::uint32_t index) {
        client.transaction->retry_count = 0;
        restart_transaction(client, index);
    }

    /// Execute a read, lock or commit that Python code has requested within a transaction. If the transaction has no
    /// start timestamp yet, fetch one first.
    void continue_interactive_txn(Client& client, std::uint32_t index, std::int64_t now) {
        InteractiveTxnState& given = client.call->transaction;
        client.start_ns = given.began_ns = given.began_ns != 0 ? given.began_ns : now;
        if (given.start_ts == 0) {
            return begin_transaction(client, index);
        }
        reset_transaction(*client.transaction);
        client.transaction->for_update_ts = given.for_update_ts;
        continue_with_timestamp(client, index, given.start_ts, now);
    }

    /// Continue a client's transaction with the timestamp that it was waiting for.
    void continue_with_timestamp(Client& client, std::uint32_t index, std::uint64_t timestamp, std::int64_t now) {
        Transaction& txn = transaction_of(client);
        client.sent_ns = now;
        if (client.stage == RequestType::commit || client.stage == RequestType::lock) {
            (client.stage == RequestType::commit ? txn.commit_ts : txn.for_update_ts) = timestamp;
            worker().queue_request(index);
            return;
        }
        if (txn.start_ts != 0) {
            txn.latest_ts = timestamp;
            return worker().queue_request(index);
        }
        txn.start_ts = timestamp;
        if (client.batch != nullptr && client.is_write_request()) {
            select_rows_to_write(*client.batch, txn);
            if (client.call != nullptr && client.call->transaction.is_pessimistic) {
                return worker().begin_locking_keys(client, index, now);
            }
            worker().begin_sub_batch(client, index, client.stage, txn.rows);
        } else if (client.call != nullptr) {
            worker().start_executing_call(client, index);
        } else {
            worker().send_first_requests(client, index);
        }
    }

    // ---- requests and responses

    /// Request a second timestamp from PD before a prewrite, as a lower bound for the commit timestamp. Used only with
    /// the setting `txn.timestamps=2`.
    ///
    /// Returns true if the client must now wait for PD. Returns false if no timestamp is needed: the request is not a
    /// prewrite, the transaction already has the timestamp, or one-phase and async commit are both disabled.
    [[nodiscard]] bool request_min_commit_ts_if_needed(Client& client, std::uint32_t index) {
        const bool is_prewrite = client.stage == RequestType::write || client.stage == RequestType::remove;
        if (!is_prewrite || transaction_of(client).latest_ts != 0 || !(options().one_pc || options().async_commit)) {
            return false;
        }
        request_timestamp(client, index);
        return true;
    }

    void encode_transactional_request(const Client& client, http2::Buffer& out, const tikv::CachedRegion& region) {
        Transaction& txn = transaction_of(client);
        if (client.stage == RequestType::commit) {
            TxnRequestEncoder::encode_txn_control_request(txn, out, region.rpc_context());
        } else if (client.stage == RequestType::lock) {
            worker().write_lock_request(client, out, region);
        } else if (client.handles_part_of_batch()) {
            worker()._txn_request_encoder.write_sub_batch(client, worker().parent_batch_of(client), txn,
                                                          worker()._clients[client.owner].start_ns, out,
                                                          region.rpc_context());
        } else {
            worker()._txn_request_encoder.write(client, txn, out, region);
        }
    }

    /// Trim a commit request to the keys that lie in `region` and fit within the request size limit.
    ///
    /// The removed keys are committed in the background, once the transaction's primary key is committed.
    void limit_commit_keys_to_region(const Client& client, const tikv::CachedRegion& region) {
        if (client.stage != RequestType::commit) {
            return;
        }
        Transaction& txn = *client.transaction;
        const auto first =
            std::partition_point(txn.keys.begin(), find_request_split_point(txn.keys.begin(), txn.keys.end()),
                                 [&](const auto& key) { return region.contains(key); });
        const auto position = std::ranges::lower_bound(txn.secondary_keys, txn.keys.front());
        txn.secondary_keys.insert(position, std::make_move_iterator(first), std::make_move_iterator(txn.keys.end()));
        txn.keys.erase(first, txn.keys.end());
        if (txn.is_background) {
            resolve_secondaries_in_background(txn);
        }
    }

    /// Process a transactional response that has no Region error.
    void on_transaction_response(Client& client, std::uint32_t index, const kvproto::Response& response,
                                 std::int64_t now) {
        std::string_view error = response.error;
        if (!client.is_write_request() && (client.stage == RequestType::scan || client.handles_part_of_batch())) {
            const bool good = kvproto::for_each_pair(
                response, [&](const kvproto::KvPair& pair) { error = error.empty() ? pair.error : error; });
            if (!good) {
                return worker().finish(client, index, Outcome::failed, "bad_row", "the response cannot be read", now);
            }
        }
        if (!error.empty()) {
            on_key_error(client, index, error, now);
            return;
        }
        if (client.stage == RequestType::lock) {
            worker().on_lock_response(client, index, response, now);
        } else if (!client.is_write_request()) {
            worker().on_request_succeeded(client, index, response, now);
        } else if (client.stage != RequestType::commit) {
            on_prewritten(client, index, kvproto::read_prewrite_result(response.body), now);
        } else {
            resolve_secondaries_in_background(*client.transaction);
            on_commit_succeeded(client, index, now);
        }
    }

    // ---- the end of operations and of the steps of a batch

    /// Start the next step of a multi-row transaction: the prewrite after all reads have finished, or the commit after
    /// all prewrites. Returns false if there is no further step.
    [[nodiscard]] bool advance_batch_transaction(Client& client, std::uint32_t index) {
        Batch& batch = *client.batch;
        Transaction& txn = *client.transaction;
        if (client.op.kind == OpKind::read) {
            return false;
        }
        if (batch.error_outcome >= Outcome::failed) {  // a transaction is written completely or not at all
            client.uncertain = batch.error_outcome == Outcome::unknown;
            batch.set_all_outcomes(batch.error_outcome);
            return false;
        }
        if (client.is_write_request()) {
            return commit(client, index);
        }
        select_rows_to_write(batch, txn);
        if (txn.rows.empty()) {
            return false;
        }
        client.stage = RequestType::write;
        worker().begin_sub_batch(client, index, RequestType::write, txn.rows);
        return true;
    }

    /// Finish the client's transaction if possible. Returns true if there is a final outcome to record.
    ///
    /// Returns false if the transaction must be retried, or its commit status must first be looked up. Also returns
    /// false for background commits and rollbacks, which are not measured.
    [[nodiscard]] bool try_end_transaction(Client& client, std::uint32_t index, Outcome& outcome,
                                           std::string_view error, std::string_view detail, std::int64_t now) {
        Transaction& txn = *client.transaction;
        if (txn.is_background) {
            finish_background_txn_request(client, index);
            return false;
        }
        if (outcome == Outcome::failed && client.stage == RequestType::commit && txn.may_be_committed &&
            !txn.is_resolving_status) {
            outcome = Outcome::unknown;
        }
        if (outcome == Outcome::unknown && client.stage != RequestType::commit && !txn.prewrite_may_commit) {
            outcome = Outcome::failed;  // no commit was sent, and none will be
        }
        if (outcome == Outcome::unknown && !txn.is_resolving_status && !worker()._is_force_stopping) {
            resolve_commit_status(client, index, error, detail, now);
            return false;
        }
        const bool may_retry =
            client.call != nullptr ? client.call->transaction.is_single_call : txn.retry_count < options().retries;
        if (outcome == Outcome::failed && error == kWriteConflict && may_retry && client.deadline_ns > now &&
            !worker()._is_force_stopping) {
            roll_back_locks(client);
            ++txn.retry_count;
            worker().reset_client(client);
            if (client.batch != nullptr) {
                client.batch->begin(client.batch->count);
            }
            restart_transaction(client, index);
            return false;
        }
        if (outcome == Outcome::failed) {
            roll_back_locks(client);
        }
        if (client.batch != nullptr && client.op.kind != OpKind::read && outcome >= Outcome::failed) {
            client.batch->set_all_outcomes(outcome);
        }
        return true;
    }

    /// Send a heartbeat, commit or rollback for a transaction's `keys`, without waiting for the response.
    ///
    /// The first matching rule selects the request:
    ///
    /// - `txn.heartbeat_ttl_ms` is set: a heartbeat, which keeps the locks alive.
    /// - `txn.commit_ts` is set: a commit.
    /// - Neither is set: a rollback.
    void send_background_txn_request(const Transaction& txn, std::vector<std::string> keys) {
        if (worker()._is_force_stopping) {
            return;  // the next client that encounters the locks removes them
        }
        std::uint32_t index = static_cast<std::uint32_t>(worker()._clients.size());
        if (_free_background_clients.empty()) {
            worker()._clients.add();
            worker()._clients[index].transaction = std::make_shared<Transaction>();
        } else {
            index = _free_background_clients.back();
            _free_background_clients.pop_back();
        }
        Client& client = worker()._clients[index];
        worker().reset_client(client);
        client.stage = RequestType::commit;
        client.key = keys.front().substr(worker()._plan.key_prefix.size());
        client.sent_ns = loop::now_ns();
        client.deadline_ns = client.sent_ns + worker()._plan.timeout_ns;
        Transaction& helper = *client.transaction;
        helper.start_ts = txn.start_ts;
        helper.commit_ts = txn.commit_ts;
        helper.for_update_ts = txn.for_update_ts;
        helper.heartbeat_ttl_ms = txn.heartbeat_ttl_ms;
        helper.keys = std::move(keys);
        helper.is_background = true;
        worker()._operations.add(index);
        ++_background_count;
        worker().queue_request(index);
    }

    [[nodiscard]] std::uint64_t background_task_count() const noexcept { return _background_count; }

    // ---- the control plane

    void process_lock_resolver_results() {
        const std::int64_t now = loop::now_ns();
        for (const LockResolution& response : worker()._shared.inboxes[worker()._number].take_lock_resolutions()) {
            const std::uint32_t index = response.lock_ticket.client;
            Client& client = worker()._clients[index];
            if (client.turn != response.lock_ticket.turn) {
                continue;  // the operation has timed out
            }
            if (transaction_of(client).is_resolving_status) {
                on_commit_status_resolved(client, index, response, now);
            } else {
                on_lock_resolved(client, index, response, now);
            }
        }
    }

    /// If a timed-out client was waiting for a timestamp, set its error to `pd_unreachable`. Safe to call in RawKV
    /// mode.
    void set_timestamp_timeout_error(Client& client) {
        if (client.wait == Wait::timestamp) {
            const std::string& problem = worker()._timestamps.last_error_message();
            client.last_error = "pd_unreachable";
            client.last_detail = problem.empty() ? "PD gave no timestamp in time" : problem;
        }
    }

  private:
    static constexpr std::uint32_t kLockRetriesBeforeResolve =
        4;  ///< backoffs before the control plane resolves a lock

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }
    [[nodiscard]] const TransactionOptions& options() noexcept { return worker()._plan.transactions; }

    /// The transaction that the client's request belongs to.
    [[nodiscard]] Transaction& transaction_of(const Client& client) {
        return *(client.handles_part_of_batch() ? worker()._clients[client.owner] : client).transaction;
    }

    static void reset_transaction(Transaction& txn) noexcept {
        txn.start_ts = txn.commit_ts = txn.for_update_ts = txn.latest_ts = 0;
        txn.primary = 0;
        txn.has_locks = false;
        txn.resolved_lock_fields.clear();
        txn.needs_two_phase_commit = txn.prewrite_may_commit = txn.is_committed = txn.may_be_committed =
            txn.is_resolving_status = false;
    }

    void restart_transaction(Client& client, std::uint32_t index) {
        reset_transaction(*client.transaction);
        request_timestamp(client, index);
    }

    void request_timestamp(Client& client, std::uint32_t index) {
        client.wait = Wait::timestamp;
        worker()._timestamps.enqueue(index, ++client.turn);
    }

    /// Select the rows of a batch to prewrite, one per key. If a key is updated several times, its last value is used,
    /// which was computed on top of the earlier updates.
    static void select_rows_to_write(const Batch& batch, Transaction& txn) {
        txn.rows.clear();
        for (std::uint32_t i = 0; i < batch.count; ++i) {
            if (batch.rows[i].outcome != Outcome::ok) {
                continue;
            }
            if (!txn.rows.empty() && batch.rows[txn.rows.back()].key == batch.rows[i].key) {
                txn.rows.back() = i;
            } else {
                txn.rows.push_back(i);
            }
        }
    }

    // ---- commits

    void on_prewritten(Client& client, std::uint32_t index, const kvproto::PrewriteResult& reported, std::int64_t now) {
        Transaction& txn = transaction_of(client);
        txn.has_locks = true;
        txn.is_committed = txn.is_committed || reported.one_pc_commit_ts != 0;
        txn.needs_two_phase_commit =
            txn.needs_two_phase_commit || (reported.one_pc_commit_ts == 0 && reported.min_commit_ts == 0);
        txn.commit_ts = std::max(txn.commit_ts, reported.min_commit_ts);
        txn.may_be_committed = txn.may_be_committed || (client.uncertain && txn.prewrite_may_commit);
        client.uncertain = false;
        if (client.handles_part_of_batch() || !commit(client, index)) {
            worker().finish(client, index, Outcome::ok, {}, {}, now);
        }
    }

    /// Start the commit after all keys were prewritten. Returns false if the transaction is already committed.
    [[nodiscard]] bool commit(Client& client, std::uint32_t index) {
        Transaction& txn = *client.transaction;
        if (txn.is_committed) {
            return false;
        }
        if (!txn.needs_two_phase_commit) {
            send_background_txn_request(txn, written_keys(client));
            return false;
        }
        client.stage = RequestType::commit;
        client.attempts = 0;
        txn.keys = written_keys(client);
        const auto primary = txn.keys.begin() + static_cast<std::ptrdiff_t>(txn.primary);
        txn.secondary_keys.assign(txn.keys.begin(), primary);
        txn.keys.erase(txn.keys.begin(), primary);
        client.key = txn.keys.front().substr(worker()._plan.key_prefix.size());
        request_timestamp(client, index);
        return true;
    }

    using KeyIterator = std::vector<std::string>::iterator;

    /// Return an iterator past the last key that fits in one commit or rollback request.
    ///
    /// The request size is limited to keep the resulting Raft entry small. TiKV writes each key into that entry several
    /// times, and also copies values of up to 255 bytes into it.
    [[nodiscard]] static KeyIterator find_request_split_point(KeyIterator first, KeyIterator last) noexcept {
        std::size_t bytes = 0;
        for (std::size_t count = 0; first != last && count < kMaxRequestRows && bytes < kMaxRequestBytes; ++count) {
            bytes += (first++)->size();
        }
        return first;
    }

    void resolve_secondaries_in_background(Transaction& txn) {
        for (KeyIterator first = txn.secondary_keys.begin(); first != txn.secondary_keys.end();) {
            const KeyIterator last = find_request_split_point(first, txn.secondary_keys.end());
            send_background_txn_request(txn, {std::make_move_iterator(first), std::make_move_iterator(last)});
            first = last;
        }
        txn.secondary_keys.clear();
    }

    /// Report the client's operation as finished after a successful commit. In a batch, rows that did not exist keep
    /// the outcome "not found".
    void on_commit_succeeded(Client& client, std::uint32_t index, std::int64_t now) {
        Outcome outcome = Outcome::ok;
        client.uncertain = false;  // no earlier attempt can change the data any more
        if (client.batch != nullptr) {
            client.batch->uncertain = false;
            client.batch->set_all_outcomes(Outcome::ok);
            outcome = client.batch->combined_outcome(true);
        }
        worker().finish(client, index, outcome, {}, {}, now);
    }

    /// All keys that the transaction writes, sorted, with the table's prefix.
    [[nodiscard]] std::vector<std::string> written_keys(const Client& client) {
        if (client.batch == nullptr) {
            return {worker()._plan.key_prefix + client.key};
        }
        std::vector<std::string> keys;
        keys.reserve(client.transaction->rows.size());
        for (const std::uint32_t row : client.transaction->rows) {
            keys.push_back(worker()._plan.key_prefix + client.batch->rows[row].key);
        }
        return keys;
    }

    /// Roll back any locks of a transaction that was certainly not committed.
    void roll_back_locks(const Client& client) {
        const Transaction& txn = *client.transaction;
        const bool may_have_locks = txn.has_locks || txn.for_update_ts != 0 || client.uncertain ||
                                    (client.batch != nullptr && client.batch->uncertain);
        if (may_have_locks && (client.is_write_request() || client.stage == RequestType::lock) &&
            !txn.is_resolving_status) {
            Transaction end;
            end.start_ts = txn.start_ts;
            send_background_txn_request(end, written_keys(client));
        }
    }

    // ---- background clients

    void finish_background_txn_request(Client& client, std::uint32_t index) {
        worker()._operations.remove(index);
        client.wait = Wait::nothing;
        ++client.turn;
        --_background_count;
        _free_background_clients.push_back(index);
    }

    // ---- errors and locks

    void on_key_error(Client& client, std::uint32_t index, std::string_view bytes, std::int64_t now) {
        kvproto::KeyError error;
        if (!kvproto::read_key_error(bytes, error)) {
            error.kind = kvproto::KeyErrorKind::unknown;
        }
        const Transaction& txn = transaction_of(client);
        if (txn.is_background) {  // others have already removed the lock
            return worker().finish(client, index, Outcome::failed, "txn_aborted", {}, now);
        }
        const bool is_prewrite = client.stage == RequestType::write || client.stage == RequestType::remove;
        const bool is_newer = is_prewrite && error.lock_ts > txn.start_ts;  // its commit will conflict with this one
        if (error.kind == kvproto::KeyErrorKind::locked && !is_newer) {
            return on_key_locked(client, index, error, now);
        }
        if (error.kind == kvproto::KeyErrorKind::commit_ts_expired) {  // a reader has increased the lock's minimum
            client.uncertain = false;
            return request_timestamp(client, index);
        }
        if (client.stage == RequestType::lock &&
            error.kind == kvproto::KeyErrorKind::conflict) {  // lock the newer version
            record_lock_conflict(client);
            return request_timestamp(client, index);
        }
        std::string_view name = kvproto::kKeyErrorNames[static_cast<std::size_t>(error.kind)];
        std::string detail = "another transaction has written the key in the meantime";
        if (is_newer) {
            name = kWriteConflict;
        } else if (error.kind == kvproto::KeyErrorKind::deadlock) {
            detail = "transactions wait for each other's locks";
        } else if (error.kind != kvproto::KeyErrorKind::conflict) {
            const bool is_text =
                error.kind == kvproto::KeyErrorKind::retryable || error.kind == kvproto::KeyErrorKind::abort;
            detail = is_text ? std::string(error.body) : "the transaction cannot be committed";
        }
        if (error.kind == kvproto::KeyErrorKind::abort) {
            const tikv::ClassifiedError classified = tikv::classify_store_error(error.body);
            name = classified.verdict.write_outcome == tikv::WriteOutcome::always_rejected ? classified.name : name;
            if (error.body.find("PessimisticLockNotFound") != std::string_view::npos) {
                name = "lock_lost";
                detail = "a store has lost a lock of the transaction, and another one has used the key";
            }
        }
        worker()._attempts.add(name);
        if (client.stage == RequestType::commit) {
            client.uncertain = true;  // others have probably rolled it back; the control plane finds out
        }
        worker().finish(client, index, client.uncertain ? Outcome::unknown : Outcome::failed, name, detail, now);
    }

    void record_lock_conflict(Client& client) {
        client.last_error = "locked";
        client.last_detail = "another transaction has locked the key";
        worker()._attempts.add(client.last_error);
    }

    /// Handle a key that another transaction has locked. Most locks last only milliseconds, so retry a few times before
    /// calling on the Python lock resolver.
    void on_key_locked(Client& client, std::uint32_t index, const kvproto::KeyError& error, std::int64_t now) {
        record_lock_conflict(client);
        if (transaction_of(client).start_ts ==
            kLatestTimestamp) {  // with a real timestamp, later locks cannot block the read
            return restart_transaction(client, index);
        }
        if (client.attempts <= kLockRetriesBeforeResolve &&
            client.stage != RequestType::lock) {  // else the store has waited
            return pause(client, index, lock_backoff_ns(client), now);
        }
        LockResolveRequest query;
        query.start_ts = transaction_of(client).start_ts;
        query.lock = error.body;
        query.is_write = client.is_write_request() || client.stage == RequestType::lock;
        submit_to_lock_resolver(client, index, std::move(query), error.lock_ts);
    }

    [[nodiscard]] std::int64_t lock_backoff_ns(const Client& client) {
        return tikv::pause_ns(tikv::BackoffKind::region, client.attempts, worker()._rng.next());
    }
    void pause(Client& client, std::uint32_t index, std::int64_t pause_ns, std::int64_t now) {
        worker().set_timer(client, index, std::min(now + pause_ns, client.deadline_ns), Wait::pause);
    }

    void submit_to_lock_resolver(Client& client, std::uint32_t index, LockResolveRequest query, std::uint64_t lock_ts) {
        client.wait = Wait::lock;
        query.lock_ticket = {worker()._number, index, ++client.turn, lock_ts};
        query.deadline_ns = client.deadline_ns;
        worker()._shared.lock_queries.submit(std::move(query));
    }

    void on_lock_resolved(Client& client, std::uint32_t index, const LockResolution& response, std::int64_t now) {
        constexpr std::uint32_t kResolvedLocks = 13;
        constexpr std::uint32_t kCommittedLocks = 22;
        if (response.state == LockState::ignored || response.state == LockState::committed) {
            const std::uint32_t field = response.state == LockState::ignored ? kResolvedLocks : kCommittedLocks;
            std::string& locks = transaction_of(client).resolved_lock_fields;
            const std::size_t size = locks.size();
            locks.resize(size + kvproto::integer_field_size(field, response.lock_ticket.lock_ts));
            kvproto::write_integer_field(locks.data() + size, field, response.lock_ticket.lock_ts);
        } else if (response.state == LockState::alive && worker().is_locking_out_of_key_order(client)) {
            return worker().finish(client, index, Outcome::failed, "deadlock",
                                   "it waited long for a lock while it held that of a later key", now);
        } else if (response.state == LockState::alive) {
            return pause(client, index, std::min(response.pause_ns, lock_backoff_ns(client)), now);
        } else if (response.state == LockState::unresolved) {
            client.last_detail = response.problem;
            return pause(client, index, lock_backoff_ns(client), now);
        }
        client.sent_ns = now;
        client.attempts =
            kLockRetriesBeforeResolve;  // a further lock would be a new one, probably from the same client
        worker().queue_request(index);
    }

    /// Ask the Python lock resolver whether a transaction with an unknown outcome was committed.
    ///
    /// The operation's timeout restarts, to allow time for the lookup. The operation moves to the end of the list of
    /// running operations, because that list must stay sorted by deadline.
    void resolve_commit_status(Client& client, std::uint32_t index, std::string_view error, std::string_view detail,
                               std::int64_t now) {
        Transaction& txn = *client.transaction;
        txn.is_resolving_status = true;
        client.uncertain = true;
        client.last_error = error;
        client.last_detail = std::string(detail);
        worker()._operations.remove(index);
        client.deadline_ns = now + worker()._plan.timeout_ns;
        worker()._operations.add(index);
        LockResolveRequest query;
        query.start_ts = txn.start_ts;
        query.keys = written_keys(client);
        query.primary = query.keys[txn.primary];
        submit_to_lock_resolver(client, index, std::move(query), txn.start_ts);
    }

    void on_commit_status_resolved(Client& client, std::uint32_t index, const LockResolution& response,
                                   std::int64_t now) {
        const std::string_view error = client.last_error;
        const std::string detail = client.last_detail;
        if (response.state == LockState::unresolved) {
            worker().finish(client, index, Outcome::unknown, error, detail + "; " + response.problem, now);
        } else if (response.commit_ts != 0) {
            on_commit_succeeded(client, index, now);
        } else {
            client.uncertain = false;
            worker().finish(client, index, Outcome::failed, error, detail, now);
        }
    }

    std::uint64_t _background_count = 0;  ///< number of running background clients
    std::vector<std::uint32_t> _free_background_clients;
};

}  // namespace ycsbpy::engine
