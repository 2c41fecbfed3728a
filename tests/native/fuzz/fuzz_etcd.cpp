// Any bytes as the replies of etcd.
#include "etcd_kit.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    kit::fuzz_codec(kit::etcd_setup(), data, size);
    return 0;
}
