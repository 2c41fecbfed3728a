// Formats samples as CSV lines such as "READ,1795427577677258,412".
//
// This is C++ because formatting is the main cost of raw output: tens of nanoseconds per line, instead of microseconds
// in Python.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "common/recording/samples.hpp"

namespace ycsbpy {

class SampleCsvFormatter {
  public:
    struct Name {
        std::string text;     ///< operation name for a kind and outcome; empty: omit these samples
        std::string outcome;  ///< text of the outcome column, if there is one
        bool in_total = false;
    };

    /// Create a formatter that writes one CSV line per operation.
    ///
    /// - `names`: the labels to print, such as READ, indexed by `operation type * outcomes + outcome`.
    /// - `offset_ns`: converts the recorder's clock to wall-clock time.
    /// - `wide`: adds columns for the response time and the outcome.
    /// - `paced`: whether operations have scheduled starts. If not, the response time is empty.
    /// - `with_totals`: repeats each line with the label TOTAL, like go-ycsb. An entry of `names` can opt out.
    SampleCsvFormatter(std::vector<Name> names, std::size_t outcomes, std::int64_t offset_ns, bool wide, bool paced,
                       bool with_totals)
        : _names(std::move(names)),
          _outcomes(outcomes),
          _offset_ns(offset_ns),
          _wide(wide),
          _paced(paced),
          _with_totals(with_totals),
          _max_line_bytes(max_line_bytes()) {}

    [[nodiscard]] const char* header() const noexcept {
        return _wide ? "operation,timestamp_us,latency_us,response_us,outcome\n"
                     : "operation,timestamp_us,latency_us\n";
    }

    void append(std::string& text, const std::vector<Sample>& samples) {
        const std::size_t before = text.size();
        text.resize(before + samples.size() * _max_line_bytes * (_with_totals ? 2 : 1));
        char* at = text.data() + before;
        for (const Sample& sample : samples) {
            const std::size_t cell = sample.kind * _outcomes + sample.outcome;
            if (cell >= _names.size() || _names[cell].text.empty()) {
                continue;
            }
            const Name& name = _names[cell];
            at = write_line(at, name.text, name, sample);
            if (_with_totals && name.in_total) {
                at = write_line(at, kTotal, name, sample);
            }
        }
        text.resize(static_cast<std::size_t>(at - text.data()));
    }

  private:
    static inline const std::string kTotal = "TOTAL";
    static constexpr std::size_t kMaxDigits = 20;  ///< maximum length of a number, with its sign
    static constexpr std::int64_t kMicrosPerSecond = 1'000'000;

    [[nodiscard]] std::size_t max_line_bytes() const {
        std::size_t longest = kTotal.size();
        for (const Name& name : _names) {
            longest = std::max(longest, name.text.size() + name.outcome.size());
        }
        return longest + kTotal.size() + 3 * kMaxDigits + 5;  // five separators
    }

    char* write_line(char* at, const std::string& title, const Name& name, const Sample& sample) {
        at = write_text(at, title);
        *at++ = ',';
        at = write_timestamp(at, (sample.start + _offset_ns) / 1000);
        *at++ = ',';
        at = write_number(at, (sample.end - sample.start) / 1000);
        if (_wide) {
            *at++ = ',';
            if (_paced) {
                at = write_number(at, (sample.end - sample.intended) / 1000);
            }
            *at++ = ',';
            at = write_text(at, name.outcome);
        }
        *at++ = '\n';
        return at;
    }

    static char* write_text(char* at, const std::string& text) {
        std::memcpy(at, text.data(), text.size());
        return at + text.size();
    }

    static char* write_number(char* at, std::int64_t value) { return std::to_chars(at, at + kMaxDigits, value).ptr; }

    /// Write a timestamp in microseconds. Reuses the previous line's digits for the seconds if they are the same.
    char* write_timestamp(char* at, std::int64_t us) {
        if (us < kMicrosPerSecond) {
            return write_number(at, us);
        }
        const std::int64_t second = us / kMicrosPerSecond;
        if (second != _second) {
            _second = second;
            _second_text.assign(kMaxDigits, ' ');
            _second_text.resize(
                static_cast<std::size_t>(write_number(_second_text.data(), second) - _second_text.data()));
        }
        at = write_text(at, _second_text);
        auto rest = static_cast<std::uint32_t>(us - second * kMicrosPerSecond);
        for (int index = 5; index >= 0; --index) {
            at[index] = static_cast<char>('0' + rest % 10);
            rest /= 10;
        }
        return at + 6;
    }

    std::vector<Name> _names;
    std::size_t _outcomes;
    std::int64_t _offset_ns;
    bool _wide;
    bool _paced;
    bool _with_totals;
    std::size_t _max_line_bytes;
    std::int64_t _second = -1;
    std::string _second_text;
};

}  // namespace ycsbpy
