// A preload library that shifts a process's time. The file that FAULTY_CLOCK names has two numbers of seconds:
//   1. how far the wall clock is ahead;
//   2. optional: how long the machine has slept, which CLOCK_BOOTTIME and /proc/uptime count too.
// The monotonic clock is unchanged.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static volatile const struct { int64_t ahead_s, slept_s; } *shift;

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("FAULTY_CLOCK");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return;
    void *page = mmap(NULL, sizeof *shift, PROT_READ, MAP_SHARED, file, 0);
    if (page != MAP_FAILED) shift = page;
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(clock, now);
    if (result == 0 && clock == CLOCK_REALTIME && shift) now->tv_sec += shift->ahead_s;
    if (result == 0 && clock == CLOCK_BOOTTIME && shift) now->tv_sec += shift->slept_s;
    return result;
}

static int shifted_uptime(void) {
    struct timespec up;
    int file = memfd_create("uptime", MFD_CLOEXEC);
    if (file < 0 || clock_gettime(CLOCK_BOOTTIME, &up)) return -1;
    dprintf(file, "%lld.%02ld 0.00\n", (long long)up.tv_sec, up.tv_nsec / 10000000);
    lseek(file, 0, SEEK_SET);
    return file;
}

int open64(const char *path, int flags, ...) {
    static int (*real)(const char *, int, ...);
    if (!real) real = (int (*)(const char *, int, ...))dlsym(RTLD_NEXT, "open64");
    if (shift && shift->slept_s && !strcmp(path, "/proc/uptime")) return shifted_uptime();
    va_list rest;
    va_start(rest, flags);
    mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    return real(path, flags, mode);
}
