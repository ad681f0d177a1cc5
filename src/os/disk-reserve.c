/* Sizes the reserve of a file system, and holds its free space against that. */
#include "os/disk-reserve.h"

#include <errno.h>
#include <sys/statvfs.h>

#include "base/str.h"

#define RESERVE_MIN ((uint64_t)256 << 20)
#define RESERVE_MAX ((uint64_t)5 << 30)
#define RESERVE_FILES_MAX ((uint64_t)20000)

uint64_t disk_reserve(uint64_t size) {
        uint64_t tenth = min_of(size / 10, RESERVE_MAX);
        uint64_t least = min_of(size / 4, RESERVE_MIN);

        return max_of(tenth, least);
}

uint64_t disk_reserve_files(uint64_t files) {
        return min_of(files / 20, RESERVE_FILES_MAX);
}

uint64_t disk_room_beyond(const char *path, DiskMargin margin) {
        uint64_t available, left;
        struct statvfs disk;

        if (statvfs(path, &disk) < 0 || disk.f_favail < disk_reserve_files(disk.f_files) * margin / 2)
                return 0;
        available = (uint64_t)disk.f_bavail * disk.f_frsize;
        left = disk_reserve((uint64_t)disk.f_blocks * disk.f_frsize) * margin / 2;
        return available > left ? available - left : 0;
}

int disk_check_room(const char *path, DiskMargin margin, uint64_t bytes, Error *error) {
        if (margin == DISK_MARGIN_NONE || disk_room_beyond(path, margin) > bytes)
                return 0;
        return error_set(error, -ENOSPC, "the disk has no room for it beside its reserve");
}
