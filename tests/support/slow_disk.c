// A library for LD_PRELOAD that gives a server a disk of known speed.
//
// While the folder $SLOW_DISK has a file "sync", each sync takes 40 ms, and otherwise no time. While it has a file
// "read", each read of a page takes 5 ms more. Programs in Go call the kernel without the C library. For them, set
// $SLOW_DISK_BY_KERNEL too, and load this into a parent: the kernel then hands their syncs to a thread of it.
#define _GNU_SOURCE
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static char sync_file[PATH_MAX], read_file[PATH_MAX];
static _Atomic int listener = -1;

static void wait_if_exists(const char* file, int milliseconds) {
    if (access(file, F_OK) == 0) usleep(milliseconds * 1000);
}

int fsync(int file) {
    wait_if_exists(sync_file, 40);
    return 0;
}

int fdatasync(int file) { return fsync(file); }

ssize_t pread(int file, void* buffer, size_t size, off_t offset) {
    wait_if_exists(read_file, 5);
    return syscall(SYS_pread64, file, buffer, size, offset);
}

ssize_t pread64(int file, void* buffer, size_t size, off64_t offset) { return pread(file, buffer, size, offset); }

static void* answer_syncs(void* unused) {
    sigset_t signals;
    sigfillset(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    while (listener < 0) usleep(1000);
    for (;;) {
        struct seccomp_notif request = {0};
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) != 0) continue;
        struct seccomp_notif_resp answer = {.id = request.id, .val = fsync(0)};
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
    }
    return unused;
}

__attribute__((constructor)) static void start(void) {
    snprintf(sync_file, PATH_MAX, "%s/sync", getenv("SLOW_DISK"));
    snprintf(read_file, PATH_MAX, "%s/read", getenv("SLOW_DISK"));
    if (!getenv("SLOW_DISK_BY_KERNEL")) return;
    unsetenv("SLOW_DISK_BY_KERNEL");
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof steps / sizeof *steps, steps};
    pthread_t thread;
    pthread_create(&thread, NULL, answer_syncs, NULL);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
    if (listener < 0) perror("slow_disk: seccomp");
}
