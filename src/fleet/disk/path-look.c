/* Tells files from an empty mount point, and a network share from a disk of this machine. */
#include "fleet/disk/path-look.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "fleet/disk/bounded-call.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"
#include "os/folder.h"

#define MOUNTS "/proc/self/mounts"

enum { EMPTY_FOLDERS_MAX = 32, MOUNT_LINE_MAX = 4096, MOUNT_SOURCE_MAX = 256 };
enum { MOUNT_TABLE_MAX = 16 << 20, MOUNT_FLAGS_FIELD = 6 };

/* Appends the subdirectories. 1: there is something else, or there are too many. */
static int list_folders(const char *path, StringList *folders, Error *error) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        const struct dirent *entry;
        struct stat status;
        int r = 0;

        if (!folder)
                return error_set_errno(error, -errno, "cannot read %s", path);
        while (r == 0 && (entry = readdir(folder))) {
                if (str_equals(entry->d_name, ".") || str_equals(entry->d_name, "..") ||
                    str_equals(entry->d_name, "lost+found"))
                        continue;
                if (folders->length == EMPTY_FOLDERS_MAX ||
                    fstatat(dirfd(folder), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(status.st_mode))
                        r = 1;
                else if (string_list_take(folders, str_printf("%s/%s", path, entry->d_name)) < 0)
                        r = error_set(error, -ENOMEM, "out of memory");
        }
        return r;
}

/* A few empty directories are not data: a volume may lie inside another, and people prepare places. */
int path_read_content(const char *path, VolumeContent *ret, Error *error) {
        _cleanup_string_list_ StringList folders = {0};
        struct stat status;
        int r;

        if (stat(path, &status) < 0) {
                *ret = VOLUME_NOTHING;
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot look at %s", path);
        }
        r = S_ISREG(status.st_mode) ? status.st_size > 0 : list_folders(path, &folders, error);
        if (r < 0)
                return r;
        for (size_t i = 0; r == 0 && i < folders.length; i++) /* what vanishes or is closed to us is in use */
                r = list_folders(folders.items[i], &folders, NULL);
        *ret = r == 0 ? VOLUME_EMPTY : VOLUME_DATA;
        return 0;
}

typedef struct Mount {
        size_t length; /* of its mount point; 0: there is none but the root, which is the machine's own in any case */
        char type[PATH_SHARE_SIZE];
        char source[MOUNT_SOURCE_MAX];
} Mount;

/* The innermost of the table's mounts that has the path. */
static Mount find_mount(const char *table, const char *path) {
        FILE *mounts = setmntent(table, "re");
        char line[MOUNT_LINE_MAX];
        struct mntent entry;
        Mount found = {0};

        if (!mounts)
                return found;
        while (getmntent_r(mounts, &entry, line, sizeof(line))) {
                volume_name_normalize(entry.mnt_dir);
                if (!volume_contains(entry.mnt_dir, path) || strlen(entry.mnt_dir) < found.length)
                        continue;
                found.length = strlen(entry.mnt_dir);
                (void)snprintf(found.type, sizeof(found.type), "%s", entry.mnt_type);
                (void)snprintf(found.source, sizeof(found.source), "%s", entry.mnt_fsname);
        }
        (void)endmntent(mounts);
        return found;
}

bool path_may_hang(const char *path) {
        const Mount mount = find_mount(MOUNTS, path);

        return path_type_is_share(mount.type) || str_starts_with(mount.type, "fuse.") ||
               str_equals(mount.type, "autofs");
}

uint64_t path_find_block_device(const char *path) {
        const Mount mount = find_mount(MOUNTS, path);
        struct stat status;

        if (!str_starts_with(mount.source, "/dev/") || stat(mount.source, &status) < 0 || !S_ISBLK(status.st_mode))
                return 0;
        return status.st_rdev;
}

/* Only this table keeps the flags of the mount, in its sixth field, apart from those of the file system. */
bool path_is_mounted_read_only(const char *path) {
        _cleanup_buffer_ Buffer table = BUFFER_INIT;
        struct statvfs flags;
        struct statx status;
        uint64_t id;
        Slice line, field;

        if (statvfs(path, &flags) == 0 && !(flags.f_flag & ST_RDONLY)) /* that spares most volumes the table */
                return false;
        if (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &status) < 0 || !(status.stx_mask & STATX_MNT_ID))
                return false;
        if (file_read("/proc/self/mountinfo", MOUNT_TABLE_MAX, &table, NULL) < 0)
                return false;
        for (Slice rest = buffer_slice(&table); rest.data && slice_split(&rest, '\n', &line);) {
                if (!slice_split(&line, ' ', &field) || str_parse_u64(field, UINT64_MAX, &id) < 0 ||
                    id != status.stx_mnt_id)
                        continue;
                for (int number = 2; number <= MOUNT_FLAGS_FIELD && line.data; number++)
                        (void)slice_split(&line, ' ', &field);
                return slice_find_word(field, ',', slice_from("ro")) >= 0;
        }
        return false;
}

static void note_share(const Mount *mount, PathFinding *found) {
        if (path_type_is_share(mount->type))
                memcpy(found->share, mount->type, sizeof(found->share));
}

static PathContent read_path(const char *path, uint64_t *ret_inode) {
        VolumeContent content;
        struct stat status;

        if (stat(path, &status) < 0)
                return errno == ENOENT || errno == ENOTDIR ? PATH_MISSING : PATH_SILENT;
        if (!S_ISDIR(status.st_mode))
                return PATH_PRESENT;
        *ret_inode = status.st_ino;
        if (path_read_content(path, &content, NULL) < 0)
                return PATH_SILENT;
        return content == VOLUME_DATA ? PATH_PRESENT : PATH_EMPTY;
}

static void look_slowly(const char *path, void *result) {
        PathFinding *found = result;
        _cleanup_free_ char *real = NULL;
        Mount mounted, listed;

        found->content = read_path(path, &found->inode);
        real = realpath(path, NULL);
        mounted = find_mount(MOUNTS, real ?: path);
        note_share(&mounted, found);
        if (!path_is_lacking(found->content))
                return;
        listed = find_mount("/etc/fstab", real ?: path);
        if (listed.length > mounted.length) {
                found->content = PATH_UNMOUNTED;
                note_share(&listed, found);
        } else if (found->content == PATH_EMPTY && found->share[0]) { /* that is what the server has */
                found->content = PATH_PRESENT;
        }
}

PathFinding path_look(const char *path) {
        PathFinding found = {0};
        const int r = bounded_call(look_slowly, path, &found, sizeof(found));
        Mount mounted;

        if (r == 0)
                return found;
        found.content = r == -EAGAIN ? PATH_UNASKED : PATH_SILENT;
        mounted = find_mount(MOUNTS, path);
        note_share(&mounted, &found);
        return found;
}

static void resolve_slowly(const char *path, void *result) {
        const char *rest = path + strlen(path);
        _cleanup_free_ char *real = realpath(path, NULL);

        while (!real && rest > path) {
                _cleanup_free_ char *folder = NULL;

                rest = memrchr(path, '/', (size_t)(rest - path)) ?: path;
                folder = strndup(path, (size_t)(rest - path));
                real = folder ? realpath(folder, NULL) : NULL;
        }
        (void)snprintf(result, PATH_MAX, "%s%s", real ?: "", rest);
        volume_name_normalize(result);
}

int path_follow_links(const char *path, char ret[static PATH_MAX]) {
        return bounded_call(resolve_slowly, path, ret, PATH_MAX);
}
