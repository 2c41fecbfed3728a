// A minimal test framework, so that the native tests need only a compiler.
#pragma once

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <thread>

/// Wait until another thread has made the condition true. The pauses leave the processor and the locks to that thread.
template <class Condition>
void wait_until(Condition&& is_true) {
    while (!is_true()) {
        std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
}

/// Ends the program with the line number if the condition is false. Unlike assert(), it works in all builds.
#define CHECK(...)                                                                         \
    do {                                                                                   \
        if (!(__VA_ARGS__)) {                                                              \
            std::fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #__VA_ARGS__); \
            std::abort();                                                                  \
        }                                                                                  \
    } while (false)

/// Runs `statement` and ends the program unless it throws `exception`.
#define CHECK_THROWS(exception, ...) \
    do {                             \
        bool thrown = false;         \
        try {                        \
            __VA_ARGS__;             \
        } catch (const exception&) { \
            thrown = true;           \
        }                            \
        CHECK(thrown);               \
    } while (false)
