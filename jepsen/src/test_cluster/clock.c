// Gives the process `squall` a clock of its own: the time of day plus an offset, and at another speed. It is loaded with
// LD_PRELOAD. The monotonic clock stays as it is.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

// Times are in nanoseconds.
struct setting {
    int64_t offset;
    // Parts per million by which the clock is too fast since `since`.
    int64_t drift;
    int64_t since;
};

static const volatile struct setting *setting;
// The node's process, and the value of LD_PRELOAD with which it was started.
static pid_t node;
static const char *preload;

__attribute__((constructor)) static void open_setting(void) {
    const char *path = getenv("LAB_CLOCK");
    if (path == NULL || strcmp(program_invocation_short_name, "squall") != 0) {
        return;
    }
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        void *mapped = mmap(NULL, sizeof(struct setting), PROT_READ, MAP_SHARED, file, 0);
        setting = mapped == MAP_FAILED ? NULL : mapped;
        close(file);
    }
    node = getpid();
    preload = getenv("LD_PRELOAD");
    // Actions and sensors keep the machine's clock.
    unsetenv("LD_PRELOAD");
}

// For `squall restart`, the node replaces its own program, which must load this library again.
int execvp(const char *file, char *const arguments[]) {
    if (preload != NULL && getpid() == node) {
        setenv("LD_PRELOAD", preload, 1);
    }
    return execvpe(file, arguments, environ);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME && setting != NULL) {
        int64_t now = time->tv_sec * SECOND + time->tv_nsec;
        now += setting->offset + (now - setting->since) / 1000000 * setting->drift;
        time->tv_sec = now / SECOND;
        time->tv_nsec = now % SECOND;
    }
    return result;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    (void)zone;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    time->tv_sec = now.tv_sec;
    time->tv_usec = now.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *copy) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (copy != NULL) {
        *copy = now.tv_sec;
    }
    return now.tv_sec;
}
