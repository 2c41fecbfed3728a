// MongoDB's codec on the collection `db.t`, without options.
#pragma once

#include "codec_kit.hpp"
#include "servers/mongodb/codec.hpp"

inline kit::Setup mongodb_setup() {
    return {.codec = [](auto& context) { return std::make_unique<ycsbpy::mongodb::Codec>(context); },
            .response = {},
            .login = {"t", "db", "", ""}};
}
