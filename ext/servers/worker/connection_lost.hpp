// The exception for a lost connection.
#pragma once

#include <stdexcept>

namespace ycsbpy::servers {

/// Thrown if the server has closed the connection or stopped responding.
struct ConnectionLost : std::runtime_error {
    using std::runtime_error::runtime_error;
};

}  // namespace ycsbpy::servers
