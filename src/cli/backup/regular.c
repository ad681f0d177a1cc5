/* Regular backups: a folder of files that are named by their time, of which a number is kept. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "base/time-text.h"
#include "cli/backup/target.h"

#define PREFIX "faering-"
#define SUFFIX ".backup"
#define TIME_FORMAT "%Y%m%dT%H%M%SZ"

enum { TIME_LENGTH = 16 /* 20261222T173106Z */, BESIDE_LENGTH = 8 /* ".XXXXXX~" */ };

char *backup_regular_name(const char *folder, const char *cluster, int64_t seconds) {
        const TimeText time = time_text_utc(seconds, TIME_FORMAT);

        if (strlen(time.text) != TIME_LENGTH)
                return NULL;
        return str_printf("%s/" PREFIX "%s-%s" SUFFIX, folder, cluster, time.text);
}

static bool is_time(const char *text) {
        static const char form[] = "00000000T000000Z";

        for (size_t i = 0; i < TIME_LENGTH; i++)
                if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i])
                        return false;
        return true;
}

typedef enum NameKind {
        NAME_OTHER,
        NAME_BACKUP,
        NAME_UNFINISHED,
} NameKind;

/* `start`: what names of this cluster's backups begin with. */
static NameKind judge_name(const char *name, const char *start) {
        size_t length = strlen(name), begin = strlen(start), whole = begin + TIME_LENGTH + strlen(SUFFIX);

        if (length < whole || !str_starts_with(name, start) || !is_time(name + begin) ||
            !str_starts_with(name + begin + TIME_LENGTH, SUFFIX))
                return NAME_OTHER;
        if (length == whole)
                return NAME_BACKUP;
        return length == whole + BESIDE_LENGTH && name[whole] == '.' && name[length - 1] == '~' ? NAME_UNFINISHED
                                                                                                : NAME_OTHER;
}

/* Names in the order of their times, the earliest first. Returns how many backups it leaves out as later than `newest`. */
static int list_names(DIR *directory, const char *start, const char *newest, StringList *backups,
                      StringList *unfinished) {
        struct dirent *entry;
        struct stat is;
        int later = 0, r = 0;

        while (r >= 0 && (entry = readdir(directory))) {
                NameKind kind = judge_name(entry->d_name, start);

                if (kind == NAME_OTHER || str_equals(entry->d_name, newest) ||
                    fstatat(dirfd(directory), entry->d_name, &is, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(is.st_mode))
                        continue;
                if (kind == NAME_BACKUP && strcmp(entry->d_name, newest) > 0)
                        later++;
                else
                        r = string_list_add(kind == NAME_BACKUP ? backups : unfinished, entry->d_name);
        }
        string_list_sort(backups);
        return r < 0 ? r : later;
}

/* An unfinished one with an earlier time than `newest` may still be written to. It is left alone for a day. */
static bool is_abandoned(int folder, const char *name) {
        struct stat is;

        return fstatat(folder, name, &is, AT_SYMLINK_NOFOLLOW) == 0 && time(NULL) - is.st_mtime > (time_t)24 * 3600;
}

int backup_regular_prune(const char *newest, const char *cluster, uint64_t keep, Error *error) {
        const char *name = strrchr(newest, '/') + 1;
        _cleanup_free_ char *folder = slice_dup((Slice){newest, (size_t)(name - newest)});
        _cleanup_free_ char *start = str_printf(PREFIX "%s-", cluster);
        _cleanup_string_list_ StringList backups = {0}, unfinished = {0};
        DIR *directory = folder ? opendir(folder) : NULL;
        int r;

        if (!directory || !start) {
                r = directory ? -ENOMEM : -errno;
                if (directory)
                        (void)closedir(directory);
                return error_set_errno(error, r, "cannot look for earlier backups");
        }
        r = list_names(directory, start, name, &backups, &unfinished);
        for (size_t i = 0; r >= 0 && i + keep - 1 < backups.length; i++)
                if (unlinkat(dirfd(directory), backups.items[i], 0) < 0 && errno != ENOENT)
                        r = error_set_errno(error, -errno, "cannot remove the earlier backup %s%s", folder,
                                            backups.items[i]);
        for (size_t i = 0; r >= 0 && i < unfinished.length; i++)
                if (is_abandoned(dirfd(directory), unfinished.items[i]))
                        (void)unlinkat(dirfd(directory), unfinished.items[i], 0);
        (void)closedir(directory);
        return r;
}
