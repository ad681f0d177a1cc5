/* Saves and loads a site, and looks at it. No call here reads from a mounted mirror, so none can freeze with it. */
#include "fleet/pair/local/site.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/json.h"
#include "base/text.h"
#include "os/file.h"

#define SITE_FILE "site.json"
#define FILES_FOLDER ".mirrors" /* no volume's name begins with a dot */

enum { FORMAT = 1 };

PairPath pair_run_path(const PairSite *site, const char *file) {
        PairPath path;

        (void)snprintf(path.text, sizeof(path.text), PAIR_RUN_DIR "/%s%s%s", site->name, *file ? "/" : "", file);
        return path;
}

PairPath pair_disk_path(const PairSite *site, const char *file) {
        PairPath path;

        (void)snprintf(path.text, sizeof(path.text), "%s/" FILES_FOLDER "/%s%s%s", site->volumes_dir, site->name,
                       *file ? "/" : "", file);
        return path;
}

PairPath pair_volume_path(const PairSite *site, const char *volume, const char *file) {
        PairPath path;

        (void)snprintf(path.text, sizeof(path.text), "%s/%s/%s", site->volumes_dir, volume, file);
        return path;
}

/* ---- the file ---- */

int pair_site_save(const PairSite *site, Error *error) {
        const PairStore *store = &site->store;
        _cleanup_buffer_ Buffer record = BUFFER_INIT;
        _cleanup_free_ char *text = NULL;
        json_auto_t *json = NULL;
        int r;

        if (pair_record_write(&site->record, &record) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        json = json_pack("{si,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss}", "format", FORMAT, "record", text_of(&record),
                         "machine", site->machine, "volumesDir", site->volumes_dir, "stateDir", site->state_dir,
                         "address", site->address, "peerAddress", site->peer_address, "servers", store->servers,
                         "prefix", store->prefix, "user", store->user, "password", store->password, "certFile",
                         store->cert_file, "keyFile", store->key_file, "caFile", store->ca_file);
        text = json ? json_dumps(json, JSON_COMPACT) : NULL;
        if (!text)
                return error_set(error, -ENOMEM, "out of memory, or one of fleet's settings is not UTF-8");
        r = file_make_folder(pair_run_path(site, "").text, 0700, error);
        if (r < 0)
                return r;
        return file_replace(pair_run_path(site, SITE_FILE).text, 0600, slice_from(text), false, error);
}

int pair_site_load(const char *name, PairSite *ret, Error *error) {
        _cleanup_(pair_site_deinit) PairSite site = {.name = name};
        PairPath path;

        if (!pair_name_is_valid(name))
                return error_set(error, -EINVAL, "\"%.100s\" is not the name of a mirror", name);
        path = pair_run_path(&site, SITE_FILE);
        site.json = json_load_file(path.text, 0, NULL);
        if (json_int(site.json, "format") > FORMAT)
                return error_set(error, -EPROTONOSUPPORT, "a later release wrote %s", path.text);
        if (pair_record_read(json_text(site.json, "record"), &site.record) < 0 || site.record.state > PAIR_PAIRED)
                return error_set(error, -EBADMSG, "%s is missing or damaged", path.text);
        site.machine = json_text(site.json, "machine");
        site.volumes_dir = json_text(site.json, "volumesDir");
        site.state_dir = json_text(site.json, "stateDir");
        site.address = json_text(site.json, "address");
        site.peer_address = json_text(site.json, "peerAddress");
        site.store = (PairStore){.servers = json_text(site.json, "servers"),
                                 .prefix = json_text(site.json, "prefix"),
                                 .user = json_text(site.json, "user"),
                                 .password = json_text(site.json, "password"),
                                 .cert_file = json_text(site.json, "certFile"),
                                 .key_file = json_text(site.json, "keyFile"),
                                 .ca_file = json_text(site.json, "caFile")};
        *ret = site;
        site = (PairSite){0};
        return 0;
}

void pair_site_deinit(PairSite *site) {
        pair_record_deinit(&site->record);
        json_decref(site->json);
        *site = (PairSite){0};
}

/* ---- looking ---- */

int pair_site_read_drbd(const PairSite *site, DrbdState *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r;

        /* Without a site, a device with that number is somebody else's. */
        if (access(pair_run_path(site, SITE_FILE).text, F_OK) < 0) {
                *ret = (DrbdState){0};
                return 0;
        }
        r = file_read("/proc/drbd", FILE_SMALL_MAX, &text, &why);
        if (r < 0 && r != -ENOENT) /* the module is not loaded */
                return error_set(error, r, "%s", why.text);
        if (drbd_state_parse(buffer_text(&text), site->record.minor, ret) < 0)
                return error_set(error, -EBADMSG, "/proc/drbd has a line for the device %u that is not understood",
                                 site->record.minor);
        return 0;
}

/* A file that is missing gives "". */
static int read_word(const PairSite *site, const char *file, char ret[static PAIR_TEXT_SIZE], Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        const int r = file_read(pair_run_path(site, file).text, PAIR_TEXT_SIZE - 1, &text, &why);

        if (r < 0 && r != -ENOENT)
                return error_set(error, r, "%s", why.text);
        text_copy(ret, PAIR_TEXT_SIZE, text_of(&text));
        return 0;
}

/* XFS has the root of each mount in memory. It refuses this call once it has shut down after an error. */
static bool are_volumes_shown(const PairSite *site) {
        for (size_t i = 0; i < site->record.volumes.length; i++) {
                const PairPath files = pair_volume_path(site, site->record.volumes.items[i], "_data");
                struct statx info;

                if (statx(AT_FDCWD, files.text, AT_STATX_DONT_SYNC, 0, &info) < 0 || info.stx_dev_major != DRBD_MAJOR ||
                    info.stx_dev_minor != site->record.minor)
                        return false;
        }
        return true;
}

static bool is_aborting(const PairSite *site) {
        _cleanup_close_ int fd = open(pair_run_path(site, PAIR_ABORT_LOCK).text, O_RDONLY | O_CLOEXEC);
        struct flock lock = {.l_type = F_WRLCK};

        return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* A disk that has failed may hide the files. They are made only where their folder is known to be missing. */
static bool has_files(const PairSite *site) {
        return access(pair_disk_path(site, "").text, F_OK) == 0 || errno != ENOENT;
}

int pair_site_look(const PairSite *site, PairDevice *ret, Error *error) {
        PairDevice device = {.is_aborting = is_aborting(site)};
        char mounted[PAIR_TEXT_SIZE];
        int r = read_word(site, PAIR_ATTACHMENT_FILE, device.attachment, error);

        if (r < 0)
                return r;
        r = read_word(site, PAIR_MOUNTED_FILE, mounted, error);
        if (r < 0)
                return r;
        if (str_parse_u64(slice_from(mounted), UINT64_MAX, &device.mounted) < 0 || !are_volumes_shown(site))
                device.mounted = 0;
        r = pair_site_read_drbd(site, &device.drbd, error);
        if (r < 0)
                return r;
        device.has_files = device.drbd.role != PAIR_ROLE_NONE || has_files(site);
        *ret = device;
        return 0;
}
