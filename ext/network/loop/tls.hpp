// TLS for non-blocking sockets, with OpenSSL and memory BIOs. Requires TLS 1.2 or newer. `TlsOptions` says what is
// checked.
//
// If the package was built without OpenSSL's headers (YCSBPY_TLS is not 1), the constructor of `TlsContext` throws, and
// the other functions are never called.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

#include "network/loop/socket.hpp"
#include "network/loop/tls_files.hpp"

#if YCSBPY_TLS
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <new>
#include <vector>
#endif

namespace ycsbpy::loop {

#if YCSBPY_TLS

inline constexpr bool kHasTls = true;

namespace detail {

template <auto free_function>
struct Deleter {
    template <class T>
    void operator()(T* one) const noexcept {
        free_function(one);
    }
};
template <class T, auto free_function>
using Owned = std::unique_ptr<T, Deleter<free_function>>;

/// OpenSSL's message for the last error, in one line, or `fallback`. Clears OpenSSL's error queue.
[[nodiscard]] inline std::string openssl_error(std::string_view fallback) {
    const unsigned long code = ERR_peek_last_error();
    const char* const reason = code == 0 ? nullptr : ERR_reason_error_string(code);
    std::string text(reason == nullptr ? fallback : std::string_view(reason));
    ERR_clear_error();
    return text;
}

}  // namespace detail

/// TLS settings that all connections to a cluster share. Thread-safe.
class TlsContext {
  public:
    /// Create a client context from PEM certificates. Throws std::runtime_error with a one-line message if a file is
    /// invalid or the key does not match the certificate.
    explicit TlsContext(const TlsFiles& files, const TlsOptions& options = {})
        : _context(SSL_CTX_new(TLS_client_method())), _options(options) {
        check(_context != nullptr, "no TLS context");
        SSL_CTX* const context = _context.get();
        check(SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1, "TLS 1.2");
        SSL_CTX_set_verify(context, options.check == TlsCheck::nothing ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
        SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
        static constexpr unsigned char kH2[] = {2, 'h', '2'};
        check(!options.is_http2 || SSL_CTX_set_alpn_protos(context, kH2, sizeof kH2) == 0, "ALPN");
        const auto authorities = parse_pem_certificates(files.ca);
        if (!options.ca_folder.empty()) {
            check(SSL_CTX_load_verify_locations(context, nullptr, options.ca_folder.c_str()) == 1, "the authorities");
        } else if (options.check != TlsCheck::nothing) {
            check(!authorities.empty(), "tikv.ca holds no certificate");
        }
        for (const Certificate& one : authorities) {
            check(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get()) == 1, "tikv.ca");
        }
        if (!files.cert.empty()) {
            use_client_certificate(files);
        }
    }

    [[nodiscard]] SSL_CTX* get() const noexcept { return _context.get(); }
    [[nodiscard]] const TlsOptions& options() const noexcept { return _options; }

  private:
    using Certificate = detail::Owned<X509, &X509_free>;
    using Bio = detail::Owned<BIO, &BIO_free_all>;

    static void check(bool good, const char* what) {
        if (!good) {
            throw std::runtime_error(std::string("TLS: ") + what + ": " + detail::openssl_error("cannot be used"));
        }
    }

    [[nodiscard]] static Bio memory_bio(const std::string& bytes) {
        Bio bio(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
        check(bio != nullptr, "memory");
        return bio;
    }

    /// Prevents OpenSSL from asking for a password on the terminal.
    static int refuse_password_prompt(char*, int, int, void*) { return 0; }

    [[nodiscard]] static std::vector<Certificate> parse_pem_certificates(const std::string& pem) {
        const Bio bio = memory_bio(pem);
        std::vector<Certificate> all;
        while (Certificate one{PEM_read_bio_X509(bio.get(), nullptr, &refuse_password_prompt, nullptr)}) {
            all.push_back(std::move(one));
        }
        ERR_clear_error();  // reading past the last certificate sets an error
        return all;
    }

    void use_client_certificate(const TlsFiles& files) {
        auto chain = parse_pem_certificates(files.cert);
        check(!chain.empty() && SSL_CTX_use_certificate(_context.get(), chain.front().get()) == 1, "tikv.cert");
        for (std::size_t i = 1; i < chain.size(); ++i) {
            check(SSL_CTX_add1_chain_cert(_context.get(), chain[i].get()) == 1, "tikv.cert");
        }
        const Bio bio = memory_bio(files.key);
        const detail::Owned<EVP_PKEY, &EVP_PKEY_free> key(
            PEM_read_bio_PrivateKey(bio.get(), nullptr, &refuse_password_prompt, nullptr));
        check(key != nullptr && SSL_CTX_use_PrivateKey(_context.get(), key.get()) == 1, "tikv.key");
        check(SSL_CTX_check_private_key(_context.get()) == 1, "tikv.key is not that of tikv.cert");
    }

    detail::Owned<SSL_CTX, &SSL_CTX_free> _context;
    TlsOptions _options;
};

/// The TLS state of one connection. The caller keeps ownership of the file descriptor.
class TlsSession {
  public:
    enum class Handshake : std::uint8_t { waiting, done, failed };

    /// Create a client session. `host` is the name or IP address that the server's certificate is checked against.
    TlsSession(const TlsContext& context, const std::string& host)
        : _ssl(SSL_new(context.get())), _is_http2(context.options().is_http2) {
        BIO* const in = BIO_new(BIO_s_mem());
        BIO* const out = BIO_new(BIO_s_mem());
        if (_ssl == nullptr || in == nullptr || out == nullptr) {
            BIO_free(in);
            BIO_free(out);
            throw std::bad_alloc();
        }
        SSL_set_bio(_ssl.get(), in, out);
        BIO_set_mem_eof_return(in, -1);
        X509_VERIFY_PARAM* const rules = SSL_get0_param(_ssl.get());
        if (X509_VERIFY_PARAM_set1_ip_asc(rules, host.c_str()) != 1) {
            X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
            SSL_set1_host(_ssl.get(), host.c_str());
            SSL_set_tlsext_host_name(_ssl.get(), host.c_str());
        }
        if (context.options().check != TlsCheck::name) {
            X509_VERIFY_PARAM_set1_ip(rules, nullptr, 0);
            SSL_set1_host(_ssl.get(), nullptr);
        }
        ERR_clear_error();
        SSL_set_connect_state(_ssl.get());
    }

    /// Continue the handshake as far as possible without blocking.
    [[nodiscard]] Handshake handshake(int fd) {
        for (;;) {
            ERR_clear_error();
            const int result = SSL_do_handshake(_ssl.get());
            const bool failed = result != 1 && SSL_get_error(_ssl.get(), result) != SSL_ERROR_WANT_READ;
            if (failed) {
                _problem = describe_handshake_error();
            }
            if (!flush_ciphertext(fd)) {
                return fail("the connection was reset");
            }
            if (failed) {
                return Handshake::failed;
            }
            if (result == 1) {
                return !_is_http2 || has_negotiated_http2() ? Handshake::done
                                                            : fail("the server does not offer HTTP/2 by ALPN");
            }
            const std::ptrdiff_t count = receive_ciphertext(fd);
            if (count == kWouldBlock) {
                return Handshake::waiting;
            }
            if (count <= 0) {
                return fail("the server closed the connection during the handshake");
            }
        }
    }

    /// Read and decrypt until `buffer` is full or no more data is available. Returns the byte count, 0 at the end of
    /// the stream, `kWouldBlock` or `kConnectionLost`.
    [[nodiscard]] std::ptrdiff_t read(int fd, std::span<std::byte> buffer) {
        std::size_t filled = 0;
        bool is_drained = false;  // then a further system call would nearly always find nothing
        while (filled < buffer.size()) {
            ERR_clear_error();
            std::size_t count = 0;
            if (SSL_read_ex(_ssl.get(), buffer.data() + filled, buffer.size() - filled, &count) == 1) {
                filled += count;
                continue;
            }
            std::ptrdiff_t pulled = 0;
            switch (SSL_get_error(_ssl.get(), 0)) {
                case SSL_ERROR_WANT_READ:
                    pulled = is_drained && filled != 0 ? kWouldBlock : receive_ciphertext(fd);
                    is_drained = pulled < static_cast<std::ptrdiff_t>(kReadChunkBytes);
                    break;
                case SSL_ERROR_ZERO_RETURN:
                    break;
                default:
                    _problem = detail::openssl_error("the TLS connection broke");
                    pulled = kConnectionLost;
            }
            if (pulled <= 0) {
                return filled != 0 ? static_cast<std::ptrdiff_t>(filled) : pulled;
            }
        }
        return static_cast<std::ptrdiff_t>(filled);
    }

    /// Encrypt and send data. Returns the number of bytes accepted, 0 if the socket is full, or `kConnectionLost`.
    ///
    /// Accepted data may stay buffered; see `has_unsent_bytes`. If the connection breaks after a partial write, the
    /// next call reports the failure.
    [[nodiscard]] std::ptrdiff_t write(int fd, std::span<const iovec> iovecs) {
        std::size_t taken = 0;
        std::size_t at = 0;  // offset in iovecs.front()
        while (flush_ciphertext(fd)) {
            if (iovecs.empty() || has_unsent_bytes()) {
                return static_cast<std::ptrdiff_t>(taken);
            }
            std::size_t size = 0;
            while (size < _record.size() && !iovecs.empty()) {  // small pieces share a record
                const std::size_t part = std::min(iovecs.front().iov_len - at, _record.size() - size);
                std::memcpy(_record.data() + size, static_cast<const char*>(iovecs.front().iov_base) + at, part);
                size += part;
                at += part;
                if (at == iovecs.front().iov_len) {
                    iovecs = iovecs.subspan(1);
                    at = 0;
                }
            }
            ERR_clear_error();
            std::size_t count = 0;
            if (size != 0 && SSL_write_ex(_ssl.get(), _record.data(), size, &count) != 1) {
                _problem = detail::openssl_error("the TLS connection broke");
                break;
            }
            taken += count;
        }
        return taken != 0 ? static_cast<std::ptrdiff_t>(taken) : kConnectionLost;
    }

    /// Whether encrypted data is still buffered because the socket has not accepted it yet.
    [[nodiscard]] bool has_unsent_bytes() const noexcept { return BIO_ctrl_pending(SSL_get_wbio(_ssl.get())) != 0; }

    /// The server's certificate in DER, after the handshake; empty if it has sent none.
    [[nodiscard]] std::string peer_certificate() const {
        const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(_ssl.get());
        X509* const certificate = chain == nullptr ? nullptr : sk_X509_value(chain, 0);
        const int size = certificate == nullptr ? 0 : i2d_X509(certificate, nullptr);
        if (size <= 0) {
            return {};
        }
        std::string bytes(static_cast<std::size_t>(size), '\0');
        auto* out = reinterpret_cast<unsigned char*>(bytes.data());
        i2d_X509(certificate, &out);
        return bytes;
    }

    /// The last error; empty if there was none.
    [[nodiscard]] const std::string& error_message() const noexcept { return _problem; }

  private:
    static constexpr std::size_t kMaxRecordBytes = 16384;  ///< maximum size of a TLS record
    static constexpr std::size_t kReadChunkBytes = 2 * kMaxRecordBytes;

    Handshake fail(const char* why) {
        if (_problem.empty()) {
            _problem = why;
        }
        return Handshake::failed;
    }

    [[nodiscard]] std::string describe_handshake_error() const {
        const long verified = SSL_get_verify_result(_ssl.get());
        if (verified != X509_V_OK) {
            ERR_clear_error();
            return std::string("the server's certificate: ") + X509_verify_cert_error_string(verified);
        }
        return detail::openssl_error("the handshake failed");
    }

    [[nodiscard]] bool has_negotiated_http2() const noexcept {
        const unsigned char* name = nullptr;
        unsigned size = 0;
        SSL_get0_alpn_selected(_ssl.get(), &name, &size);
        return size == 2 && name[0] == 'h' && name[1] == '2';
    }

    /// Move encrypted data from the socket to OpenSSL. Returns the byte count, 0 at the end of the stream,
    /// `kWouldBlock` or `kConnectionLost`.
    [[nodiscard]] std::ptrdiff_t receive_ciphertext(int fd) {
        std::array<std::byte, kReadChunkBytes> buffer;
        const std::ptrdiff_t count = read_some(fd, buffer);
        if (count > 0) {
            BIO_write(SSL_get_rbio(_ssl.get()), buffer.data(), static_cast<int>(count));
        }
        return count;
    }

    /// Move data from OpenSSL to the socket, as much as it accepts. Returns false if the connection is lost.
    [[nodiscard]] bool flush_ciphertext(int fd) {
        BIO* const out = SSL_get_wbio(_ssl.get());
        for (;;) {
            char* bytes = nullptr;
            const long waiting = BIO_get_mem_data(out, &bytes);
            if (waiting <= 0) {
                return true;
            }
            std::array<iovec, 1> entry{{{bytes, static_cast<std::size_t>(waiting)}}};
            const std::ptrdiff_t written = write_some(fd, entry);
            if (written <= 0) {
                return written == 0;
            }
            discard_bio_bytes(out, static_cast<std::size_t>(written));
        }
    }

    static void discard_bio_bytes(BIO* out, std::size_t count) {
        std::array<char, kMaxRecordBytes> sink;
        while (count != 0) {
            count -=
                static_cast<std::size_t>(BIO_read(out, sink.data(), static_cast<int>(std::min(count, sink.size()))));
        }
    }

    detail::Owned<SSL, &SSL_free> _ssl;
    bool _is_http2;
    std::string _problem;
    std::vector<char> _record = std::vector<char>(kMaxRecordBytes);
};

#else

inline constexpr bool kHasTls = false;

class TlsContext {
  public:
    explicit TlsContext(const TlsFiles&, const TlsOptions& = {}) {
        throw std::runtime_error("TLS: this build of ycsbpy has none: OpenSSL's headers were not there");
    }
};

class TlsSession {
  public:
    enum class Handshake : std::uint8_t { waiting, done, failed };

    TlsSession(const TlsContext&, const std::string&) {}
    [[nodiscard]] Handshake handshake(int) { return Handshake::failed; }
    [[nodiscard]] std::ptrdiff_t read(int, std::span<std::byte>) { return kConnectionLost; }
    [[nodiscard]] std::ptrdiff_t write(int, std::span<const iovec>) { return kConnectionLost; }
    [[nodiscard]] bool has_unsent_bytes() const noexcept { return false; }
    [[nodiscard]] std::string peer_certificate() const { return {}; }
    [[nodiscard]] const std::string& error_message() const noexcept { return _problem; }

  private:
    std::string _problem;
};

#endif

}  // namespace ycsbpy::loop
