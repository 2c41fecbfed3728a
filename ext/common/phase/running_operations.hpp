// The running operations of a thread, in the order in which they began. This is also the order of their deadlines.
#pragma once

#include <cstdint>

#include "common/phase/phase_client.hpp"

namespace ycsbpy::engine {

/// The clients that have an operation in flight, oldest first. The list is linked by client index.
template <class Client>
class RunningOperations {
  public:
    explicit RunningOperations(ClientList<Client>& clients) : _clients(clients) {}

    void add(std::uint32_t index) noexcept {
        Client& client = _clients[index];
        client.older = _youngest;
        client.younger = kNoClient;
        (_youngest == kNoClient ? _oldest : _clients[_youngest].younger) = index;
        _youngest = index;
    }

    void remove(std::uint32_t index) noexcept {
        const Client& client = _clients[index];
        (client.older == kNoClient ? _oldest : _clients[client.older].younger) = client.younger;
        (client.younger == kNoClient ? _youngest : _clients[client.younger].older) = client.older;
    }

    /// The client whose operation times out first; `kNoClient` if none is running.
    [[nodiscard]] std::uint32_t oldest_client_index() const noexcept { return _oldest; }

  private:
    ClientList<Client>& _clients;
    std::uint32_t _oldest = kNoClient;
    std::uint32_t _youngest = kNoClient;
};

}  // namespace ycsbpy::engine
