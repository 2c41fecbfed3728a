// Classifies TiKV errors: whether the write may have been applied, and how to retry. The rules match
// databases/tikv/errors.py.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "tikv/kvproto/region_error.hpp"

namespace ycsbpy::tikv {

/// What an error guarantees about whether the request was applied.
enum class WriteOutcome : std::uint8_t {
    nothing,          ///< the request may have been applied, or may still be applied
    not_applied,      ///< this attempt was not applied and never will be
    always_rejected,  ///< no attempt of the same request will ever be applied
};

/// What to do next if the operation may be retried.
enum class RetryAction : std::uint8_t {
    at_once,     ///< retry immediately with the updated Region cache
    relocate,    ///< ask PD for the Region, and retry after a short pause
    pause,       ///< retry the same Region after a short pause
    long_pause,  ///< retry after a long pause, because the store is overloaded
    give_up,
};

struct RetryVerdict {
    WriteOutcome write_outcome;
    RetryAction next;
};

[[nodiscard]] constexpr RetryVerdict retry_verdict_for(kvproto::RegionErrorKind kind) noexcept {
    using enum kvproto::RegionErrorKind;
    switch (kind) {
        case not_leader:
        case epoch_not_match:
            return {WriteOutcome::not_applied,
                    RetryAction::at_once};  // if the error has newer Region information; otherwise the caller relocates
        case key_not_in_region:
        case store_not_match:
        case mismatch_peer_id:
        case is_witness:
        case recovery_in_progress:
            return {WriteOutcome::not_applied, RetryAction::relocate};
        case server_is_busy:
        case disk_full:
            return {WriteOutcome::not_applied, RetryAction::long_pause};
        case region_not_initialized:
        case max_timestamp_not_synced:
        case proposal_in_merging_mode:
        case flashback_in_progress:
        case flashback_not_prepared:
            return {WriteOutcome::not_applied, RetryAction::pause};
        case raft_entry_too_large:
            return {WriteOutcome::always_rejected, RetryAction::give_up};
        // Stores also return these errors for requests that were proposed before the peer lost its leadership or was
        // removed. The new leader may still commit such a request.
        case region_not_found:
            return {WriteOutcome::nothing, RetryAction::relocate};
        case stale_command:
        case read_index_not_ready:
        case data_is_not_ready:
        case bucket_version_not_match:
        case undetermined_result:
        case message_only:
            return {WriteOutcome::nothing, RetryAction::pause};
    }
    return {WriteOutcome::nothing, RetryAction::pause};
}

/// A classified error: its stable name, whether the request may have been applied, and how to retry.
struct ClassifiedError {
    std::string_view name;
    RetryVerdict verdict;
};

namespace detail {

[[nodiscard]] constexpr char to_ascii_lower(char c) noexcept {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
}

/// Whether `text` contains `substring`, ignoring case. `substring` must be in lower case.
[[nodiscard]] inline bool contains_ignoring_case(std::string_view text, std::string_view substring) noexcept {
    return std::search(text.begin(), text.end(), substring.begin(), substring.end(),
                       [](char a, char b) { return to_ascii_lower(a) == b; }) != text.end();
}

struct ErrorPattern {
    std::string_view substring;  ///< substring of the message, in lower case
    ClassifiedError classified;
};

/// Classify an error message by the first pattern that it contains; null if there is none.
[[nodiscard]] inline const ClassifiedError* match_error_text(std::string_view text,
                                                             std::span<const ErrorPattern> texts) noexcept {
    const auto known = std::ranges::find_if(
        texts, [&](const ErrorPattern& one) { return contains_ignoring_case(text, one.substring); });
    return known == texts.end() ? nullptr : &known->classified;
}

}  // namespace detail

/// Decide whether a request that got a Region error may have been applied, and how to retry it.
///
/// Some errors have only a message and no type. A few known messages prove that the request was never proposed to Raft,
/// and so was not applied. With any other message, such as a disk error, an engine error or a dropped callback, the
/// request may have been applied.
[[nodiscard]] inline ClassifiedError classify_region_error(const kvproto::RegionError& error) noexcept {
    static constexpr RetryVerdict kNotProposed{WriteOutcome::not_applied, RetryAction::pause};
    static constexpr std::array<detail::ErrorPattern, 3> kMessages{{
        {"raft: proposal dropped", {"proposal_dropped", kNotProposed}},  // usually during a leader transfer
        {"discard due to", {"request_discarded", kNotProposed}},         // the Region's queue was closed
        {"deadline is exceeded", {"deadline_exceeded", kNotProposed}},   // newer versions return `server_is_busy`
    }};
    if (error.kind == kvproto::RegionErrorKind::message_only) {
        if (const ClassifiedError* const known = detail::match_error_text(error.message, kMessages)) {
            return *known;
        }
    }
    // Requests that still waited when the peer was removed. Others have the message "region N not found".
    if (error.kind == kvproto::RegionErrorKind::region_not_found && error.message == "region is not found") {
        return {"region_not_found", {WriteOutcome::not_applied, RetryAction::relocate}};
    }
    return {kvproto::kRegionErrorNames[static_cast<std::size_t>(error.kind)], retry_verdict_for(error.kind)};
}

/// Classify the `error` text of a TiKV response. Known validation errors, such as a key that is too large, and a
/// missing timestamp prove that the request was not applied. After any other error, it may have been.
[[nodiscard]] inline ClassifiedError classify_store_error(std::string_view text) noexcept {
    static constexpr RetryVerdict kRejected{WriteOutcome::always_rejected, RetryAction::give_up};
    static constexpr std::array<detail::ErrorPattern, 13> kTexts{{
        {"max key size exceeded", {"key_too_large", kRejected}},
        {"keytoolarge", {"key_too_large", kRejected}},
        {"invalid cf name", {"invalid_cf", kRejected}},
        {"invalidcf", {"invalid_cf", kRejected}},
        {"cf is deprecated", {"invalid_cf", kRejected}},
        {"ttl is not enabled", {"ttl_not_enabled", kRejected}},
        {"ttlnotenabled", {"ttl_not_enabled", kRejected}},
        {"api version in request does not match", {"api_version_not_matched", kRejected}},
        {"apiversionnotmatched", {"api_version_not_matched", kRejected}},
        {"key mode mismatched", {"invalid_key_mode", kRejected}},
        {"invalidkeymode", {"invalid_key_mode", kRejected}},
        {"invalidkeyrangemode", {"invalid_key_mode", kRejected}},
        {"fail to get ts", {"no_timestamp", {WriteOutcome::not_applied, RetryAction::pause}}},
    }};
    const ClassifiedError* const known = detail::match_error_text(text, kTexts);
    return known != nullptr ? *known : ClassifiedError{"store_error", {WriteOutcome::nothing, RetryAction::give_up}};
}

}  // namespace ycsbpy::tikv
