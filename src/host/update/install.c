#include "host/update/install.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <sys/statvfs.h>

#include "host/update/disk.h"
#include "host/update/download.h"
#include "host/update/rules/versions.h"
#include "os/file.h"
#include "os/run-program.h"

/* Stays free during a download: the store and containers write to the same partition. */
#define SPACE_TO_SPARE ((uint64_t)64 << 20)

/* Returns the machine's lock, as disk_lock() does. */
static int lock_and_settle(Host *host, Versions *ret, Error *error) {
        _cleanup_close_ int lock = disk_lock(DISK_LOCK_VERSIONS, error);
        int r = lock < 0 ? lock : versions_settle(&host->system, clock_wall(), host->settings.retry_time, ret, error);

        return r < 0 ? r : take_fd(lock);
}

int install_settle(Host *host, Error *error) {
        Versions versions;
        _cleanup_close_ int lock = lock_and_settle(host, &versions, error);

        return min_of(lock, 0);
}

static int admit(Host *host, uint64_t version, bool allowed, Error *error) {
        Versions versions;
        _cleanup_close_ int lock = lock_and_settle(host, &versions, error);

        return lock < 0 ? lock : versions_admit(&host->system, &versions, version, allowed, error);
}

static void remove_downloads(void) {
        _cleanup_(globfree) glob_t files = {0};

        (void)glob(DISK_STATE "/faering_*", 0, NULL, &files);
        for (size_t i = 0; i < files.gl_pathc; i++)
                (void)unlink(files.gl_pathv[i]);
}

static int download(const Host *host, const Manifest *manifest, Error *error) {
        uint64_t needed = SPACE_TO_SPARE;
        struct statvfs disk;
        int r = file_make_folder(DISK_STATE, 0755, error);

        for (size_t i = 0; i < MANIFEST_FILES; i++)
                needed += manifest->files[i].size;
        if (r >= 0 && statvfs(DISK_STATE, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < needed)
                return error_set(error, -ENOSPC,
                                 "not enough space in " DISK_STATE ": version %" PRIu64 " needs %" PRIu64
                                 " MiB free; remove files or unused images",
                                 manifest->version, (needed >> 20) + 1);
        for (size_t i = 0; r >= 0 && i < MANIFEST_FILES; i++)
                r = download_image_file(&host->settings, &manifest->files[i], DISK_STATE, error);
        return r;
}

static int run_sysupdate(Host *host, uint64_t version, Error *error) {
        char number[U64_DIGITS + 1];
        const char *const argv[] = {"/usr/lib/systemd/systemd-sysupdate", "update", number, NULL};
        Entries entries;
        int r;

        (void)snprintf(number, sizeof(number), "%" PRIu64, version);
        r = run_program_within(argv, slice_from(""), (unsigned)(host->settings.install_timeout / USEC_PER_SEC), error);
        if (r >= 0)
                r = disk_sync_entries(error);
        if (r >= 0)
                r = disk_read_entries(&host->system, &entries, error);
        if (r >= 0 && !entries_find(&entries, version))
                return error_set(
                        error, -EIO,
                        "systemd-sysupdate made no boot entry for version %s; check the files in /usr/lib/sysupdate.d",
                        number);
        return r;
}

static int write_slot(Host *host, uint64_t version, bool allowed, Error *error) {
        System *system = &host->system;
        Versions versions;
        _cleanup_close_ int lock = lock_and_settle(host, &versions, error);
        int r = lock < 0 ? lock : versions_admit(system, &versions, version, allowed, error); /* time has passed */

        if (r != 0)
                return r;
        system->ops->survey(system, &versions.history.baseline);
        r = disk_write_history(system, &versions.history, error);
        /* After a loss of power no entry may point to a slot that is half written. */
        for (size_t i = 0; r >= 0 && i < versions.entries.length; i++)
                if (versions.entries.items[i].version != system->version)
                        r = disk_remove_entry(&versions.entries.items[i], error);
        return r < 0 ? r : run_sysupdate(host, version, error);
}

int install_newest(Host *host, uint64_t allowed, Error *result) {
        const char *no_server = update_settings_why_no_server(&host->settings);
        _cleanup_close_ int lock = disk_lock(DISK_LOCK_DOWNLOAD, result);
        uint64_t running = host->system.version;
        Manifest manifest;
        int r;

        if (lock < 0)
                return lock;
        remove_downloads(); /* of an installation that was interrupted */
        if (no_server)
                return error_set(result, -EDESTADDRREQ, "%s", no_server);
        r = download_manifest(&host->settings, 0, &manifest, result);
        while (r >= 0 && manifest.needs > running) /* ends, as each needs a lower version than its own */
                r = download_manifest(&host->settings, manifest.needs, &manifest, result);
        if (r < 0)
                return r;
        if (manifest.version <= running)
                return error_set(result, 0, "up to date: the server has version %" PRIu64 " of %s", manifest.version,
                                 manifest.date);
        r = admit(host, manifest.version, manifest.version == allowed, result);
        if (r == 0)
                r = download(host, &manifest, result);
        if (r == 0)
                r = write_slot(host, manifest.version, manifest.version == allowed, result);
        remove_downloads();
        return r < 0 ? r
                     : error_set(result, 0, "version %" PRIu64 " of %s is installed", manifest.version, manifest.date);
}
