// Replies of Redis. The first byte chooses the layout, and whether the server is a cluster.
#include "redis_kit.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size != 0) {
        kit::fuzz_codec(kit::redis_setup((data[0] & 1) != 0, (data[0] & 2) != 0), data + 1, size - 1, false);
    }
    return 0;
}
