// How a worker checks the data that it reads (`dataintegrity`), and logs what it writes (`dataintegrity=strict`).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/generators/operation_source.hpp"
#include "common/integrity/strict_data.hpp"
#include "common/phase/violations.hpp"
#include "network/loop/clock.hpp"
#include "tikv/worker/batch.hpp"
#include "tikv/worker/client.hpp"
#include "tikv/worker/row_check.hpp"
#include "tikv/worker/shared.hpp"

namespace ycsbpy::engine {

/// Verifies the rows that are read, and remembers each write so that lost writes can be detected later. A CRTP base of
/// `Worker`.
template <class Worker>
class DataVerifier {
  protected:
    /// An error in the data that a read returned. `error` is empty if the data is valid.
    struct DataError {
        std::string_view error;
        std::string detail;
    };

    /// Verify the result of a read, and add its size to `returned`. `value` is null if the record does not exist, which
    /// may be a violation, but is no error.
    [[nodiscard]] DataError verify_read(const Operation& op, RequestType stage, std::string_view key,
                                        const std::string_view* value, ReturnedData& returned) {
        const WorkloadSpec& spec = worker()._source.spec();
        const bool is_strict = worker()._plan.strict != nullptr;
        if (targets_nonexistent_key(op.record)) [[unlikely]] {
            const bool is_wrong = value != nullptr && (is_strict || spec.dataintegrity);
            return report_violation(op, key, value, is_wrong ? kNeverWrittenMessage : "");
        }
        if (stage == RequestType::read && is_strict) {  // this also finds values that cannot be decoded
            if (const std::string problem = verify_strictly(op, key, value); !problem.empty()) {
                return report_violation(op, key, value, problem);
            }
        }
        if (value != nullptr) {
            if (std::string problem = row_decode_error(*value, worker()._row_layout); !problem.empty()) {
                return {"bad_row", std::move(problem)};
            }
            returned.read_bytes += stage == RequestType::read ? worker()._row_layout.requested_bytes(op) : 0;
        }
        if (stage != RequestType::read || !spec.dataintegrity) {
            return {};
        }
        if (value != nullptr) {
            return report_violation(op, key, value, difference(spec, key, op.read_field, *value));
        }
        return report_violation(op, key, value, requires_every_record(spec) ? kMissingRecordMessage : "");
    }

    /// Add a finished operation's writes to the log that `dataintegrity=strict` verifies.
    void log_writes(const Client& client, Outcome outcome) const {
        if (worker()._plan.strict == nullptr || client.op.kind == OpKind::read || client.op.kind == OpKind::scan) {
            return;
        }
        const std::int64_t now = loop::now_ns();  // taken after the response, or overlapping writes could seem ordered
        if (client.batch == nullptr) {
            return log_write(client.op, outcome, client.uncertain, client.start_ns, now);
        }
        for (std::size_t i = 0; i < client.batch->count; ++i) {
            const BatchRow& row = client.batch->rows[i];
            log_write(row.op, row.outcome, client.batch->uncertain, client.start_ns, now);
        }
    }

  private:
    [[nodiscard]] std::string verify_strictly(const Operation& op, std::string_view key,
                                              const std::string_view* value) {
        integrity::IntegrityChecker& strict = *worker()._plan.strict;
        integrity::RowCheckResult difference = strict.verify_read_value(op.record, value);
        if (difference.owner) {
            std::string owner(worker()._source.key_buffer_size(), '\0');
            owner.resize(worker()._source.format_key_into(*difference.owner, owner.data()));
            difference.found = "the value of " + owner + " (" + difference.found + ")";
        }
        if (strict.has_write_logs() && (difference.is_uncertain || !difference.found.empty())) {
            const auto* const region = worker()._regions.find(std::string(worker()._plan.key_prefix).append(key));
            strict.add_finding({std::string(key), region == nullptr ? 0 : region->id,
                                region == nullptr ? 0 : region->store_id, difference.expected, difference.found});
        }
        return difference.found.empty() ? "" : "expected " + difference.expected + ", found " + difference.found;
    }

    /// Count a wrong or missing `value`, unless `problem` is empty.
    [[nodiscard]] DataError report_violation(const Operation& op, std::string_view key, const std::string_view* value,
                                             std::string_view problem) {
        if (problem.empty()) {
            return {};
        }
        if (value == nullptr) {
            worker()._violations.record_missing(op, key, problem);
            return {};
        }
        return {"wrong_data", worker()._violations.record_wrong_data(op, key, problem)};
    }

    /// Add one write to the log for `dataintegrity=strict`. `uncertain` means that an earlier attempt has an unknown
    /// outcome, and could still take effect after a successful retry.
    void log_write(const Operation& op, Outcome outcome, bool uncertain, std::int64_t began, std::int64_t ended) const {
        const std::uint64_t number = integrity::make_write_id(op.number, worker()._plan.phase);
        integrity::WriteLog& log = worker()._plan.strict->logged_writes();
        if (outcome == Outcome::unknown || (outcome == Outcome::ok && uncertain)) {
            log.add(op.record, number, began, ended, false);
        }
        if (outcome == Outcome::ok) {
            log.add(op.record, number, began, ended, true);
        }
    }

    [[nodiscard]] Worker& worker() noexcept { return static_cast<Worker&>(*this); }
    [[nodiscard]] const Worker& worker() const noexcept { return static_cast<const Worker&>(*this); }
};

}  // namespace ycsbpy::engine
