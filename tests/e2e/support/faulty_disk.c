// A preload library that delays and fails syncs, for faulty_disk.rs and benches/measure-faults.
//
// FAULTY_DISK names a control file with a delay in milliseconds and an error number. A negative delay blocks syncs and
// file writes until it changes. A delayed call creates FAULTY_DISK.delayed, as evidence that the library works.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { POLL_MS = 50 };

struct fault {
    int wait_ms, error;
};

static struct fault current_fault(void) {
    struct fault fault = {0, 0};
    const char *path = getenv("FAULTY_DISK");
    char text[64] = {0};
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return fault;
    if (read(file, text, sizeof text - 1) > 0) sscanf(text, "%d %d", &fault.wait_ms, &fault.error);
    close(file);
    return fault;
}

static void delay(int wait_ms) {
    char evidence[PATH_MAX];
    snprintf(evidence, sizeof evidence, "%s.delayed", getenv("FAULTY_DISK"));
    mknod(evidence, S_IFREG | 0600, 0);
    struct timespec wait = {wait_ms / 1000, (wait_ms % 1000) * 1000000L};
    nanosleep(&wait, NULL);
}

static struct fault after_hang(void) {
    struct fault fault;
    while ((fault = current_fault()).wait_ms < 0) delay(POLL_MS);
    return fault;
}

static int sync_with(long call, int file) {
    struct fault fault = after_hang();
    if (fault.wait_ms) delay(fault.wait_ms);
    if (!fault.error) return syscall(call, file);
    errno = fault.error;
    return -1;
}

// Sockets are not on the node's disk. The standard streams are only with a delay of -2.
static void before_write(int file) {
    struct stat status;
    if (file <= STDERR_FILENO && current_fault().wait_ms != -2) return;
    if (fstat(file, &status) == 0 && S_ISREG(status.st_mode)) after_hang();
}

int fsync(int file) { return sync_with(SYS_fsync, file); }
int fdatasync(int file) { return sync_with(SYS_fdatasync, file); }

ssize_t write(int file, const void *bytes, size_t count) {
    before_write(file);
    return syscall(SYS_write, file, bytes, count);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    before_write(file);
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}
