/* A user's ~/.ssh/authorized_keys, and the folder of named files that it is made of. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "host/boot/apply/accounts.h"

#define FOLDER "authorized_keys.d"
#define FILE_NAME "authorized_keys"
#define OLD_NAME "old_authorized_keys"

typedef struct Keys {
        const RootFiles *files;
        const RootUser *user;
        FileOwner owner;
        int ssh, folder; /* ~/.ssh, and FOLDER in it; -1: not there, and nothing is to be made */
        bool changed;
} Keys;

/* A folder in an open one, no link; made with that mode, for the user, if it is missing. -1 in *ret when it is missing
 * and nothing is to be made. */
static int open_folder(Keys *keys, int parent, const char *name, mode_t mode, int *ret) {
        int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd < 0 && errno != ENOENT)
                return -errno;
        if (fd < 0) {
                keys->changed = true;
                if (keys->files->dry)
                        return 0;
                if (mkdirat(parent, name, mode) < 0)
                        return -errno;
                fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
                if (fd < 0)
                        return -errno;
                if (fchown(fd, keys->owner.user, keys->owner.group) < 0 || fchmod(fd, mode) < 0) {
                        int r = -errno;

                        (void)close(fd);
                        return r;
                }
        }
        *ret = fd;
        return 0;
}

/* Appends the file, and a line end if it has none. Absence is no failure. */
static int read_keys(int folder, const char *name, Buffer *to) {
        _cleanup_close_ int fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
        size_t before = buffer_length(to);

        if (fd < 0)
                return errno == ENOENT || errno == ELOOP ? 0 : -errno;
        for (;;) {
                void *room = buffer_reserve(to, 4096);
                ssize_t n = room ? read(fd, room, 4096) : -1;

                if (!room || n < 0)
                        return room ? -errno : -ENOMEM;
                if (n == 0)
                        break;
                buffer_commit(to, (size_t)n);
                if (buffer_length(to) > AUTHORIZED_KEYS_MAX)
                        return -EMSGSIZE;
        }
        if (buffer_length(to) > before && buffer_data(to)[buffer_length(to) - 1] != '\n')
                return buffer_append_byte(to, '\n');
        return 0;
}

static int write_keys(Keys *keys, int folder, const char *name, Slice text, mode_t mode) {
        _cleanup_close_ int fd = -1;
        int r;

        if (folder >= 0 && root_files_is_same(folder, name, text, mode, keys->owner))
                return 0;
        keys->changed = true;
        if (keys->files->dry)
                return 0;
        r = root_files_fill(folder, name, text, mode, keys->owner);
        if (r < 0)
                return r;
        /* The step is recorded as done next, so a loss of power must not leave the file empty. */
        fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

int folder_list_names(int folder, StringList *names) {
        int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), r = 0;
        DIR *stream = fd < 0 ? NULL : fdopendir(fd);
        struct dirent *entry;

        if (fd >= 0 && !stream)
                (void)close(fd);
        if (!stream)
                return -errno;
        while (r >= 0 && (entry = readdir(stream)))
                if (entry->d_name[0] != '.')
                        r = string_list_add(names, entry->d_name);
        (void)closedir(stream);
        string_list_sort(names);
        return r;
}

/* All files of FOLDER but `except` (may be NULL), in the order of their names. */
static int read_folder(const Keys *keys, const char *except, Buffer *to) {
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list_names(keys->folder, &names);

        for (size_t i = 0; i < names.length && r >= 0; i++)
                if (!except || !str_equals(names.items[i], except))
                        r = read_keys(keys->folder, names.items[i], to);
        return r;
}

/*
 * Makes OLD_NAME the lines of FILE_NAME that came from elsewhere: from the image, or from ssh-copy-id. So they outlast the
 * next joining, and one that was deleted by hand does not come back.
 */
static int keep_other_keys(const Keys *keys) {
        _cleanup_buffer_ Buffer now = BUFFER_INIT, given = BUFFER_INIT, old = BUFFER_INIT, kept = BUFFER_INIT;
        Slice rest, line;
        int r = read_keys(keys->ssh, FILE_NAME, &now);

        if (r < 0 || buffer_length(&now) == 0 || keys->files->dry)
                return r;
        r = read_folder(keys, OLD_NAME, &given);
        if (r >= 0)
                r = read_keys(keys->folder, OLD_NAME, &old);
        if (r < 0)
                return r;
        for (rest = buffer_slice(&now); rest.length > 0 && slice_split(&rest, '\n', &line);) {
                line.length++; /* read_keys() has ended each line */
                if (!text_has_lines(buffer_text(&given), line) || text_has_lines(buffer_text(&old), line))
                        (void)buffer_append(&kept, line.data, line.length);
        }
        if (buffer_failed(&kept) < 0 || slice_equals(buffer_text(&kept), buffer_text(&old)))
                return buffer_failed(&kept);
        return root_files_fill(keys->folder, OLD_NAME, buffer_text(&kept), 0644, keys->owner);
}

/* A preview does not count the keys that were added by hand as a change. */
static int look_at_keys(Keys *keys, Slice text) {
        _cleanup_buffer_ Buffer now = BUFFER_INIT;
        int r = read_keys(keys->ssh, FILE_NAME, &now);

        keys->changed = keys->changed || !text_has_lines(buffer_text(&now), text);
        return r;
}

/* As cloud-init does for a user without a home: it belongs to root, and holds only the keys. Returns it opened. */
static int make_home(const Keys *keys) {
        _cleanup_free_ char *path = str_printf("%s/.ssh", keys->user->home);
        RootFiles files = *keys->files;
        int r;

        if (!path)
                return -ENOMEM;
        if (path[0] != '/')
                return -ENOENT;
        r = files.base.ops->make_folders(&files.base, path, (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP}, NULL);
        return r < 0 ? r : root_files_open_below(&files, keys->user->home, O_RDONLY | O_DIRECTORY);
}

static int write_all(Keys *keys, const char *key_name, Slice text) {
        _cleanup_close_ int home = root_files_open_below(keys->files, keys->user->home, O_RDONLY | O_DIRECTORY);
        _cleanup_buffer_ Buffer all = BUFFER_INIT;
        int r;

        if (home == -ENOENT && (text.length == 0 || keys->files->dry)) {
                keys->changed = text.length > 0;
                return 0;
        }
        if (home == -ENOENT && !str_equals(keys->user->home, "/nonexistent"))
                home = make_home(keys);
        if (home < 0)
                return home;
        r = open_folder(keys, home, ".ssh", 0700, &keys->ssh);
        if (r < 0 || keys->ssh < 0)
                return r;
        r = open_folder(keys, keys->ssh, FOLDER, 0755, &keys->folder);
        if (r < 0 || keys->folder < 0)
                return r;
        r = keep_other_keys(keys);
        if (r < 0)
                return r;
        r = write_keys(keys, keys->folder, key_name, text, 0644);
        if (r < 0)
                return r;
        if (keys->files->dry)
                return look_at_keys(keys, text);
        r = read_folder(keys, NULL, &all);
        return r < 0 ? r : write_keys(keys, keys->ssh, FILE_NAME, buffer_text(&all), 0600);
}

int authorized_keys_write(const RootFiles *files, const RootUser *user, const char *key_name, Slice keys,
                          Error *error) {
        Keys work = {.files = files, .user = user, .owner = {user->id, user->group}, .ssh = -1, .folder = -1};
        int r = write_all(&work, key_name, keys);

        if (work.ssh >= 0)
                (void)close(work.ssh);
        if (work.folder >= 0)
                (void)close(work.folder);
        if (r < 0)
                return error_set_errno(error, r, "cannot write the SSH keys under %s/.ssh", user->home);
        return work.changed ? 0 : BOOT_SAME;
}
