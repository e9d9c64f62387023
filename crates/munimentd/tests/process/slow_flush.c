// Preloaded into a member, makes each flush take as many more milliseconds as the file $FLUSH_DELAY has bytes.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void delay(void) {
    struct stat file;
    for (long waited = 0; stat(getenv("FLUSH_DELAY"), &file) == 0 && waited < file.st_size; waited += 10) {
        usleep(10 * 1000);
    }
}

int fsync(int fd) {
    delay();
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    delay();
    return syscall(SYS_fdatasync, fd);
}
