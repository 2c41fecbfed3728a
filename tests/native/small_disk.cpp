// A library for LD_PRELOAD, with which each disk seems to have 4 TiB, of which 19 to 20 GiB are free. Unlike a mount,
// it needs no privileges. The free space still changes with each write.
#include <dlfcn.h>
#include <sys/statvfs.h>

namespace {

template <class Stats>
int with_little_space(const char* function, const char* path, Stats* stats) {
    const int result = reinterpret_cast<int (*)(const char*, Stats*)>(dlsym(RTLD_NEXT, function))(path, stats);
    if (result == 0) {
        const auto gib = (1UL << 30) / stats->f_frsize;
        stats->f_blocks = 4096 * gib;
        stats->f_bfree = stats->f_bavail = 19 * gib + stats->f_bavail % gib;
    }
    return result;
}

}  // namespace

int statvfs(const char* path, struct statvfs* stats) noexcept {
    return with_little_space("statvfs", path, stats);
}
int statvfs64(const char* path, struct statvfs64* stats) noexcept {
    return with_little_space("statvfs64", path, stats);
}
