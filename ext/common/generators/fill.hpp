// Generates random printable bytes quickly, because this is most of the work of a load.
//
// `fill_random_without_simd` is the reference. CPUs with AVX-512 use `fill_avx512`, which computes four draws at a
// time and writes the same bytes (a test compares them). The choice is made at run time. There is no AVX2 version: AVX2
// has no 64-bit multiplication, which SplitMix64 needs, and emulating it gained too little.
//
// The vectors have 256 bits. After a 512-bit instruction, some Xeons run all code on that core more slowly for a while,
// including a database that shares the core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "common/generators/bytes.hpp"
#include "common/generators/rng.hpp"

#if defined(__x86_64__) && defined(__GNUC__)
#define YCSBPY_HAS_AVX512_FILL 1
#else
#define YCSBPY_HAS_AVX512_FILL 0
#endif

namespace ycsbpy::values {

/// A function that writes `length` random bytes to `out`, and returns a pointer past them. `state` and `gamma`
/// initialise its SplitMix64 generator.
using Fill = char* (*)(std::uint64_t state, std::uint64_t gamma, char* out, std::size_t length);

/// Convert 64 random bits to eight printable ASCII characters (0x20 to 0x5F).
[[nodiscard]] constexpr std::uint64_t to_printable_ascii(std::uint64_t draw) noexcept {
    return (draw & 0x3F3F3F3F3F3F3F3F) + 0x2020202020202020;
}

inline char* fill_random_without_simd(std::uint64_t state, std::uint64_t gamma, char* out,
                                      std::size_t length) noexcept {
    SplitMix64 rng(state, gamma);
    char* const last = out + length / 8 * 8;
    for (; out != last; out += 8) {
        bytes::store64(out, to_printable_ascii(rng.next()));
    }
    const std::size_t rest = length % 8;
    if (rest != 0) {
        char word[8];
        bytes::store64(word, to_printable_ascii(rng.next()));
        std::memcpy(out, word, rest);
    }
    return out + rest;
}

#if YCSBPY_HAS_AVX512_FILL

#define YCSBPY_AVX512 __attribute__((target("avx512f,avx512bw,avx512dq,avx512vl")))

/// Four 64-bit words (a vector extension of GCC and Clang).
using WordVector = std::uint64_t __attribute__((vector_size(32)));

YCSBPY_AVX512 inline char* fill_avx512(std::uint64_t state, std::uint64_t gamma, char* out,
                                       std::size_t length) noexcept {
    WordVector states = state + gamma * WordVector{1, 2, 3, 4};
    for (;;) {
        WordVector z = states;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        z = z ^ (z >> 31);
        z = (z & 0x3F3F3F3F3F3F3F3F) + 0x2020202020202020;
        if (length < sizeof z) {
            // This is _mm256_mask_storeu_epi8. <immintrin.h> takes a second to compile, in each module.
            const std::uint64_t mask = (std::uint64_t{1} << length) - 1;
            asm volatile("vmovdqu8 %0, (%1)%{%2%}" : : "v"(z), "r"(out), "Yk"(mask) : "memory");
            return out + length;
        }
        std::memcpy(out, &z, sizeof z);
        out += sizeof z;
        length -= sizeof z;
        states += 4 * gamma;
    }
}

[[nodiscard]] inline bool has_avx512() noexcept {
    __builtin_cpu_init();
    return __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw") &&
           __builtin_cpu_supports("avx512dq") && __builtin_cpu_supports("avx512vl");
}

#endif

[[nodiscard]] inline Fill select_random_bytes_generator() noexcept {
#if YCSBPY_HAS_AVX512_FILL
    if (has_avx512()) {
        return fill_avx512;
    }
#endif
    return fill_random_without_simd;
}

}  // namespace ycsbpy::values
