// The message format between a codec and its Python driver: a list of byte strings.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ycsbpy::servers {

using CodecArgs = std::vector<std::string>;

/// A function through which C++ protocol code requests information from the Python database driver.
///
/// The argument and the result are lists of strings. The argument starts with the request's name: for example,
/// {"settings"} fetches the driver's settings. Any thread may call it. Throws if Python raises.
using QueryCallback = std::function<CodecArgs(const CodecArgs&)>;

/// Parse an integer or boolean that Python has sent as a string.
[[nodiscard]] inline std::uint64_t parse_uint(const std::string& word) {
    return std::stoull(word);
}

}  // namespace ycsbpy::servers
