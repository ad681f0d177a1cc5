/* Users and groups as the root's own files know them. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>

#include "host/boot/apply/root-files.h"

FILE *root_files_open_stream(const RootFiles *files, const char *path) {
        int fd = root_files_open_below(files, path, O_RDONLY);
        FILE *stream = fd < 0 ? NULL : fdopen(fd, "re");

        if (fd >= 0 && !stream)
                (void)close(fd);
        if (fd < 0)
                errno = -fd;
        return stream;
}

int root_files_find_user(const RootFiles *files, const char *name, RootUser *ret) {
        FILE *stream = root_files_open_stream(files, "/etc/passwd");
        struct passwd *one = NULL;
        int r = -ENOENT;

        while (stream && r == -ENOENT && (one = fgetpwent(stream)))
                if (str_equals(one->pw_name, name)) {
                        *ret = (RootUser){one->pw_uid, one->pw_gid, strdup(one->pw_dir)};
                        r = ret->home ? 0 : -ENOMEM;
                }
        if (stream)
                (void)fclose(stream);
        return r;
}

/* In the order in which they count: "core" first, as cloud-configs of CoreOS mean it. */
static const char *const default_names[] = {"core",   "debian", "admin",     "ubuntu", "ec2-user", "cloud-user",
                                            "fedora", "rocky",  "almalinux", "centos", "opensuse", "arch"};
enum { FIRST_USER_ID = 1000 };

/* Where `name` stands among them; those that images do not use come last, and only the first user of a machine. */
static size_t rank_of(const struct passwd *one) {
        for (size_t i = 0; i < ARRAY_SIZE(default_names); i++)
                if (str_equals(one->pw_name, default_names[i]))
                        return i;
        return one->pw_uid == FIRST_USER_ID ? ARRAY_SIZE(default_names) : SIZE_MAX;
}

static char *name_for_distribution(const RootFiles *files) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;

        if (root_files_read(files, "/etc/os-release", 64 * 1024, &text, NULL) < 0)
                return strdup("core");
        rest = buffer_slice(&text);
        while (rest.data && slice_split(&rest, '\n', &line))
                for (size_t i = 0; i < ARRAY_SIZE(default_names); i++)
                        if (line.length > 3 && memcmp(line.data, "ID=", 3) == 0 &&
                            slice_equals((Slice){line.data + 3, line.length - 3}, slice_from(default_names[i])))
                                return strdup(default_names[i]);
        return strdup("core");
}

int root_files_find_default_user(const RootFiles *files, char **ret, bool *ret_missing) {
        FILE *stream = root_files_open_stream(files, "/etc/passwd");
        size_t best = SIZE_MAX;
        char *name = NULL;
        struct passwd *one;

        while (stream && (one = fgetpwent(stream))) {
                size_t rank = rank_of(one);

                if (rank >= best)
                        continue;
                best = rank;
                free(name);
                name = strdup(one->pw_name);
                if (!name)
                        break;
        }
        if (stream)
                (void)fclose(stream);
        *ret_missing = best == SIZE_MAX;
        *ret = best == SIZE_MAX ? name_for_distribution(files) : name;
        return *ret ? 0 : -ENOMEM;
}

/* root is 0, also in a tree that has no list of users. */
static int find_user(const RootFiles *files, const char *name, uid_t *ret) {
        RootUser user;
        uint64_t number;
        int r = root_files_find_user(files, name, &user);

        if (r >= 0) {
                *ret = user.id;
                free(user.home);
                return 0;
        }
        if (r == -ENOENT && str_equals(name, "root")) {
                *ret = 0;
                return 0;
        }
        if (r == -ENOENT && str_parse_u64(slice_from(name), UINT32_MAX - 1, &number) >= 0) {
                *ret = (uid_t)number;
                return 0;
        }
        return r;
}

static int find_group(const RootFiles *files, const char *name, gid_t *ret) {
        FILE *stream = root_files_open_stream(files, "/etc/group");
        struct group *one = NULL;
        uint64_t number;

        while (stream && (one = fgetgrent(stream)))
                if (str_equals(one->gr_name, name)) {
                        *ret = one->gr_gid;
                        break;
                }
        if (stream)
                (void)fclose(stream);
        if (one)
                return 0;
        if (str_equals(name, "root")) {
                *ret = 0;
                return 0;
        }
        if (str_parse_u64(slice_from(name), UINT32_MAX - 1, &number) < 0)
                return -ENOENT;
        *ret = (gid_t)number;
        return 0;
}

int root_files_find_owner(const RootFiles *files, const char *owner, FileOwner *ret, Error *error) {
        const char *colon = strchr(owner, ':');
        _cleanup_free_ char *user = strndup(owner, colon ? (size_t)(colon - owner) : strlen(owner));
        FileOwner found = {BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP};

        if (!user)
                return -ENOMEM;
        if (*user && find_user(files, user, &found.user) < 0)
                return error_set(error, -ENOENT, "there is no user \"%s\" in /etc/passwd", user);
        if (colon && colon[1] && find_group(files, colon + 1, &found.group) < 0)
                return error_set(error, -ENOENT, "there is no group \"%s\" in /etc/group", colon + 1);
        *ret = found;
        return 0;
}
