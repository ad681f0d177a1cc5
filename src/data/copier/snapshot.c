/* The outline takes about a kilobyte of memory for each entry. tmpfs limits their number by the machine's memory. */
#include "data/copier/snapshot.h"

#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <linux/limits.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>

#include "data/copier/view.h"
#include "os/file.h"

/* A small file is copied sooner than it is flushed and cloned. */
enum { SMALL_FILE = 64 << 10, COPIED_MAX = 64 << 20, OPEN_FOLDERS = 16 };

void snapshot_deinit(Snapshot *snapshot) {
        clones_deinit(&snapshot->clones);
        buffer_deinit(&snapshot->kept);
        buffer_deinit(&snapshot->missed);
        free(snapshot->folder);
        free(snapshot->contents);
        free(snapshot->outline);
        *snapshot = (Snapshot){0};
}

int snapshot_mount(Snapshot *snapshot, const char *shelf, Usec deadline, Error *error) {
        snapshot->deadline = deadline;
        snapshot->copied_bytes = snapshot->missed_bytes = 0;
        snapshot->folder = str_printf("%s/.snapshot", shelf);
        snapshot->contents = str_printf("%s/.snapshot/contents", shelf);
        snapshot->outline = str_printf("%s/.snapshot/outline", shelf);
        if (!snapshot->folder || !snapshot->contents || !snapshot->outline)
                return job_out_of_memory(error);
        return view_cover(snapshot->folder, error) ?: file_make_folder(snapshot->outline, 0700, error);
}

/* ---- contents ---- */

/* The directory that the entry is, or lies in, outside the view, which is read-only. NULL if it cannot be found. */
static char *find_folder(const ScanEntry *entry) {
        _cleanup_free_ char *top = realpath(entry->root->files, NULL);
        _cleanup_free_ char *path = top ? str_printf("%s%s", top, entry->name + strlen(entry->root->key)) : NULL;

        return !path || S_ISDIR(entry->status->st_mode) ? take_ptr(path) : strdup(dirname(path));
}

static bool reserve_memory(Snapshot *snapshot, const struct stat *file) {
        if (file->st_size > SMALL_FILE || snapshot->copied_bytes >= COPIED_MAX)
                return false;
        snapshot->copied_bytes += (uint64_t)max_of(file->st_size, (off_t)getpagesize());
        return true;
}

/* Returns the clone's descriptor, which is borrowed. */
static int clone_file(Snapshot *snapshot, const ScanEntry *entry, bool exact) {
        _cleanup_close_ int original = open(entry->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        _cleanup_free_ char *folder = find_folder(entry);
        Error why = ERROR_NONE;
        int r;

        if (original < 0 || !folder)
                return -ENOENT;
        r = clones_update(&snapshot->clones, original, folder, exact, &why);
        if (r < 0)
                snapshot->missed_bytes += (uint64_t)entry->status->st_blocks * 512;
        if (r < 0 && r != -EOPNOTSUPP)
                snapshot->obstacle = why;
        return r;
}

int snapshot_rehearse(void *userdata, const ScanEntry *entry, Error *error) {
        Snapshot *snapshot = userdata;

        if (!snapshot->can_clone && entry->is_top) {
                _cleanup_free_ char *folder = find_folder(entry);

                snapshot->can_clone = folder && clones_work_in(folder);
        }
        if (entry->has_changed && !reserve_memory(snapshot, entry->status))
                (void)clone_file(snapshot, entry, false);
        return entry->has_changed ? clones_watch_room(&snapshot->clones, error) : 0;
}

/* The access time of 0 is for snapshot_outline_was_read(). */
static int set_times(const char *path, const struct stat *file, int flags) {
        return utimensat(AT_FDCWD, path, (const struct timespec[]){{0}, file->st_mtim}, flags) < 0 ? -errno : 0;
}

static int keep_content(Snapshot *snapshot, const ScanEntry *entry) {
        _cleanup_free_ char *place = str_printf("%s/%s", snapshot->contents, entry->name);
        _cleanup_free_ char *parent = place ? strdup(place) : NULL;

        if (!parent || file_make_folder(dirname(parent), 0700, NULL) < 0)
                return -ENOMEM;
        if (reserve_memory(snapshot, entry->status)) {
                _cleanup_close_ int from = open(entry->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
                _cleanup_close_ int to = open(place, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

                if (from < 0 || to < 0 || sendfile(to, from, NULL, SMALL_FILE) != entry->status->st_size)
                        return -EIO;
        } else {
                const int clone = clone_file(snapshot, entry, true);
                _cleanup_free_ char *target = str_printf("/proc/%d/fd/%d", (int)getpid(), clone);

                if (clone < 0 || !target || symlink(target, place) < 0)
                        return -EIO;
        }
        return set_times(place, entry->status, 0);
}

/* ---- the outline ---- */

/* ACLs are among the extended attributes. The owner comes first, since a new one clears capabilities and setuid. */
static int copy_attributes(const ScanEntry *entry, const char *place) {
        static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
        const struct stat *file = entry->status;
        const ssize_t length = llistxattr(entry->path, names, sizeof(names));

        if ((length < 0 && errno != ENOTSUP) || lchown(place, file->st_uid, file->st_gid) < 0 ||
            (!S_ISLNK(file->st_mode) && chmod(place, file->st_mode & ALLPERMS) < 0))
                return -errno;
        for (const char *name = names; name - names < length; name += strlen(name) + 1) {
                const ssize_t size = lgetxattr(entry->path, name, value, sizeof(value));

                if (size < 0 || lsetxattr(place, name, value, (size_t)size, 0) < 0)
                        return -errno;
        }
        return set_times(place, file, AT_SYMLINK_NOFOLLOW);
}

static int outline_file(const ScanEntry *entry, const char *place) {
        const struct stat *file = entry->status;

        if (S_ISLNK(file->st_mode)) {
                char target[PATH_MAX + 1] = "";

                if (readlink(entry->path, target, PATH_MAX) < 0 || symlink(target, place) < 0)
                        return -errno;
        } else if (mknod(place, file->st_mode & S_IFMT, file->st_rdev) < 0 ||
                   (S_ISREG(file->st_mode) && truncate(place, file->st_size) < 0)) {
                return -errno;
        }
        return copy_attributes(entry, place);
}

static int outline_entry(const Snapshot *snapshot, const ScanEntry *entry) {
        _cleanup_free_ char *place = str_printf("%s/%s", snapshot->outline, entry->name), *shared = NULL;
        const struct stat *file = entry->status;
        int r;

        if (!place)
                return -ENOMEM;
        if (entry->is_left) /* new entries would change a directory's time, and inherit its ACL */
                return copy_attributes(entry, place);
        if (S_ISDIR(file->st_mode))
                return mkdir(place, 0700) < 0 ? -errno : 0;
        if (file->st_nlink == 1)
                return outline_file(entry, place);
        shared = str_printf("%s/%jx-%jx", snapshot->folder, (uintmax_t)file->st_dev, (uintmax_t)file->st_ino);
        if (!shared)
                return -ENOMEM;
        r = outline_file(entry, shared);
        if (r < 0 && r != -EEXIST)
                return r;
        return link(shared, place) < 0 ? -errno : 0;
}

int snapshot_take(void *userdata, const ScanEntry *entry, Error *error) {
        Snapshot *snapshot = userdata;
        Buffer *list;
        int r;

        if (clock_monotonic() > snapshot->deadline)
                return error_set(error, -ETIMEDOUT, "the files were not cloned in time");
        r = snapshot->is_broken ? 0 : outline_entry(snapshot, entry);
        if (r < 0) {
                snapshot->is_broken = true;
                (void)error_set_errno(&snapshot->obstacle, r, "tmpfs cannot hold the name or attributes of %s%.300s",
                                      entry->root->name, entry->name + strlen(entry->root->key));
        }
        if (snapshot->is_broken || !entry->has_changed)
                return 0;
        list = keep_content(snapshot, entry) < 0 ? &snapshot->missed : &snapshot->kept;
        return buffer_append(list, entry->name, strlen(entry->name) + 1) < 0 ? job_out_of_memory(error) : 0;
}

static int was_read(const char *path, const struct stat *file, int kind, struct FTW *place) {
        (void)path;
        (void)place;
        return kind == FTW_NS || (S_ISREG(file->st_mode) && file->st_atime != 0);
}

bool snapshot_outline_was_read(const Snapshot *snapshot) {
        return nftw(snapshot->outline, was_read, OPEN_FOLDERS, FTW_PHYS) != 0;
}
