// A codec's access to the workload and to the Python driver.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "common/generators/operation_source.hpp"
#include "common/phase/phase_client.hpp"
#include "common/phase/violations.hpp"
#include "servers/worker/codec_args.hpp"

namespace ycsbpy::servers {

using engine::Outcome;

/// The action to take on a connection after an error.
enum class ConnectionAction : std::uint8_t {
    keep = 0,
    close = 1,
    renew = 2,  ///< connected to the wrong server; Python decides which connections to replace
};

/// A server error as classified by the Python driver.
struct ErrorClass {
    std::string name;
    std::string detail;
    Outcome outcome = Outcome::unknown;  ///< the outcome if the call was a write
    ConnectionAction connection_action_after_error = ConnectionAction::keep;
};

class WorkloadAndDriverAccess {
  public:
    WorkloadAndDriverAccess(const OperationSource& source, engine::DataIntegrityViolations& violations,
                            QueryCallback call_python_driver)
        : _source(source), _violations(violations), _call_python_driver(std::move(call_python_driver)) {}

    [[nodiscard]] const OperationSource& source() const noexcept { return _source; }
    [[nodiscard]] const WorkloadSpec& spec() const noexcept { return _source.spec(); }
    [[nodiscard]] const std::vector<std::string>& fields() const noexcept { return spec().fieldnames; }
    [[nodiscard]] engine::DataIntegrityViolations& integrity_violations() noexcept { return _violations; }

    /// Request information from the Python driver, such as its settings or an SQL text. The first item of `query` names
    /// the information, as in `{"settings"}`.
    ///
    /// This blocks on the GIL, so call it rarely and cache the result.
    [[nodiscard]] CodecArgs call_python_driver(const CodecArgs& query) const { return _call_python_driver(query); }

    /// Ask the Python driver what a server error means for the operation and its connection. The result is cached by
    /// `code`, so the classification must not depend on `message`. The reference is valid until this method is called
    /// again.
    [[nodiscard]] const ErrorClass& classify_server_error(std::string_view code, std::string_view message) {
        code = code.substr(0, kMaxErrorTextBytes);
        if (const auto known = _error_classes.find(code); known != _error_classes.end()) {
            return known->second;
        }
        if (_error_classes.size() >= kMaxCachedErrors) {
            _error_classes.clear();
        }
        const CodecArgs response =
            call_python_driver({"error", std::string(code), std::string(message.substr(0, kMaxErrorTextBytes))});
        return _error_classes[std::string(code)] = {response.at(0), response.at(1),
                                                    static_cast<Outcome>(parse_uint(response.at(2))),
                                                    static_cast<ConnectionAction>(parse_uint(response.at(3)))};
    }

    /// Whether a value that was read equals the deterministic value that `dataintegrity=true` writes for this key and
    /// field.
    [[nodiscard]] bool is_expected_value(std::string_view key, std::size_t field, std::string_view value) {
        _expected.resize(spec().fieldlength);
        return values::matches_deterministic_value(value, key, fields()[field], _expected, spec().go_ycsb_values);
    }

  private:
    static constexpr std::size_t kMaxErrorTextBytes = 1000;
    static constexpr std::size_t kMaxCachedErrors = 1000;

    const OperationSource& _source;
    engine::DataIntegrityViolations& _violations;
    QueryCallback _call_python_driver;
    std::map<std::string, ErrorClass, std::less<>> _error_classes;
    std::string _expected;
};

}  // namespace ycsbpy::servers
