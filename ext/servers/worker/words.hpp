// The form in which a codec and the Python driver of its database talk: lists of byte strings.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ycsbpy::servers {

using Words = std::vector<std::string>;

/// Calls Python, from any thread. The first word of a question is its topic. Throws if Python raises.
using Ask = std::function<Words(const Words&)>;

/// A word that Python has made of a number or a truth value.
[[nodiscard]] inline std::uint64_t number(const std::string& word) {
    return std::stoull(word);
}

}  // namespace ycsbpy::servers
