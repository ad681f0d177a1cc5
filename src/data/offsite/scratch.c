/* Trial restores that neither fill the disk nor leave anything on it. */
#include "data/offsite/scratch.h"

#include <signal.h>
#include <sys/statvfs.h>

#include "fleet/disk/disk-room.h"
#include "os/file.h"

static volatile sig_atomic_t ending_signal;

static void on_signal(int number) {
        ending_signal = number;
}

/* `wanted` is what is still to be written. Each file may waste a block. */
static bool has_room(ResticSize wanted) {
        struct statvfs disk;

        if (statvfs(SCRATCH, &disk) < 0)
                return false;
        if (disk.f_files > 0 && disk.f_favail < wanted.files + disk_reserve_files(disk.f_files) * 3 / 2)
                return false;
        return (uint64_t)disk.f_bavail * disk.f_frsize >=
               wanted.bytes + wanted.files * disk.f_frsize +
                       disk_reserve((uint64_t)disk.f_blocks * disk.f_frsize) * 3 / 2;
}

/* Others write to the disk, too. */
static bool must_stop(void) {
        return ending_signal != 0 || !has_room((ResticSize){0});
}

int scratch_clear(Error *error) {
        return file_remove_tree(SCRATCH, error);
}

static int restore(const Restic *restic, const char *id, Error *error) {
        ResticSize size;
        int r = scratch_clear(error) ?: file_make_folder(SCRATCH, 0700, error);

        if (r < 0)
                return r;
        r = restic_measure(restic, id, &size, error);
        if (r < 0)
                return restic_blame(restic, r, error);
        if (!has_room(size))
                return error_set(error, -ENOSPC,
                                 "the disk of " OFFSITE_COPIES " has no room for its %s, beside the reserve",
                                 copies_size(size.bytes).text);
        return restic_blame(restic, restic_restore(restic, id, SCRATCH, error), error);
}

int scratch_try(const Restic *restic, const char *id, ScratchLook *look, const void *userdata, Error *error) {
        const struct sigaction noting = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
        struct sigaction interrupt, terminate;
        Restic trial = *restic;
        int r, cleared;

        trial.is_trial = true;
        trial.must_stop = must_stop;
        (void)sigaction(SIGINT, &noting, &interrupt);
        (void)sigaction(SIGTERM, &noting, &terminate);
        r = restore(&trial, id, error) ?: look(&trial, userdata, error);
        if (r == -ECANCELED)
                r = error_set(error, -ENOSPC, "the disk of " OFFSITE_COPIES " has no room beside its reserve");
        cleared = scratch_clear(r < 0 ? NULL : error);
        (void)sigaction(SIGINT, &interrupt, NULL);
        (void)sigaction(SIGTERM, &terminate, NULL);
        if (ending_signal != 0)
                (void)raise(ending_signal);
        return r ?: cleared;
}
