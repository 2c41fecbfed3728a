// The certificates for TLS.
#pragma once

#include <cstdint>
#include <string>

namespace ycsbpy::loop {

/// Contents of PEM files. If `ca` is empty, TLS is off. If `cert` is empty, no client certificate is sent.
struct TlsFiles {
    std::string ca;
    std::string cert;
    std::string key;
};

/// How much of the server's certificate must be right.
enum class TlsCheck : std::uint8_t { nothing = 0, issuer = 1, name = 2 };

/// The defaults are those of TiKV.
struct TlsRules {
    TlsCheck check = TlsCheck::name;
    bool is_http2 = true;   ///< the server must agree on "h2" by ALPN
    std::string ca_folder;  ///< further authorities, as OpenSSL looks them up
};

}  // namespace ycsbpy::loop
