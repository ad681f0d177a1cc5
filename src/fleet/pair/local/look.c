/*
 * Looks at a site. No call here reads from a mounted mirror, so none can freeze with it. The disk below may hang, too, so
 * it is asked only while no device is attached, and then by bounded_call().
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/text.h"
#include "fleet/disk/bounded-call.h"
#include "fleet/pair/local/site.h"
#include "os/file.h"

int pair_site_read_drbd(const PairSite *site, DrbdState *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r;

        /* Without a site, a device with that number is somebody else's. */
        if (access(pair_run_path(site, PAIR_SITE_FILE).text, F_OK) < 0) {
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

int pair_read_number(const char *path, uint64_t *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        const int r = file_read(path, FILE_PIECE, &text, &why);

        if (r < 0 && r != -ENOENT)
                return error_set(error, r, "%s", why.text);
        if (str_parse_u64(slice_trim(buffer_text(&text)), UINT64_MAX, ret) < 0)
                *ret = 0;
        return 0;
}

int pair_read_device_size(const char *kind, unsigned number, uint64_t *ret, Error *error) {
        uint64_t sectors = 0;
        char path[64];
        int r;

        (void)snprintf(path, sizeof(path), "/sys/block/%s%u/size", kind, number);
        r = pair_read_number(path, &sectors, error);
        if (r < 0)
                return r;
        *ret = sectors * PAIR_SECTOR_SIZE;
        return 0;
}

static int read_attachment(const PairSite *site, char ret[static PAIR_TEXT_SIZE], Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        const int r = file_read(pair_run_path(site, PAIR_ATTACHMENT_FILE).text, PAIR_TEXT_SIZE - 1, &text, &why);

        if (r < 0 && r != -ENOENT)
                return error_set(error, r, "%s", why.text);
        text_copy(ret, PAIR_TEXT_SIZE, text_of(&text));
        return 0;
}

static int read_run_files(const PairSite *site, PairDevice *device, Error *error) {
        const struct {
                const char *file;
                uint64_t *number;
        } numbers[] = {{PAIR_MOUNTED_FILE, &device->mounted},
                       {PAIR_SINCE_FILE, &device->since},
                       {PAIR_FILLED_FILE, &device->filled},
                       {PAIR_SWITCHED_FILE, &device->progress.switched},
                       {PAIR_SWEPT_FILE, &device->progress.swept}};

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
                const int r = pair_read_number(pair_run_path(site, numbers[i].file).text, numbers[i].number, error);

                if (r < 0)
                        return r;
        }
        return read_attachment(site, device->attachment, error);
}

/* XFS has the root of each mount in memory. It refuses this call once it has shut down after an error. */
bool pair_site_has_mounted(const PairSite *site, const char *path) {
        struct statx info;

        return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &info) == 0 && info.stx_dev_major == DRBD_MAJOR &&
               info.stx_dev_minor == site->record.minor;
}

/* A volume that has joined since the last job is not expected yet. */
static bool are_volumes_shown(const PairSite *site, const PairDevice *device) {
        for (size_t i = 0; i < site->record.volumes.length; i++) {
                const PairVolume *volume = &site->record.volumes.items[i];

                if (volume->folder < device->progress.switched &&
                    !pair_site_has_mounted(site, pair_volume_path(site, volume->name, "_data").text))
                        return false;
        }
        return pair_site_has_mounted(site, pair_run_path(site, PAIR_MOUNT_POINT).text);
}

static bool is_aborting(const PairSite *site) {
        _cleanup_close_ int fd = open(pair_run_path(site, PAIR_ABORT_LOCK).text, O_RDONLY | O_CLOEXEC);
        struct flock lock = {.l_type = F_WRLCK};

        return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

typedef struct FilesLook {
        bool are_missing, has_arrivals;
        uint64_t since;
} FilesLook;

/* The name stands for the pair's two folders in the engine's folder before it. */
static void look_at_folders(const char *path, void *result) {
        const char *name = strrchr(path, '/') + 1;
        const PairPath volumes_dir = pair_path("%.*s", (int)(name - path - 1), path);
        const PairSite site = {.name = name, .volumes_dir = volumes_dir.text};
        FilesLook *look = result;

        look->are_missing = access(pair_disk_path(&site, "").text, F_OK) < 0 && errno == ENOENT;
        look->has_arrivals = access(pair_arrivals_folder(site.volumes_dir, name).text, F_OK) == 0;
        /* After a failure it stays 0, so nothing is done with the files. */
        (void)pair_read_number(pair_disk_path(&site, PAIR_SINCE_FILE).text, &look->since, NULL);
}

/* A disk that has failed may hide the files. They are made only where their folder is known to be missing. */
static void look_at_files(const PairSite *site, PairDevice *device) {
        FilesLook look = {0};

        (void)bounded_call(look_at_folders, pair_path("%s/%s", site->volumes_dir, site->name).text, &look,
                           sizeof(look));
        device->has_files = !look.are_missing;
        device->has_arrivals = look.has_arrivals;
        device->since = look.since;
}

static int look_at_sizes(const PairSite *site, PairDevice *device, Error *error) {
        const int r = pair_read_device_size("loop", pair_loop_number(site, PAIR_FILE_DATA), &device->file_size, error);

        return r < 0 ? r : pair_read_device_size("drbd", site->record.minor, &device->size, error);
}

int pair_site_look(const PairSite *site, PairDevice *ret, Error *error) {
        PairDevice device = {.is_aborting = is_aborting(site), .has_files = true};
        int r = read_run_files(site, &device, error);

        if (r < 0)
                return r;
        if (device.mounted > 0 && !are_volumes_shown(site, &device))
                device.mounted = 0;
        r = pair_site_read_drbd(site, &device.drbd, error);
        if (r < 0)
                return r;
        if (device.drbd.role == PAIR_ROLE_NONE)
                look_at_files(site, &device);
        else
                r = look_at_sizes(site, &device, error);
        if (r < 0)
                return r;
        *ret = device;
        return 0;
}
