/* The files of this machine. Every change is on the disk when its function returns. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cluster/rules/paths.h"
#include "cluster/system-internal.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/run-program.h"

#define READ_MAX ((size_t)16 << 20)

enum { STORE_GROUP_MODE = 0640, COPY_SECONDS = 3600 };

const char *system_place(const System *system, const char *path, char room[static PATH_MAX]) {
        static const struct {
                const char *of_machine, *of_client;
        } files[] = {{MACHINE_AUTHORITY, CLIENT_FILE_AUTHORITY},
                     {MACHINE_CERTIFICATE, CLIENT_FILE_CERTIFICATE},
                     {MACHINE_KEY, CLIENT_FILE_KEY},
                     {MACHINE_ROSTER, CLIENT_FILE_ROSTER}};

        if (!system->config.folder)
                return path;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (str_equals(path, files[i].of_machine))
                        return snprintf(room, PATH_MAX, "%s/%s", system->config.folder, files[i].of_client) < PATH_MAX
                                       ? room
                                       : NULL;
        return NULL;
}

int system_read(System *system, const char *path, char **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char room[PATH_MAX], *read;
        const char *place = system_place(system, path, room);
        int r = place ? file_read(place, READ_MAX, &text, error)
                      : error_set_errno(error, -ENOENT, "cannot read %s", path);

        if (r < 0)
                return r;
        read = buffer_steal_string(&text, NULL);
        if (!read)
                return error_set_errno(error, -ENOMEM, "cannot read %s", path);
        *ret = read;
        return 0;
}

/* The next name in a folder, or NULL. A fresh file system has lost+found, and counts as empty. */
static const char *next_entry(DIR *folder) {
        const struct dirent *entry;

        while ((entry = readdir(folder)))
                if (!str_equals(entry->d_name, ".") && !str_equals(entry->d_name, "..") &&
                    !str_equals(entry->d_name, "lost+found"))
                        return entry->d_name;
        return NULL;
}

bool system_has(System *system, const char *path) {
        _cleanup_(closedirp) DIR *folder = opendir(path);

        (void)system;
        return folder ? next_entry(folder) != NULL : access(path, F_OK) == 0;
}

static int make_folder_of(const char *path, Error *error) {
        _cleanup_free_ char *folder = slice_dup((Slice){path, (size_t)(strrchr(path, '/') - path)});
        int r;

        if (!folder)
                return error_set_errno(error, -ENOMEM, "cannot write %s", path);
        if (access(folder, F_OK) == 0)
                return 0;
        r = file_make_folder(folder, 0755, error);
        return r < 0 ? r : file_sync_names(folder, error);
}

/* The file gets its group before its name: the store must never find one that it cannot read. */
static int write_for_store(const char *path, const char *text, Error *error) {
        const struct group *group = getgrnam(SYSTEM_STORE_GROUP);
        _cleanup_free_ char *next = str_printf("%s.next", path);
        _cleanup_close_ int fd = -1;
        int r;

        if (!group)
                return error_set(error, -ENOENT, "the store's user is missing: \"systemd-sysusers\" makes it");
        if (!next)
                return error_set_errno(error, -ENOMEM, "cannot write %s", path);
        fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0)
                return error_set_errno(error, -errno, "cannot write %s", path);
        r = file_write_all(fd, slice_from(text));
        if (r == 0 && (fchown(fd, (uid_t)-1, group->gr_gid) < 0 || fchmod(fd, STORE_GROUP_MODE) < 0 || fsync(fd) < 0 ||
                       rename(next, path) < 0))
                r = -errno;
        if (r < 0) {
                (void)unlink(next);
                return error_set_errno(error, r, "cannot write %s", path);
        }
        return file_sync_names(path, error);
}

int system_write(System *system, const char *path, mode_t mode, const char *text, Error *error) {
        int r = make_folder_of(path, error);

        (void)system;
        if (r < 0)
                return r;
        return mode == STORE_GROUP_MODE ? write_for_store(path, text, error)
                                        : file_replace(path, mode, slice_from(text), true, error);
}

static int empty_folder(const char *path, Error *error) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        const char *name;

        if (!folder)
                return error_set_errno(error, -errno, "cannot read %s", path);
        while ((name = next_entry(folder))) {
                _cleanup_free_ char *entry = str_printf("%s/%s", path, name);
                int r = entry ? file_remove_tree(entry, error)
                              : error_set_errno(error, -ENOMEM, "cannot empty %s", path);

                if (r < 0)
                        return r;
        }
        return fsync(dirfd(folder)) < 0 ? error_set_errno(error, -errno, "cannot sync %s", path) : 0;
}

int system_remove(System *system, const char *path, Error *error) {
        struct stat status;
        int r;

        (void)system;
        if (lstat(path, &status) < 0 && errno == ENOENT)
                return 0;
        r = file_remove_tree(path, error);
        if (r == -EBUSY) /* a mount point stays, empty */
                return empty_folder(path, error);
        return r < 0 ? r : file_sync_names(path, error);
}

static int close_folder(const char *path, Error *error) {
        if (chown(path, 0, 0) < 0 || chmod(path, 0700) < 0)
                return error_set_errno(error, -errno, "cannot give %s to root", path);
        return file_sync_names(path, error);
}

/* The original goes only after the whole copy is on the disk. */
static int copy_and_empty(const char *from, const char *to, Error *error) {
        _cleanup_free_ char *contents = str_printf("%s/.", from);
        const char *const copy[] = {"cp", "--archive", "--", contents, to, NULL};
        _cleanup_close_ int fd = -1;
        int r;

        if (!contents)
                return error_set_errno(error, -ENOMEM, "cannot move %s", from);
        if (mkdir(to, 0700) < 0 && errno != EEXIST)
                return error_set_errno(error, -errno, "cannot make %s", to);
        r = run_program_within(copy, (Slice){"", 0}, COPY_SECONDS, error);
        if (r < 0) {
                (void)file_remove_tree(to, NULL);
                return r;
        }
        fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || syncfs(fd) < 0)
                return error_set_errno(error, -errno, "cannot sync %s", to);
        r = close_folder(to, error);
        return r < 0 ? r : empty_folder(from, error);
}

int system_move(System *system, const char *from, const char *to, Error *error) {
        struct stat status;

        if (!system_has(system, from))
                return 0;
        if (system_has(system, to))
                return error_set_errno(error, -EEXIST, "cannot move %s to %s", from, to);
        if (lstat(from, &status) == 0 && S_ISLNK(status.st_mode))
                return copy_and_empty(from, to, error);
        if (rename(from, to) == 0)
                return close_folder(to, error);
        if (errno != EBUSY && errno != EXDEV)
                return error_set_errno(error, -errno, "cannot move %s to %s", from, to);
        return copy_and_empty(from, to, error);
}
