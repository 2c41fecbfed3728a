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

    /// Verify the result of a read. `value` is null if the record does not exist.
    [[nodiscard]] DataError verify_read(const Operation& op, RequestType stage, std::string_view key,
                                        const std::string_view* value) {
        if (targets_nonexistent_key(op.record)) [[unlikely]] {
            const bool is_checked = worker()._plan.strict != nullptr || worker()._source.spec().dataintegrity;
            return make_wrong_data_error(
                report_integrity_violation(key, is_checked && value != nullptr ? kNeverWrittenMessage : ""));
        }
        if (stage == RequestType::read && worker()._plan.strict != nullptr) {
            return make_wrong_data_error(verify_strictly(op, key, value));  // also finds values that cannot be decoded
        }
        if (value != nullptr) {
            if (std::string problem = row_decode_error(*value, worker()._row_layout); !problem.empty()) {
                return {"bad_row", std::move(problem)};
            }
        }
        const WorkloadSpec& spec = worker()._source.spec();
        if (stage != RequestType::read || !spec.dataintegrity) {
            return {};
        }
        if (value != nullptr) {
            return make_wrong_data_error(report_integrity_violation(key, difference(spec, key, op.read_field, *value)));
        }
        return make_wrong_data_error(report_integrity_violation(key, missing_record_message(spec)));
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
    [[nodiscard]] static DataError make_wrong_data_error(std::string detail) {
        return detail.empty() ? DataError() : DataError{"wrong_data", std::move(detail)};
    }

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
        return difference.found.empty()
                   ? std::string()
                   : report_integrity_violation(key, "expected " + difference.expected + ", found " + difference.found);
    }

    [[nodiscard]] std::string report_integrity_violation(std::string_view key, std::string_view problem) {
        return problem.empty() ? std::string() : worker()._violations.record_and_describe(key, problem);
    }

    /// Add one write to the log for `dataintegrity=strict`. `uncertain` means that an earlier attempt has an unknown
    /// outcome, and could still take effect after a successful retry.
    void log_write(const Operation& op, Outcome outcome, bool uncertain, std::int64_t began, std::int64_t ended) const {
        const std::uint64_t number = integrity::make_write_id(op.number, worker()._plan.phase_kind);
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
