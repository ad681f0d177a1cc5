/* The search through /proc/PID/fd for a socket; see socket-holder.h. */
#include "os/socket-holder.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "os/file.h"
#include "os/folder.h"

enum { LINK_ROOM = 64 };

typedef struct Search {
        const char *proc;
        char link[LINK_ROOM]; /* what the socket's entry leads to */
} Search;

typedef struct Candidate {
        pid_t pid;
        uint32_t age; /* grows with the number of processes that were started after it */
        bool has_more_files;
} Candidate;

typedef enum Look {
        LOOK_FOUND,
        LOOK_ABSENT,
        LOOK_UNFINISHED,
} Look;

static Look look_at(const Search *search, pid_t pid, size_t files_max) {
        _cleanup_(closedirp) DIR *files = NULL;
        const struct dirent *entry;
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/%d/fd", search->proc, (int)pid);
        files = opendir(path);
        for (size_t seen = 0; files && (entry = readdir(files)); seen++) {
                char target[LINK_ROOM];
                ssize_t length;

                if (seen == files_max)
                        return LOOK_UNFINISHED;
                length = readlinkat(dirfd(files), entry->d_name, target, sizeof(target));
                if (length > 0 && slice_equals((Slice){target, (size_t)length}, slice_from(search->link)))
                        return LOOK_FOUND;
        }
        return LOOK_ABSENT;
}

/* Process IDs wrap around, so the highest need not be the youngest. The last field of loadavg is; see proc(5). */
static uint32_t youngest_pid(const char *proc) {
        _cleanup_free_ char *path = str_printf("%s/loadavg", proc);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *field;
        uint64_t pid;

        if (!path || file_read(path, FILE_SMALL_MAX, &text, NULL) < 0)
                return INT_MAX;
        field = strrchr(buffer_string(&text) ?: "", ' ');
        return field && str_parse_u64(slice_trim(slice_from(field)), INT_MAX, &pid) >= 0 ? (uint32_t)pid : INT_MAX;
}

static int compare_ages(const void *a, const void *b) {
        const Candidate *one = a, *other = b;

        return (one->age > other->age) - (one->age < other->age);
}

/* Lists the youngest first. *ret is the caller's, also after an error. */
static int list_candidates(const char *proc, Candidate **ret, size_t *count) {
        _cleanup_(closedirp) DIR *processes = opendir(proc);
        const uint32_t youngest = youngest_pid(proc);
        const struct dirent *entry;
        size_t capacity = 0;

        while (processes && (entry = readdir(processes))) {
                uint64_t pid;

                if (str_parse_u64(slice_from(entry->d_name), INT_MAX, &pid) < 0)
                        continue;
                if (array_reserve(ret, &capacity, *count + 1) < 0)
                        return -ENOMEM;
                (*ret)[(*count)++] = (Candidate){.pid = (pid_t)pid, .age = youngest - (uint32_t)pid};
        }
        if (*count > 0)
                qsort(*ret, *count, sizeof(**ret), compare_ages);
        return 0;
}

static pid_t find_among_all(const Search *search) {
        _cleanup_free_ Candidate *all = NULL;
        size_t count = 0;
        const int r = list_candidates(search->proc, &all, &count);

        if (r < 0)
                return r;
        for (size_t i = 0; i < count; i++) {
                const Look look = look_at(search, all[i].pid, SOCKET_HOLDER_FEW_FILES);

                if (look == LOOK_FOUND)
                        return all[i].pid;
                all[i].has_more_files = look == LOOK_UNFINISHED;
        }
        for (size_t i = 0; i < count; i++)
                if (all[i].has_more_files && look_at(search, all[i].pid, SIZE_MAX) == LOOK_FOUND)
                        return all[i].pid;
        return -ESRCH;
}

static pid_t find_among_recent(const Search *search, const SocketHolders *holders) {
        for (size_t i = 0; i < ARRAY_SIZE(holders->recent) && holders->recent[i] > 0; i++)
                if (look_at(search, holders->recent[i], SIZE_MAX) == LOOK_FOUND)
                        return holders->recent[i];
        return 0;
}

static void put_first(SocketHolders *holders, pid_t pid) {
        size_t at = 0;

        assert(pid > 0);
        while (at + 1 < ARRAY_SIZE(holders->recent) && holders->recent[at] != pid)
                at++;
        memmove(&holders->recent[1], &holders->recent[0], at * sizeof(pid));
        holders->recent[0] = pid;
}

pid_t socket_holder_find(SocketHolders *holders, const char *proc, uint64_t inode) {
        Search search = {.proc = proc};
        pid_t pid;

        (void)snprintf(search.link, sizeof(search.link), "socket:[%" PRIu64 "]", inode);
        pid = find_among_recent(&search, holders) ?: find_among_all(&search);
        if (pid > 0)
                put_first(holders, pid);
        return pid;
}
