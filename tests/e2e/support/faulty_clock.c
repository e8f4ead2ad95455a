// A preload library that shifts a process's time. The file that FAULTY_CLOCK names has up to three numbers:
//   1. how many seconds the wall clock is ahead;
//   2. how many seconds the machine has slept, which CLOCK_BOOTTIME and /proc/uptime count too;
//   3. how many nanoseconds CLOCK_MONOTONIC has stood still, as it does during a suspension.
// A file for several machines has all three for each, and FAULTY_CLOCK_MACHINE chooses the machine, from 0.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static volatile const struct { int64_t ahead_s, slept_s, missed_ns; } *shift;

static struct timespec later(struct timespec time, int64_t by_ns) {
    int64_t ns = time.tv_nsec + by_ns, seconds = ns / 1000000000 - (ns % 1000000000 < 0);
    return (struct timespec){.tv_sec = time.tv_sec + seconds, .tv_nsec = ns - seconds * 1000000000};
}

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("FAULTY_CLOCK"), *machine = getenv("FAULTY_CLOCK_MACHINE");
    size_t offset = (machine ? atoi(machine) : 0) * sizeof *shift;
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return;
    char *page = mmap(NULL, offset + sizeof *shift, PROT_READ, MAP_SHARED, file, 0);
    if (page != MAP_FAILED) shift = (void *)(page + offset);
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(clock, now);
    if (result == 0 && clock == CLOCK_REALTIME && shift) now->tv_sec += shift->ahead_s;
    if (result == 0 && clock == CLOCK_BOOTTIME && shift) now->tv_sec += shift->slept_s;
    if (result == 0 && clock == CLOCK_MONOTONIC && shift) *now = later(*now, -shift->missed_ns);
    return result;
}

// A thread's timed wait names its end on the monotonic clock, which the kernel has not shifted.
long syscall(long number, ...) {
    static long (*real)(long, ...);
    if (!real) real = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    long argument[6];
    va_list rest;
    va_start(rest, number);
    for (int at = 0; at < 6; at++) argument[at] = va_arg(rest, long);
    va_end(rest);
    struct timespec end;
    if (number == SYS_futex && (int)argument[1] == FUTEX_WAIT_BITSET_PRIVATE && argument[3] && shift) {
        end = later(*(struct timespec *)argument[3], shift->missed_ns);
        argument[3] = (long)&end;
    }
    return real(number, argument[0], argument[1], argument[2], argument[3], argument[4], argument[5]);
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
