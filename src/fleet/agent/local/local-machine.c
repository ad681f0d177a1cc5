/* Finds the file systems that the daemons of this machine write to. */
#include "fleet/agent/local/local-machine.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/files-paths.h"
#include "fleet/agent/former-units.h"
#include "fleet/agent/local/local-containers.h"
#include "fleet/disk/state-disk.h"
#include "os/file.h"

enum { STORE_FDS_MAX = 64 }; /* the store opens its directories before it has clients */

/* A path that does not exist is skipped: that daemon is not used here. */
static void add_disk(Disks *disks, const char *path) {
        struct statvfs room;
        struct stat status;
        DiskRoom *disk;

        if (disks->length == DISKS_MAX || stat(path, &status) < 0 || !S_ISDIR(status.st_mode) ||
            statvfs(path, &room) < 0 || room.f_blocks == 0)
                return;
        for (size_t i = 0; i < disks->length; i++)
                if (disks->items[i].device == status.st_dev)
                        return;
        disk = &disks->items[disks->length++];
        *disk = (DiskRoom){
                .device = status.st_dev,
                .free = (uint64_t)room.f_bavail * room.f_frsize,
                .size = (uint64_t)room.f_blocks * room.f_frsize,
                .free_files = room.f_favail,
                .files = room.f_files,
        };
        (void)snprintf(disk->path, sizeof(disk->path), "%s", path);
}

/* The process of faering-store.service, or 0. */
static uint64_t find_store(void) {
        static const char *const lists[] = {
                "/sys/fs/cgroup/system.slice/faering-store.service/cgroup.procs",
                "/sys/fs/cgroup/systemd/system.slice/faering-store.service/cgroup.procs",
        };

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                uint64_t pid;

                if (file_read(lists[i], FILE_PIECE, &text, NULL) >= 0 && buffer_string(&text) &&
                    str_parse_u64((Slice){buffer_data(&text), strcspn(buffer_data(&text), "\n")}, INT32_MAX, &pid) >= 0)
                        return pid;
        }
        return 0;
}

/* Flags, variables and a file of settings can each move the store's data and its log. The directories that it holds
 * open are the result of them all. */
int local_machine_list_store(StringList *paths) {
        uint64_t pid = find_store();

        for (int fd = 0; pid > 0 && fd < STORE_FDS_MAX; fd++) {
                char link[64], path[DISK_PATH_MAX] = "";

                (void)snprintf(link, sizeof(link), "/proc/%d/fd/%d", (int)pid, fd);
                if (readlink(link, path, sizeof(path) - 1) > 0 && path[0] == '/' && string_list_add(paths, path) < 0)
                        return -ENOMEM;
        }
        return paths->length > 0 ? 1 : string_list_add(paths, "/var/lib/faering/store");
}

static void add_store(Disks *disks) {
        _cleanup_string_list_ StringList paths = {0};

        (void)local_machine_list_store(&paths); /* without memory, some are missing in this round */
        for (size_t i = 0; i < paths.length; i++)
                add_disk(disks, paths.items[i]);
}

/* The engine's images are beside its volumes. Docker calls their directory overlay2. */
static void add_engine(Disks *disks, const LocalVolumes *volumes) {
        static const char *const below[] = {"", "/images", "/overlay2"};
        _cleanup_free_ char *folder = realpath(local_volumes_folder(volumes), NULL);
        char *slash = folder ? strrchr(folder, '/') : NULL;

        if (!slash)
                return;
        *slash = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(below); i++) {
                _cleanup_free_ char *path = str_printf("%s%s", folder, below[i]);

                if (path)
                        add_disk(disks, path);
        }
}

static void list_disks(AgentMachine *base, Disks *ret) {
        const LocalMachine *machine = container_of(base, LocalMachine, base);

        *ret = (Disks){0};
        add_store(ret);
        add_engine(ret, machine->volumes);
        add_disk(ret, machine->volumes->state_dir);
}

static int remember(AgentMachine *base, const char *unit, Error *error) {
        if (state_disk_check(error) < 0)
                return -EIO;
        return former_units_add(container_of(base, LocalMachine, base)->volumes->state_dir, unit, error);
}

static Usec read_now(AgentMachine *base) {
        (void)base;
        return clock_monotonic();
}

static WallUsec read_wall(AgentMachine *base) {
        (void)base;
        return clock_wall();
}

static void on_files_event(uv_fs_event_t *handle, const char *name, int events, int status) {
        if (status == 0 && name && events & UV_CHANGE)
                container_of(handle, LocalMachine, files)->touched(handle->data, name);
}

static int watch_files(AgentMachine *base, FilesTouched touched, void *userdata) {
        LocalMachine *machine = container_of(base, LocalMachine, base);

        if (!machine->files.loop)
                (void)uv_fs_event_init(machine->loop, &machine->files); /* cannot fail */
        machine->files.data = userdata;
        machine->touched = touched;
        return uv_fs_event_start(&machine->files, on_files_event, FILES_DIRECTORY, 0);
}

static void close_files(AgentMachine *base) {
        LocalMachine *machine = container_of(base, LocalMachine, base);

        if (machine->files.loop)
                uv_close((uv_handle_t *)&machine->files, NULL);
}

void local_machine_init(LocalMachine *machine, uv_loop_t *loop, const LocalVolumes *volumes, HttpClient *http) {
        *machine = (LocalMachine){
                .base.disks = list_disks,
                .base.remember = remember,
                .base.now = read_now,
                .base.wall = read_wall,
                .base.engine_is_up = local_engine_is_up,
                .base.look = local_containers_look,
                .base.cancel = local_containers_cancel,
                .base.list_services = local_services_list,
                .base.end_service = local_services_end,
                .base.cancel_services = local_services_cancel,
                .base.watch_kills = local_kills_watch,
                .base.cancel_kills = local_kills_cancel,
                .base.watch_files = watch_files,
                .base.close_files = close_files,
                .loop = loop,
                .volumes = volumes,
                .http = http,
        };
}
