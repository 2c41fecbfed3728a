// Formats a number with the fewest digits that are read back as the same value.
#pragma once

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <string_view>

namespace ycsbpy::sql {

template <class Number>
[[nodiscard]] std::string_view number_text(Number number, char (&buffer)[32]) {
    return {buffer, std::to_chars(buffer, buffer + sizeof buffer, number).ptr};
}

#if defined(__APPLE__) || defined(YCSBPY_PORTABLE)
/// Format a floating-point number with `snprintf`, because `std::to_chars` takes only integers before macOS 13.3.
template <std::floating_point Number>
[[nodiscard]] std::string_view number_text(Number number, char (&buffer)[32]) {
    using Limits = std::numeric_limits<Number>;
    int size = 0;
    for (int digits = Limits::digits10; digits <= Limits::max_digits10; ++digits) {
        size = std::snprintf(buffer, sizeof buffer, "%.*g", digits, static_cast<double>(number));
        if (static_cast<Number>(std::strtod(buffer, nullptr)) == number) {
            break;
        }
    }
    std::replace(buffer, buffer + size, ',', '.');  // the program may have set a locale
    return {buffer, buffer + size};
}
#endif

}  // namespace ycsbpy::sql
