/* Keeps the logs of removed containers as hard links, within limits for each name and for all. */
#include "containers/log/kept-logs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "containers/log/log-read.h"
#include "os/file.h"
#include "os/folder.h"

enum { TIME_DIGITS = 18, DAY_SEC = 24 * 60 * 60 };

bool kept_log_parse(const char *name, KeptLog *ret) {
        uint64_t created;

        if (strlen(name) <= TIME_DIGITS || name[TIME_DIGITS] != '-' ||
            str_parse_u64((Slice){name, TIME_DIGITS}, INT64_MAX, &created) < 0)
                return false;
        *ret = (KeptLog){.created = (WallUsec)created, .container = name + TIME_DIGITS + 1};
        return true;
}

/* False: the log has no part with that number. */
static bool find_part(int directory, unsigned number, char name[static LOG_PART_NAME_MAX], uint64_t *ret_size) {
        struct stat info;

        for (int compressed = 0; compressed <= (number > 0); compressed++)
                if (fstatat(directory, log_part_name(number, compressed, name), &info, AT_SYMLINK_NOFOLLOW) == 0) {
                        *ret_size = (uint64_t)info.st_size;
                        return true;
                }
        return false;
}

static int link_parts(const char *source, const char *target) {
        _cleanup_close_ int from = open(source, O_PATH | O_DIRECTORY | O_CLOEXEC);
        _cleanup_close_ int to = open(target, O_PATH | O_DIRECTORY | O_CLOEXEC);
        char name[LOG_PART_NAME_MAX];
        uint64_t total = 0, size;

        if (from < 0 || to < 0)
                return -errno;
        for (unsigned number = 0; find_part(from, number, name, &size); number++) {
                total += size;
                if (total > KEPT_LOGS_EACH_BYTES)
                        break;
                if (linkat(from, name, to, name, 0) < 0)
                        return -errno;
        }
        return 0;
}

int kept_logs_add(const char *folder, const KeptLog *log, const char *directory, Error *error) {
        _cleanup_free_ char *path =
                str_printf("%s/%0*" PRId64 "-%s", folder, TIME_DIGITS, log->created, log->container);
        _cleanup_free_ char *draft = str_printf("%s/.new", folder);
        int r;

        if (!path || !draft)
                return -ENOMEM;
        if (access(path, F_OK) == 0) /* an earlier removal was cut off */
                return 0;
        (void)file_remove_tree(draft, NULL);
        r = file_make_folder(draft, 0700, error);
        if (r < 0)
                return r;
        r = link_parts(directory, draft);
        if (r == 0 && rename(draft, path) < 0)
                r = -errno;
        return r < 0 ? error_set_errno(error, r, "cannot keep the log of the container %s", log->container) : 0;
}

typedef struct Weighed {
        const char *container;
        uint64_t bytes;
} Weighed;

/* Sets *ret_kept_at to the second in which the log was added. */
static uint64_t measure(const char *path, time_t *ret_kept_at) {
        _cleanup_close_ int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        char name[LOG_PART_NAME_MAX];
        uint64_t total = 0, size;
        struct stat info;

        *ret_kept_at = fstat(directory, &info) == 0 ? info.st_mtime : 0;
        for (unsigned number = 0; find_part(directory, number, name, &size); number++)
                total += size;
        return total;
}

/* Whether the last of `logs` fits beside the newer ones before it. */
static bool has_room(const Weighed *logs, size_t count) {
        uint64_t all_bytes = 0, own_bytes = 0;
        size_t own_count = 0;

        for (size_t i = 0; i < count; i++) {
                const bool is_own = str_equals(logs[i].container, logs[count - 1].container);

                all_bytes += logs[i].bytes;
                own_bytes += is_own ? logs[i].bytes : 0;
                own_count += is_own;
        }
        return all_bytes <= KEPT_LOGS_ALL_BYTES && own_bytes <= KEPT_LOGS_EACH_BYTES &&
               own_count <= KEPT_LOGS_EACH_COUNT;
}

/* A log that is removed still counts against the older ones, so that none stays behind a gap. */
void kept_logs_prune(const char *folder, WallUsec now) {
        const time_t oldest = now / (WallUsec)USEC_PER_SEC - (time_t)KEPT_LOGS_DAYS * DAY_SEC;
        _cleanup_string_list_ StringList names = {0};
        _cleanup_free_ Weighed *logs = NULL;
        size_t count = 0;

        if (folder_list(folder, "", &names, NULL) < 0)
                return;
        logs = calloc(names.length + 1, sizeof(*logs));
        for (size_t i = names.length; logs && i-- > 0;) {
                _cleanup_free_ char *path = str_printf("%s/%s", folder, names.items[i]);
                time_t kept_at;
                KeptLog log;

                if (!path || !kept_log_parse(names.items[i], &log))
                        continue;
                logs[count++] = (Weighed){.container = log.container, .bytes = measure(path, &kept_at)};
                if (kept_at < oldest || !has_room(logs, count))
                        (void)file_remove_tree(path, NULL);
        }
}
