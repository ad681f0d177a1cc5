/* Keeps the record of steps on the disk. */
#include "host/boot/steps-file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "host/boot/config/late.h"
#include "os/file.h"

#define RECORD_FILE_MAX ((size_t)64 * 1024 * 1024)

typedef char RecordPath[sizeof(RECORD_FOLDER) + sizeof((StepsFile){0}.id)];

static const FileOwner own = {.user = BOOT_FILE_KEEP, .group = (gid_t)BOOT_FILE_KEEP};

static void name_source(const char *source, StepsFile *steps) {
        (void)snprintf(steps->id, sizeof(steps->id), "%016" PRIx64, siphash24(source, strlen(source), (SipKey){0}));
}

static const char *path_of(const StepsFile *steps, RecordPath path) {
        (void)snprintf(path, sizeof(RecordPath), RECORD_FOLDER "/%s", steps->id);
        return path;
}

void steps_file_deinit(StepsFile *steps) {
        record_deinit(&steps->before);
        buffer_deinit(&steps->unwritten);
        *steps = (StepsFile){0};
}

int steps_file_load(const RootFiles *files, const Instance *instance, const char *source, StepsFile *steps,
                    Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        RecordPath path;
        int r;

        name_source(source, steps);
        if (!string_list_contains(&instance->begun, source))
                return 0;
        r = root_files_read(files, path_of(steps, path), RECORD_FILE_MAX, &text, error);
        if (r == -ENOENT || (r >= 0 && buffer_length(&text) == 0))
                return 0;
        if (r < 0)
                return r;
        r = record_parse(buffer_slice(&text), &steps->before, error);
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(error, r, "cannot read %s", path);
        /* If a version that keeps no record has ended what this one began, the record is out of date. */
        steps->found =
                names_contain(&steps->before.done, RECORD_ENDED) || !string_list_contains(&instance->once, source);
        return 0;
}

bool steps_file_is_late_busy(const RootFiles *files, const StepsFile *steps) {
        _cleanup_buffer_ Buffer id = BUFFER_INIT;

        return root_files_read(files, LATE_BUSY, FILE_SMALL_MAX, &id, NULL) >= 0 &&
               !str_equals(buffer_string(&id) ?: "", steps->id);
}

/* Appends the lines, and has the whole file on the disk before it returns. */
static int write_lines(const RootFiles *files, StepsFile *steps, Error *error) {
        RecordPath path;
        _cleanup_close_ int fd = root_files_open_below(files, path_of(steps, path), O_WRONLY | O_APPEND);
        int r = fd < 0 ? fd : buffer_failed(&steps->unwritten) ?: file_write_all(fd, buffer_slice(&steps->unwritten));

        if (r < 0 || fsync(fd) < 0)
                return error_set_errno(error, r < 0 ? r : -errno, "cannot write %s", path);
        buffer_clear(&steps->unwritten);
        return 0;
}

int steps_file_begin(RootFiles *files, StepsFile *steps, const StepRecord *record, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        RecordPath path;
        _cleanup_close_ int stale = root_files_open_below(files, path_of(steps, path), O_PATH);
        bool needed = record->todo.list.length > 0 || names_contain(&record->done, RECORD_VENDOR_DATA);
        int r;

        if (!steps->id[0] || (!needed && stale < 0))
                return 0;
        steps->in_use = true;
        /* With nothing new to do, the file stays: a late script may be appending to it. */
        if (steps->found && steps->before.open.list.length == 0 && record->todo.list.length == 0)
                return 0;
        if (record_format(record, &text) < 0)
                return -ENOMEM;
        r = files->base.ops->write(&files->base, path, buffer_slice(&text), 0600, own, error);
        return r < 0 ? r : write_lines(files, steps, error);
}

/* Otherwise a loss of power could leave a file empty that the record calls written. */
static void sync_file(const RootFiles *files, const char *path) {
        _cleanup_close_ int fd = root_files_open_below(files, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);

        if (fd >= 0)
                (void)fsync(fd);
}

void steps_file_note(RootFiles *files, StepsFile *steps, const Step *step, int outcome) {
        bool done = outcome >= 0 && (step->kind != STEP_COMMAND || outcome == 0) && outcome != UNIT_COMMAND_SKIPPED;

        if (step->kind == STEP_LATER && !steps->late_beside)
                (void)files->base.ops->write(&files->base, LATE_BUSY, slice_from(steps->id), 0644, own, NULL);
        if (!steps->in_use)
                return;
        if (done && step->record && step->path)
                sync_file(files, step->path);
        if (done && step->record)
                (void)record_format_done(step->record, &steps->unwritten);
        /* Until a command has run, the steps before it can be done again without a loss. */
        if (buffer_length(&steps->unwritten) > 0 && step->kind != STEP_FILE)
                (void)write_lines(files, steps, NULL);
}

int steps_file_note_end(const RootFiles *files, StepsFile *steps, Error *error) {
        if (!steps->in_use)
                return 0;
        if (!names_contain(&steps->before.done, RECORD_ENDED) || !steps->found)
                (void)record_format_done(RECORD_ENDED, &steps->unwritten);
        steps->found = true;
        if (names_add(&steps->before.done, slice_from(RECORD_ENDED)) < 0)
                return -ENOMEM;
        return buffer_length(&steps->unwritten) > 0 ? write_lines(files, steps, error) : 0;
}

void steps_file_remove(const RootFiles *files, const char *source) {
        _cleanup_close_ int folder = root_files_open_below(files, RECORD_FOLDER, O_PATH | O_DIRECTORY);
        StepsFile steps = {0};

        name_source(source, &steps);
        if (folder >= 0)
                (void)unlinkat(folder, steps.id, 0);
}
