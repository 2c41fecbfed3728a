// The code for systems that lack a call. `test_other_systems.py` runs this program.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>

#include <iostream>
#include <string>

#include "network/loop/system.hpp"
#define YCSBPY_PORTABLE 1
#include "servers/sql/number_text.hpp"

namespace {

constexpr unsigned kEpollPwait2 = 441;

/// Make `epoll_pwait2` fail in this process, as an older container does, and wait for an event that is ready.
std::size_t events_without_pwait2(unsigned error) {
    sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, kEpollPwait2, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const sock_fprog filter{std::size(rules), rules};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0) {
        throw std::system_error(errno, std::generic_category(), "seccomp");
    }
    ycsbpy::loop::Poller poller;
    const ycsbpy::loop::Waker nudge;
    poller.add(nudge.fd(), ycsbpy::loop::kReadable, 1);
    nudge.notify();
    ycsbpy::loop::Event events[2];
    return poller.wait(events, 1'000'000'000);
}

}  // namespace

int main(int, char** arguments) {
    const std::string_view what = arguments[1];
    char buffer[32];
    if (what == "float") {
        std::cout << ycsbpy::sql::number_text(std::stof(arguments[2]), buffer);
    } else if (what == "double") {
        std::cout << ycsbpy::sql::number_text(std::stod(arguments[2]), buffer);
    } else {
        std::cout << events_without_pwait2(std::stoul(arguments[2]));
    }
}
