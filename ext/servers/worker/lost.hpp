// The end of a connection that the server has caused.
#pragma once

#include <stdexcept>

namespace ycsbpy::servers {

/// A codec throws this if the server has ended the connection, or no longer answers.
struct Lost : std::runtime_error {
    using std::runtime_error::runtime_error;
};

}  // namespace ycsbpy::servers
