// Any bytes as the replies of a MongoDB server.
#include "mongodb_setup.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    kit::fuzz_codec(mongodb_setup(), data, size);
    return 0;
}
