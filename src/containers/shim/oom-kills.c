/* Both versions of control groups have the count in a line "oom_kill N". */
#include "containers/shim/oom-kills.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/cleanup.h"

enum { TEXT_MAX = 1024 };

int oom_kills_open(const char *group) {
        _cleanup_close_ int folder = open(group, O_PATH | O_DIRECTORY | O_CLOEXEC);
        int fd;

        if (folder < 0)
                return -errno;
        fd = openat(folder, "memory.events", O_RDONLY | O_CLOEXEC);
        if (fd < 0)
                fd = openat(folder, "memory.oom_control", O_RDONLY | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
}

uint64_t oom_kills_read(int fd) {
        char text[TEXT_MAX];
        const ssize_t length = pread(fd, text, sizeof(text), 0);

        return length > 0 ? oom_kills_parse((Slice){text, (size_t)length}) : 0;
}

uint64_t oom_kills_parse(Slice text) {
        Slice line, name;
        uint64_t count;

        while (slice_split(&text, '\n', &line))
                if (slice_split(&line, ' ', &name) && slice_equals(name, slice_from("oom_kill")) &&
                    str_parse_u64(line, INT64_MAX, &count) >= 0)
                        return count;
        return 0;
}
