#include "containers/runtime/host-devices.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/json.h"
#include "os/folder.h"

enum { DEPTH_MAX = 8 };

static bool is_device(const struct stat *info) {
        return S_ISCHR(info->st_mode) || S_ISBLK(info->st_mode);
}

static int add_device(json_t *devices, const struct stat *info, const char *target, const char *access) {
        for (size_t i = 0; i < json_array_size(devices); i++)
                if (str_equals(json_text(json_array_get(devices, i), "path"), target))
                        return 0;
        return json_array_append_new(devices,
                                     json_pack("{s:s, s:s, s:i, s:i, s:i, s:I, s:I, s:s*}", "path", target, "type",
                                               S_ISCHR(info->st_mode) ? "c" : "b", "major", (int)major(info->st_rdev),
                                               "minor", (int)minor(info->st_rdev), "fileMode",
                                               (int)(info->st_mode & 07777), "uid", (json_int_t)info->st_uid, "gid",
                                               (json_int_t)info->st_gid, "access", access)) < 0
                       ? -ENOMEM
                       : 0;
}

/* A container has its own terminals and shared memory. */
static bool is_left_out(const char *name) {
        static const char *const names[] = {"console", "ptmx", "pts", "shm", "mqueue"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (str_equals(name, names[i]))
                        return true;
        return name[0] == '.';
}

static int add_folder(json_t *devices, const char *source, const char *target, const char *access, unsigned depth) {
        _cleanup_(closedirp) DIR *folder = depth < DEPTH_MAX ? opendir(source) : NULL;
        struct dirent *entry;
        int r = 0;

        if (!folder)
                return 0; /* devices come and go */
        while (r >= 0 && (entry = readdir(folder))) {
                _cleanup_free_ char *from = str_printf("%s/%s", source, entry->d_name),
                                    *to = str_printf("%s/%s", target, entry->d_name);
                struct stat info;

                if (!from || !to)
                        r = -ENOMEM;
                else if (is_left_out(entry->d_name) || lstat(from, &info) < 0)
                        continue;
                else if (S_ISDIR(info.st_mode))
                        r = add_folder(devices, from, to, access, depth + 1);
                else if (is_device(&info))
                        r = add_device(devices, &info, to, access);
        }
        return r;
}

/* Docker's client chooses its exit code by Go's spelling of the reason, which is in lower case. */
static int stat_device(const char *path, struct stat *ret, Error *error) {
        const int r = stat(path, ret) < 0 ? -errno : 0;
        const char *reason = strerror(-r);

        return r < 0 ? error_set(error, r, "%c%s", tolower(reason[0]), reason + 1) : 0;
}

static int add_block_limit(json_t *block_io, const SpecBlockLimit *limit, Error *error) {
        struct stat info;
        json_t *entry;
        int r = stat_device(limit->path, &info, error);

        if (r < 0)
                return error_prefix(error, r, "stat %s", limit->path);
        if (!S_ISBLK(info.st_mode))
                return error_set(error, -EINVAL, "%s is not a block device", limit->path);
        if (!json_object_get(block_io, limit->list))
                (void)json_object_set_new(block_io, limit->list, json_array());
        entry = json_pack("{s:i, s:i, s:I}", "major", (int)major(info.st_rdev), "minor", (int)minor(info.st_rdev),
                          limit->member, (json_int_t)limit->value);
        return json_array_append_new(json_object_get(block_io, limit->list), entry) < 0 ? -ENOMEM : 0;
}

int host_devices_find(const ContainerSpec *spec, json_t **ret, Error *error) {
        json_auto_t *devices = json_array(), *block_io = json_object();
        int r = 0;

        for (size_t i = 0; r >= 0 && i < spec->n_devices; i++) {
                const SpecDevice *device = &spec->devices[i];
                const size_t before = json_array_size(devices);
                struct stat info;

                r = stat_device(device->source, &info, error);
                if (r < 0)
                        return error_prefix(error, r,
                                            "error gathering device information while adding custom device \"%s\"",
                                            device->source);
                r = is_device(&info) ? add_device(devices, &info, device->target, device->access ?: "rwm")
                                     : add_folder(devices, device->source, device->target, device->access ?: "rwm", 0);
                if (r >= 0 && !is_device(&info) && json_array_size(devices) == before)
                        return error_set(error, -EINVAL, "%s is not a device", device->source);
        }
        if (r >= 0 && spec->privileged)
                r = add_folder(devices, "/dev", "/dev", NULL, 0);
        for (size_t i = 0; r >= 0 && i < spec->n_block_limits; i++)
                r = add_block_limit(block_io, &spec->block_limits[i], error);
        if (r < 0)
                return r;
        *ret = json_pack("{s:O, s:O}", "nodes", devices, "blockIO", block_io);
        return *ret ? 0 : -ENOMEM;
}
