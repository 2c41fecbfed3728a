// The exception for a lost connection.
#pragma once

#include <stdexcept>

namespace ycsbpy::servers {

/// Thrown if the server has closed the connection or stopped responding.
struct ConnectionLost : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// Thrown if we give up a connection because the server is silent. Unlike other losses, this is no sign of a restart.
struct ConnectionTimedOut : ConnectionLost {
    using ConnectionLost::ConnectionLost;
};

}  // namespace ycsbpy::servers
