/* The loops over a folder that many modules need. */
#include "os/folder.h"

#include <errno.h>
#include <sys/statvfs.h>

int folder_list(const char *path, const char *suffix, StringList *names, Error *error) {
        _cleanup_(closedirp) DIR *folder = opendir(path);

        if (!folder)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read %s", path);
        for (const struct dirent *entry = readdir(folder); entry; entry = readdir(folder))
                if (entry->d_name[0] != '.' && str_ends_with(entry->d_name, suffix) &&
                    string_list_add(names, entry->d_name) < 0)
                        return error_set_errno(error, -ENOMEM, "cannot read %s", path);
        string_list_sort(names);
        return 0;
}

bool folder_has_entries(const char *path) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        const struct dirent *entry;

        while (folder && (entry = readdir(folder)))
                if (!str_equals(entry->d_name, ".") && !str_equals(entry->d_name, ".."))
                        return true;
        return false;
}

#define RESERVE_MAX ((uint64_t)2 << 30)

enum { RESERVE_PARTS = 10 };

uint64_t folder_find_room(const char *path) {
        struct statvfs disk;
        uint64_t available, reserve;

        if (statvfs(path, &disk) < 0)
                return 0;
        available = (uint64_t)disk.f_bavail * disk.f_frsize;
        reserve = min_of((uint64_t)disk.f_blocks * disk.f_frsize / RESERVE_PARTS, RESERVE_MAX);
        return available - min_of(available, reserve);
}
