/* The containers lie beside the volumes, wherever the engine's settings have put both. */
#include "containers/shim/engine-files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/json.h"
#include "base/volume-files.h"
#include "containers/shim/protocol.h"

CLEANUP_DEFINE(DIR, closedir)

char *engine_files_path(const char *name) {
        char volumes[PATH_MAX] = "";

        if (readlink(ENGINE_RUN_DIR "/" VOLUMES_LINK, volumes, sizeof(volumes) - 1) < 0 || volumes[0] != '/')
                return NULL;
        *strrchr(volumes, '/') = '\0';
        return str_printf("%s/%s", volumes, name);
}

int engine_files_walk(EngineFilesVisit visit, void *userdata) {
        _cleanup_free_ char *path = engine_files_path("containers");
        _cleanup_(closedirp) DIR *containers = path ? opendir(path) : NULL;
        const struct dirent *entry;

        if (!containers)
                return -ENOENT;
        while ((entry = readdir(containers))) {
                _cleanup_close_ int folder = openat(dirfd(containers), entry->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
                _cleanup_close_ int file = folder < 0 ? -1 : openat(folder, "config.json", O_RDONLY | O_CLOEXEC);
                const bool is_unreadable = file < 0 && errno != ENOENT && errno != ENOTDIR;
                json_auto_t *record = file < 0 ? NULL : json_loadfd(file, JSON_ALLOW_NUL, NULL);
                const int r = record ? visit(userdata, entry->d_name, folder, record) : 0;

                if (r != 0 || is_unreadable)
                        return is_unreadable ? -EIO : r;
        }
        return 0;
}

int engine_files_connect(int folder, int flags) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        /* The real path is too long for an address. */
        (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" SHIM_SOCKET, folder);
        if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
                return -errno;
        return take_fd(fd);
}

bool engine_files_is_running(int folder) {
        _cleanup_close_ int shim = engine_files_connect(folder, SOCK_NONBLOCK);

        return shim != -ENOENT && shim != -ECONNREFUSED;
}
