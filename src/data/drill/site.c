/* What a drill makes on its machine. DRILL_DATA is made first and removed last, so it tells whether anything is left. */
#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <net/if.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "client/docker/tunnel.h"
#include "client/fleet/copies.h"
#include "data/copier/shelf.h"
#include "data/drill/drill.h"
#include "fleet/secrets/bundle.h"
#include "fleet/secrets/unpack.h"
#include "os/file.h"
#include "os/run-program.h"

#define BRIDGE "br-drill"
#define OURS "all=1&filters=%7B%22label%22:%5B%22" DRILL_LABEL "%22%5D,%22name%22:%5B%22%5E/?" DRILL_NAME "%22%5D%7D"

enum { DUPLICATE_SEC = 24 * 3600 };

int drill_site_check_room(const Ui *ui, uint64_t bytes) {
        if (shelf_room(DRILL_COPIES) > bytes)
                return 0;
        return ui_fail(ui, "the disk of " DRILL_COPIES " needs %s beside its reserve, so that a recovery still fits",
                       copies_size(bytes).text);
}

/* Many programs start well on an empty directory, and a real recovery refuses a copy that has lost files. */
static int check_count(const char *volume, uint64_t had, Error *error) {
        _cleanup_free_ char *key = copy_volume_key(volume), *path = key ? str_printf(DRILL_DATA "/data/%s", key) : NULL;
        FTS *tree = path ? fts_open((char *const[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
        uint64_t has = 0;

        if (!tree)
                return -ENOMEM;
        for (const FTSENT *entry; (entry = fts_read(tree));)
                has += entry->fts_info == FTS_F;
        (void)fts_close(tree);
        if (has < had)
                return error_set(error, -EBADMSG, "it has lost %" PRIu64 " of the %" PRIu64 " files of volume %s",
                                 had - has, had, volume);
        return 0;
}

/* The lock keeps the copy from being deleted, but only for as long as this takes. */
static int duplicate(const json_t *copy, bool (*must_stop)(void), Error *error) {
        _cleanup_free_ char *folder = str_printf(DRILL_COPIES "/%s", json_text(copy, "id"));
        _cleanup_close_ int lock = folder ? shelf_lock(folder, LOCK_SH, error) : -ENOMEM;
        const char *const to = DRILL_DATA, *const argv[] = {"cp", "--archive", "--reflink=auto", "data", to, NULL};
        json_t *counts = json_object_get(copy, "fileCounts"), *count;
        const char *volume;
        int r;

        if (lock < 0)
                return lock;
        r = file_make_folder(DRILL_DATA, 0700, error) ?: file_sync_names(DRILL_DATA, error);
        if (r < 0)
                return r;
        r = run_program_with(
                &(RunProgram){
                        .argv = argv, .directory = folder, .out = -1, .seconds = DUPLICATE_SEC, .must_stop = must_stop},
                NULL, error);
        if (r < 0)
                return r;
        json_object_foreach (counts, volume, count) {
                r = check_count(volume, json_amount(counts, volume), error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int unpack_files(const char *service, json_t *files, Error *error) {
        json_auto_t *bundle = json_pack("{s:i, s:O}", "format", 1, "files", files);
        _cleanup_free_ char *text = json_dumps(bundle, JSON_COMPACT), *path = str_printf(DRILL_FILES "/%s", service);
        _cleanup_buffer_ Buffer packed = BUFFER_INIT;
        const int r = text && path ? bundle_pack(slice_from(text), &packed, error) : -ENOMEM;

        return r < 0 ? r : unpack(path, (const Slice[]){buffer_slice(&packed)}, 1, NULL, error);
}

/*
 * An internal network still reaches its gateway, and so the entrance and all else that listens on the machine. Without ARP
 * on the bridge's own interface, neither side finds the other. Unlike a rule of nftables, that outlasts a flush.
 */
static int hide_machine(Error *error) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        const int r = file_write("/proc/sys/net/ipv6/conf/" BRIDGE "/disable_ipv6", "1");
        struct ifreq request = {.ifr_name = BRIDGE};

        if (r < 0 && r != -ENOENT)
                return error_set_errno(error, r, "cannot turn IPv6 off on the bridge " BRIDGE);
        if (fd < 0 || ioctl(fd, SIOCGIFFLAGS, &request) < 0)
                return error_set_errno(error, -errno, "cannot find the bridge " BRIDGE);
        request.ifr_flags |= IFF_NOARP;
        return ioctl(fd, SIOCSIFFLAGS, &request) < 0
                       ? error_set_errno(error, -errno, "cannot cut the bridge " BRIDGE " off")
                       : 0;
}

int drill_site_make(DockerClient *engine, const DrillGroup *group, const json_t *copy, bool (*must_stop)(void)) {
        json_auto_t *network = json_pack("{s:s, s:b, s:{s:s}, s:{s:s}}", "Name", DRILL_NAME, "Internal", true, "Labels",
                                         DRILL_LABEL, "", "Options", "com.docker.network.bridge.name", BRIDGE);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = {.text = "out of memory"};
        const json_t *work;
        const char *service;

        if (drill_site_check_room(engine->ui, 2 * json_amount(copy, "bytes")) != 0)
                return UI_FAILED;
        if (duplicate(copy, must_stop, &error) < 0 || unpack_prepare(DRILL_FILES, &error) < 0)
                return ui_fail(engine->ui, "%s", error.text);
        json_object_foreach (group->work, service, work)
                if (unpack_files(service, json_object_get(work, "files"), &error) < 0)
                        return ui_fail(engine->ui, "%s", error.text);
        return docker_request(engine, "POST", "/networks/create", network, &answer)
                       ?: ui_check(engine->ui, hide_machine(&error), &error);
}

static int remove_listed(DockerClient *engine, const char *kind, const char *target) {
        _cleanup_json_answer_ JsonAnswer list = {0}, answer = {0};
        const json_t *all;

        if (docker_request(engine, "GET", target, NULL, &list) != 0)
                return UI_FAILED;
        all = json_object_get(list.json, "Volumes") ?: list.json;
        for (size_t i = 0; i < json_array_size(all); i++) {
                const json_t *one = json_array_get(all, i);

                if (docker_ask_about(engine, "DELETE", kind, json_text(one, json_object_get(one, "Id") ? "Id" : "Name"),
                                     "?force=1&v=1", NULL, &answer) != 0)
                        return UI_FAILED;
                if (answer.status == 409)
                        return docker_complain(engine, &answer);
        }
        return 0;
}

int drill_site_clear(const Ui *ui) {
        _cleanup_docker_ DockerClient *engine = NULL;
        Error error = ERROR_NONE;

        if (access(DRILL_DATA, F_OK) < 0)
                return 0;
        engine = docker_open_host(ui, DOCKER_ENDPOINT_DEFAULT, &error);
        if (!engine)
                return ui_fail(ui, "%s", error.text);
        if (remove_listed(engine, "containers", "/containers/json?" OURS) != 0 ||
            remove_listed(engine, "volumes", "/volumes?" OURS) != 0 ||
            remove_listed(engine, "networks", "/networks?" OURS) != 0)
                return UI_FAILED;
        (void)umount2(DRILL_FILES, MNT_DETACH); /* unpack_prepare() mounts it only on some machines */
        return ui_check(ui, file_remove_tree(DRILL_FILES, &error) ?: file_remove_tree(DRILL_DATA, &error), &error);
}
