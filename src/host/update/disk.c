#include "host/update/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

#include "os/file.h"
#include "os/folder.h"
#include "units/file/environment-file.h"

#define ENTRIES "/boot/EFI/Linux"
#define HISTORY DISK_STATE "/history.json"
#define RESERVE DISK_STATE "/reserve"
#define RUNTIME "/run/faering/update"

enum { RESERVE_BYTES = 256 << 10 };

static char *read_text(const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file_read(path, FILE_SMALL_MAX, &text, NULL) < 0 ? NULL : buffer_steal_string(&text, NULL);
}

uint64_t disk_read_version(void) {
        _cleanup_free_ char *text = read_text("/usr/lib/os-release");
        _cleanup_string_list_ StringList variables = {0};
        uint64_t version = 0;

        if (!text || environment_file_parse(slice_from(text), &variables, NULL) < 0 ||
            !string_list_contains(&variables, "IMAGE_ID=faering"))
                return 0;
        for (size_t i = 0; i < variables.length; i++)
                if (str_starts_with(variables.items[i], "IMAGE_VERSION="))
                        (void)update_version_parse(slice_from(variables.items[i] + strlen("IMAGE_VERSION=")), &version);
        return version;
}

/* ---- entries ---- */

int disk_read_entries(System *system, Entries *ret, Error *error) {
        _cleanup_(closedirp) DIR *folder = opendir(ENTRIES);
        const struct dirent *file;

        (void)system;
        *ret = (Entries){0};
        if (!folder)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read " ENTRIES);
        while ((file = readdir(folder))) {
                Entry entry;

                if (entry_parse(slice_from(file->d_name), &entry) < 0)
                        continue;
                if (ret->length == ENTRIES_MAX)
                        return error_set(error, -E2BIG, ENTRIES " has more than %d versions; remove old ones",
                                         ENTRIES_MAX);
                ret->items[ret->length++] = entry;
        }
        return 0;
}

int disk_sync_entries(Error *error) {
        _cleanup_close_ int folder = open(ENTRIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        /* On FAT a name, its size and its clusters are written apart from each other. */
        return folder < 0 || syncfs(folder) < 0 ? error_set_errno(error, -errno, "cannot sync " ENTRIES) : 0;
}

int disk_rename_entry(System *system, const Entry *from, const Entry *to, Error *error) {
        _cleanup_close_ int folder = open(ENTRIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        (void)system;
        if (folder < 0 || renameat(folder, from->name, folder, to->name) < 0)
                return error_set_errno(error, -errno, "cannot rename " ENTRIES "/%s to %s", from->name, to->name);
        return disk_sync_entries(error);
}

int disk_remove_entry(const Entry *entry, Error *error) {
        _cleanup_close_ int folder = open(ENTRIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (folder < 0 || unlinkat(folder, entry->name, 0) < 0)
                return error_set_errno(error, -errno, "cannot remove " ENTRIES "/%s", entry->name);
        return disk_sync_entries(error);
}

/* ---- history ---- */

int disk_read_history(System *system, UpdateHistory *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = file_read(HISTORY, FILE_SMALL_MAX, &text, error);

        (void)system;
        *ret = (UpdateHistory){0};
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = update_history_parse(buffer_slice(&text), ret, error);
        return r < 0 ? error_prefix(error, r, HISTORY) : 0;
}

/* Space is set aside so that a version that fills the disk can still be left. */
int disk_write_history(System *system, const UpdateHistory *history, Error *error) {
        json_auto_t *json = update_history_to_json(history);
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_INDENT(2)) : NULL;
        _cleanup_close_ int reserve = -1;
        int r;

        (void)system;
        if (!text)
                return error_set_errno(error, -ENOMEM, "cannot write " HISTORY);
        r = file_make_folder(DISK_STATE, 0755, error);
        if (r >= 0)
                r = file_replace(HISTORY, 0644, slice_from(text), true, error);
        if (r == -ENOSPC && unlink(RESERVE) == 0)
                r = file_replace(HISTORY, 0644, slice_from(text), true, error);
        reserve = open(RESERVE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (reserve >= 0)
                (void)posix_fallocate(reserve, 0, RESERVE_BYTES);
        return r;
}

/* ---- for one boot ---- */

static const char *const phase_names[PHASES] = {"wait", "drain", "stop", "reboot"};
static const char *const note_paths[] = {RUNTIME "/download", RUNTIME "/reboot"};

static int write_runtime(const char *path, const char *text, Error *error) {
        int r = file_make_folder(RUNTIME, 0755, error);

        return r < 0 ? r : file_replace(path, 0644, slice_from(text), false, error);
}

Phase disk_read_phase(System *system) {
        _cleanup_free_ char *text = read_text(RUNTIME "/phase");

        (void)system;
        for (Phase phase = 0; text && phase < PHASES; phase++)
                if (str_equals(text, phase_names[phase]))
                        return phase;
        return PHASE_WAIT;
}

int disk_write_phase(System *system, Phase phase, Error *error) {
        (void)system;
        return write_runtime(RUNTIME "/phase", phase_names[phase], error);
}

int disk_lock(DiskLock lock, Error *error) {
        const char *path = lock == DISK_LOCK_DOWNLOAD ? RUNTIME "/download.lock" : RUNTIME "/versions.lock";
        _cleanup_close_ int fd = -1;
        int r = file_make_folder(RUNTIME, 0755, error);

        if (r < 0)
                return r;
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                return error_set_errno(error, -errno, "cannot lock %s", path);
        return take_fd(fd);
}

bool disk_write_note(DiskNote note, const char *text) {
        _cleanup_free_ char *before = disk_read_note(note);

        if (before && str_equals(before, text))
                return false;
        (void)write_runtime(note_paths[note], text, NULL); /* the journal has it, too */
        return true;
}

char *disk_read_note(DiskNote note) {
        return read_text(note_paths[note]);
}
