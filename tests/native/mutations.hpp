// A small seeded fuzzer: it damages right replies in random ways. It needs no libFuzzer, so CI can run it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "check.hpp"
#include "fuzz/input.hpp"
#include "network/http2/buffer.hpp"

namespace fuzz {

class Mutations {
  public:
    /// `YCSBPY_FUZZ_SEED` and `YCSBPY_FUZZ_ROUNDS` ask for another or a longer search.
    explicit Mutations(std::uint64_t usual_rounds)
        : rounds(from_environment("YCSBPY_FUZZ_ROUNDS", usual_rounds)),
          _random(from_environment("YCSBPY_FUZZ_SEED", 1)) {}

    const std::uint64_t rounds;

    [[nodiscard]] std::size_t below(std::size_t end) { return _random() % end; }

    /// `bytes` with one to three changes, some of which take a piece of the `others`.
    [[nodiscard]] std::string damaged(std::string bytes, const std::vector<std::string>& others) {
        static constexpr char kSpecial[] = "\x00\x01\x02\x7f\x80\xfb\xfc\xfd\xfe\xff\r\n-019*$:\\";
        for (std::size_t changes = 1 + below(3); changes != 0 && !bytes.empty(); --changes) {
            const std::size_t place = below(bytes.size());
            const std::string& other = others[below(others.size())];
            switch (below(8)) {
                case 0:
                    bytes.erase(place, 1 + below(8));
                    break;
                case 1:
                    bytes.insert(place, other.substr(below(other.size()), 1 + below(24)));
                    break;
                case 2:
                case 3:
                    bytes[place] = static_cast<char>(_random());
                    break;
                case 4:
                case 5:
                    bytes[place] = static_cast<char>(bytes[place] + (below(2) == 0 ? 1 : -1));
                    break;
                default:
                    bytes[place] = kSpecial[below(sizeof kSpecial - 1)];
            }
        }
        return bytes;
    }

  private:
    static std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
        const char* const text = std::getenv(name);
        return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
    }

    std::mt19937_64 _random;
};

/// Give `bytes` to `receive` in reads of `step` bytes, as a connection does. `receive` returns how many it has used.
template <class Receive>
void feed_in_steps(std::string_view bytes, std::size_t step, Receive&& receive) {
    std::string rest;
    for (std::size_t place = 0; place < bytes.size(); place += step) {
        rest.append(bytes.substr(place, step));
        const Exactly exactly(ycsbpy::http2::as_bytes(rest));
        const std::size_t used = receive(ycsbpy::http2::as_text(exactly.view()));
        CHECK(used <= rest.size());
        rest.erase(0, used);
    }
}

}  // namespace fuzz
