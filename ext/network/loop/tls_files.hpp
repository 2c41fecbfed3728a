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

/// How strictly the server's certificate is verified.
enum class TlsCheck : std::uint8_t { nothing = 0, issuer = 1, name = 2 };

/// TLS verification and ALPN options. The defaults suit TiKV.
struct TlsOptions {
    TlsCheck check = TlsCheck::name;
    bool is_http2 = true;   ///< the server must agree on "h2" by ALPN
    std::string ca_folder;  ///< an OpenSSL CApath directory with more CA certificates
};

}  // namespace ycsbpy::loop
