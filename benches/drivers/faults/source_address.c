// A preload library that makes outgoing connections from SOURCE_ADDRESS, so that a relay can tell local processes apart.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int file, const struct sockaddr *target, socklen_t length) {
    const char *address = getenv("SOURCE_ADDRESS");
    if (address && target->sa_family == AF_INET) {
        struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(address)};
        if (bind(file, (struct sockaddr *)&source, sizeof source) != 0) return -1;
    }
    return syscall(SYS_connect, file, target, length);
}
