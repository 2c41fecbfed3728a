// The floor under a client of Redis: it reads YCSB's rows with epoll, and neither parses nor times them.
//
//     c++ -std=c++23 -O2 bench/bare_redis.cpp -o /tmp/bare_redis && /tmp/bare_redis 6379 32 100000 10000 readtable/1
//
// Arguments: the port on this machine, connections, reads, records, and what stands before the 12 digits of each key.
// Each connection has one read in flight. A row must have ten fields of 100 bytes, so that a reply has a known size.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::size_t kDigits = 12;
constexpr std::size_t kReplyBytes = 5 + 10 * ((4 + 6 + 2) + (6 + 100 + 2));
constexpr std::string_view kReplyHead = "*20\r\n";

void require(bool holds, const char* what) {
    if (!holds) {
        std::fprintf(stderr, "bare_redis: %s\n", what);
        std::exit(1);
    }
}

int connect_to(int port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    require(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0, "cannot connect");
    return fd;
}

/// The command HGETALL, of which only the digits of the key change.
class Read {
  public:
    Read(const std::string& prefix, unsigned long records) : _records(records) {
        _bytes = "*2\r\n$7\r\nHGETALL\r\n$" + std::to_string(prefix.size() + kDigits) + "\r\n" + prefix;
        _digits_at = _bytes.size();
        _bytes += std::string(kDigits, '0') + "\r\n";
    }

    void send_on(int fd) {
        unsigned long record = _random() % _records;
        for (std::size_t place = kDigits; place != 0; --place, record /= 10) {
            _bytes[_digits_at + place - 1] = static_cast<char>('0' + record % 10);
        }
        require(send(fd, _bytes.data(), _bytes.size(), 0) == static_cast<ssize_t>(_bytes.size()), "cannot send");
    }

  private:
    std::string _bytes;
    std::size_t _digits_at = 0;
    unsigned long _records;
    std::minstd_rand _random;
};

}  // namespace

int main(int argc, char** argv) {
    require(argc == 6, "the arguments are PORT CONNECTIONS READS RECORDS PREFIX");
    const long connections = std::atol(argv[2]);
    const long reads = std::atol(argv[3]);
    Read read(argv[5], std::strtoul(argv[4], nullptr, 10));
    const int poller = epoll_create1(0);
    long sent = 0;
    for (; sent < connections && sent < reads; ++sent) {
        const int fd = connect_to(std::atoi(argv[1]));
        epoll_event event{EPOLLIN, {.fd = fd}};
        require(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event) == 0, "cannot watch a connection");
        read.send_on(fd);
    }
    std::array<epoll_event, 64> events{};
    std::vector<char> reply(16 * 1024);
    for (long answered = 0; answered < reads;) {
        const int ready = epoll_wait(poller, events.data(), static_cast<int>(events.size()), 10'000);
        require(ready > 0, "no response within 10 s");
        for (int place = 0; place < ready; ++place, ++answered) {
            const int fd = events[place].data.fd;
            const bool is_whole = recv(fd, reply.data(), reply.size(), 0) == kReplyBytes;
            require(is_whole && std::string_view(reply.data(), kReplyHead.size()) == kReplyHead, "a reply is no row");
            if (sent < reads) {
                read.send_on(fd);
                ++sent;
            }
        }
    }
    return 0;
}
