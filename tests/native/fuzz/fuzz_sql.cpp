// Feeds replies to the codecs of MySQL and PostgreSQL. The first byte chooses one of them, and its settings.
#include "sql_kit.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) {
        return 0;
    }
    const bool is_batch = (data[0] & 2) != 0;
    if ((data[0] & 1) != 0) {
        kit::fuzz_codec(kit::sql_setup<ycsbpy::postgres::Session>(is_batch, data[0] >> 2 & 3), data + 1, size - 1);
    } else {
        kit::fuzz_codec(kit::sql_setup<ycsbpy::mysql::Session>(is_batch, 1 + (data[0] >> 2 & 3)), data + 1, size - 1);
    }
    return 0;
}
