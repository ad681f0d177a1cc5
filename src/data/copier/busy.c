/*
 * When can a file change and keep its ctime?
 *
 *  - Through a mapping: only the first write to a clean page sets the time.
 *  - In a write() that has begun: the time is set before the bytes are.
 *  - Within one tick of the clock that the file system uses.
 *
 * A file that is mapped or opened later gets a new time with its first change.
 */
#include "data/copier/busy.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/array.h"
#include "base/str.h"
#include "os/folder.h"

enum { WRITE_SEC = 60, TICK_MSEC = 20, COARSE_TICK_SEC = 2, NAME_SIZE = 320 };

void busy_deinit(Busy *busy) {
        index_deinit(&busy->written);
        index_deinit(&busy->mapped);
        free(busy->mappings);
        *busy = (Busy){0};
}

/* A line is "START-END rw-s OFFSET DEVICE INODE PATH". */
bool mapping_read(const char *line, Mapping *mapping) {
        char *at;

        mapping->start = strtoull(line, &at, 16);
        if (*at != '-')
                return false;
        mapping->end = strtoull(at + 1, &at, 16);
        if (strlen(at) < strlen(" rw-s") || at[2] != 'w' || at[4] != 's')
                return false;
        for (int skipped = 0; at && skipped < 3; skipped++)
                at = strchr(at + 1, ' ');
        mapping->inode = at ? strtoull(at, NULL, 10) : 0;
        return mapping->inode > 0;
}

/* In both of these, a process that ends meanwhile is no error. */

static int read_mappings(Busy *busy, pid_t pid) {
        _cleanup_free_ char *line = NULL;
        char path[NAME_SIZE];
        size_t size = 0;
        FILE *maps;
        int r = 0;

        (void)snprintf(path, sizeof(path), "/proc/%d/maps", (int)pid);
        maps = fopen(path, "re");
        if (!maps)
                return 0;
        while (r == 0 && getline(&line, &size, maps) > 0) {
                Mapping mapping = {.pid = pid};

                if (!mapping_read(line, &mapping))
                        continue;
                r = index_add(&busy->mapped, mapping.inode)
                            ?: array_reserve(&busy->mappings, &busy->capacity, busy->n_mappings + 1);
                if (r == 0)
                        busy->mappings[busy->n_mappings++] = mapping;
        }
        (void)fclose(maps);
        return r;
}

/* The link's own mode tells how the file is open. Nothing here waits for a file server. */
static int read_descriptors(Busy *busy, pid_t pid) {
        const struct dirent *entry;
        char path[NAME_SIZE];
        _cleanup_(closedirp) DIR *folder = NULL;
        int r = 0;

        (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
        folder = opendir(path);
        if (!folder)
                return 0;
        while (r == 0 && (entry = readdir(folder))) {
                struct statx file;
                struct stat link;
                char first = '\0';

                if (readlinkat(dirfd(folder), entry->d_name, &first, 1) == 1 && first == '/' &&
                    fstatat(dirfd(folder), entry->d_name, &link, AT_SYMLINK_NOFOLLOW) == 0 &&
                    (link.st_mode & S_IWUSR) &&
                    statx(dirfd(folder), entry->d_name, AT_STATX_DONT_SYNC, STATX_INO | STATX_TYPE, &file) == 0 &&
                    S_ISREG(file.stx_mode))
                        r = index_add(&busy->written, file.stx_ino);
        }
        return r;
}

int busy_read(Busy *busy) {
        _cleanup_(closedirp) DIR *processes = opendir("/proc");
        const struct dirent *entry;
        uint64_t pid;
        int r = 0;

        if (!processes)
                return -ENOMEM;
        busy->at = clock_wall();
        while (r == 0 && (entry = readdir(processes)))
                if (str_parse_u64(slice_from(entry->d_name), INT32_MAX, &pid) >= 0)
                        r = read_descriptors(busy, (pid_t)pid) ?: read_mappings(busy, (pid_t)pid);
        index_sort(&busy->written);
        index_sort(&busy->mapped);
        return r;
}

bool busy_is_settled(const Busy *busy, const struct stat *file) {
        const WallUsec changed = ctime_of(file);
        const Usec doubt = index_has(&busy->written, file->st_ino) ? WRITE_SEC * USEC_PER_SEC
                           : file->st_ctim.tv_nsec == 0            ? COARSE_TICK_SEC * USEC_PER_SEC
                                                                   : TICK_MSEC * USEC_PER_MSEC;

        return changed + (WallUsec)doubt < busy->at && !index_has(&busy->mapped, file->st_ino);
}

bool mapping_is_of(const Mapping *mapping, const struct stat *file) {
        char path[NAME_SIZE];
        struct stat mapped;

        if (mapping->inode != file->st_ino)
                return false;
        (void)snprintf(path, sizeof(path), "/proc/%d/map_files/%" PRIx64 "-%" PRIx64, (int)mapping->pid, mapping->start,
                       mapping->end);
        return stat(path, &mapped) == 0 && mapped.st_dev == file->st_dev && mapped.st_ino == file->st_ino;
}
