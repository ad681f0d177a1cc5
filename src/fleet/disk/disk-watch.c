/*
 * A survey finds the file system of each place, in a thread. Network shares are left out, because their faults are not
 * this machine's. A disk that is broken or full stays on the list without a place, or the machine would seem well as soon as its
 * volumes have left.
 */
#include "fleet/disk/disk-watch.h"

#include <assert.h>
#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "base/siphash.h"
#include "base/text.h"
#include "fleet/disk/path-look.h"
#include "fleet/illness/signs.h"

#define LOOK_EVERY (2 * USEC_PER_SEC)
#define WRITE_EVERY (10 * USEC_PER_SEC)

/* A device that has finished no more writes than these since the last real one is idle: they are that probe's own. */
enum { OWN_WRITES = 32 };

/* ---- places ---- */

static void place_deinit(DiskPlace *place) {
        free(place->name);
        free(place->path);
        free(place->folder);
        *place = (DiskPlace){0};
}

void disk_places_deinit(DiskPlaces *places) {
        for (size_t i = 0; i < places->length; i++)
                place_deinit(&places->items[i]);
        free(places->items);
        *places = (DiskPlaces){0};
}

int disk_places_add(DiskPlaces *places, const DiskPlace *place) {
        DiskPlace copy = {.name = strdup(place->name),
                          .path = strdup(place->path),
                          .uses = place->uses,
                          .has_shelf = place->has_shelf,
                          .is_vital = place->is_vital};

        if (!copy.name || !copy.path || array_reserve(&places->items, &places->capacity, places->length + 1) < 0) {
                place_deinit(&copy);
                return -ENOMEM;
        }
        places->items[places->length++] = copy;
        return 0;
}

static DiskPlace *find_place(const DiskPlaces *places, const char *name) {
        for (size_t i = 0; i < places->length; i++)
                if (places->items[i].name && str_equals(places->items[i].name, name))
                        return &places->items[i];
        return NULL;
}

uint64_t disk_watch_find(const DiskWatch *watch, const char *name) {
        const DiskPlace *place = find_place(&watch->places, name);

        return place && place->folder ? place->device : 0;
}

/* ---- the survey's thread ---- */

struct DiskSurvey {
        ProbeJob job;
        DiskPlaces places;
};

static void locate(DiskPlace *place) {
        _cleanup_free_ char *folder = NULL;
        struct stat status;

        if (path_may_hang(place->path))
                return;
        folder = realpath(place->path, NULL);
        if (folder && path_may_hang(folder))
                return;
        if (!folder || stat(folder, &status) < 0) {
                place->has_failed = errno == EIO || errno == EUCLEAN;
                place->folder = place->has_failed ? strdup(place->path) : NULL;
                place->device = siphash24(place->path, strlen(place->path), (SipKey){0}) | 1;
                return;
        }
        if (!S_ISDIR(status.st_mode) && (place->uses != DISK_VOLUMES || !S_ISREG(status.st_mode)))
                return;
        if (S_ISREG(status.st_mode))
                strrchr(folder, '/')[1] = '\0';
        place->device = status.st_dev;
        place->block = major(status.st_dev) != 0 ? status.st_dev : path_find_block_device(folder);
        place->is_archive = !place->is_vital && path_is_mounted_read_only(folder);
        place->folder = take_ptr(folder);
}

static void run_survey(ProbeJob *job) {
        const DiskPlaces *places = &container_of(job, DiskSurvey, job)->places;

        for (size_t i = 0; i < places->length; i++)
                locate(&places->items[i]);
}

static void free_survey(ProbeJob *job) {
        DiskSurvey *survey = container_of(job, DiskSurvey, job);

        disk_places_deinit(&survey->places);
        free(survey);
}

void disk_watch_survey(DiskWatch *watch, DiskPlaces *places) {
        DiskSurvey *survey = calloc(1, sizeof(*survey));

        assert(!watch->survey);
        watch->is_outdated = true; /* if this fails */
        if (!survey) {
                disk_places_deinit(places);
                return;
        }
        survey->job.run = run_survey;
        survey->job.free = free_survey;
        survey->places = *places;
        *places = (DiskPlaces){0};
        if (probe_job_start(&survey->job) < 0)
                return;
        watch->survey = survey;
        watch->is_outdated = false;
}

/* ---- the list of disks ---- */

static WatchedDisk *find_disk(DiskWatch *watch, uint64_t device) {
        for (size_t i = 0; i < watch->n_disks; i++)
                if (watch->disks[i].sample.device == device)
                        return &watch->disks[i];
        return NULL;
}

static bool seems_broken(const WatchedDisk *disk) {
        const DiskSample *sample = &disk->sample;

        return sample->is_pending || sample->read_error == EIO || sample->write_error == EIO ||
               sample->write_error == EROFS;
}

static void drop_disk(DiskWatch *watch, WatchedDisk *disk) {
        probe_job_release(disk->probe ? &disk->probe->job : NULL);
        free(disk->folder);
        *disk = watch->disks[--watch->n_disks];
}

/* What the survey could not look at, or no longer asks about, keeps its earlier place if that disk is broken or full. */
static void keep_earlier_places(DiskWatch *watch, DiskPlaces *fresh) {
        for (size_t i = 0; i < watch->places.length; i++) {
                DiskPlace *earlier = &watch->places.items[i], *now = find_place(fresh, earlier->name);
                const WatchedDisk *disk = earlier->folder ? find_disk(watch, earlier->device) : NULL;

                if (!disk || (now ? !now->has_failed : !seems_broken(disk) && !signs_show_full(&disk->sample, true)))
                        continue;
                if (!now && array_reserve(&fresh->items, &fresh->capacity, fresh->length + 1) < 0)
                        continue;
                if (now)
                        place_deinit(now);
                else
                        now = &fresh->items[fresh->length++];
                *now = *earlier;
                *earlier = (DiskPlace){0};
        }
}

/* A place that has been mounted for writing does not become an archive. */
static bool is_archive(const DiskWatch *watch, const DiskPlace *place) {
        const DiskPlace *earlier = place->is_archive ? find_place(&watch->places, place->name) : NULL;

        return place->is_archive && (!earlier || earlier->is_archive || earlier->device != place->device);
}

/* A disk is probed at its first place. Faering's own directories come before the volumes. */
static void add_to_disk(DiskWatch *watch, const DiskPlace *place) {
        WatchedDisk *disk = find_disk(watch, place->device);

        if (!disk && watch->n_disks == PROBE_DISKS_MAX)
                return;
        if (!disk) {
                disk = &watch->disks[watch->n_disks++];
                *disk = (WatchedDisk){.sample.device = place->device, .block = place->block};
        }
        if (!disk->folder) {
                disk->folder = strdup(place->folder);
                TEXT_COPY(disk->sample.path, place->folder);
        }
        disk->sample.uses |= place->uses;
        disk->sample.has_shelf |= place->has_shelf;
        disk->is_vital |= place->is_vital;
}

static void take_survey(DiskWatch *watch) {
        DiskPlaces fresh = watch->survey->places;

        watch->survey->places = (DiskPlaces){0};
        watch->survey = probe_job_release(&watch->survey->job);
        for (size_t i = 0; i < fresh.length; i++)
                fresh.items[i].is_archive = is_archive(watch, &fresh.items[i]);
        keep_earlier_places(watch, &fresh);
        disk_places_deinit(&watch->places);
        watch->places = fresh;
        for (WatchedDisk *disk = watch->disks; disk < watch->disks + watch->n_disks; disk++) {
                free(take_ptr(disk->folder));
                disk->sample.uses = 0;
                disk->sample.has_shelf = disk->is_vital = false;
        }
        for (size_t i = 0; i < fresh.length; i++)
                if (fresh.items[i].folder && !fresh.items[i].is_archive)
                        add_to_disk(watch, &fresh.items[i]);
        for (size_t i = watch->n_disks; i > 0; i--)
                if (!watch->disks[i - 1].folder)
                        drop_disk(watch, &watch->disks[i - 1]);
}

/* ---- probes ---- */

/* False: the path no longer leads to this disk. */
static bool take_probe(WatchedDisk *disk) {
        const DiskProbe *probe = disk->probe;
        DiskSample *sample = &disk->sample;
        const bool is_there = probe->device ? probe->device == sample->device : probe->read_error != ENOENT;

        sample->probed = disk->begun;
        sample->read_error = is_there ? probe->read_error : 0;
        sample->write_error = is_there ? probe->write_error : 0;
        sample->free = is_there ? probe->free : 0;
        sample->size = is_there ? probe->size : 0;
        sample->free_files = is_there ? probe->free_files : 0;
        sample->files = is_there ? probe->files : 0;
        if (probe->writes)
                (void)disk_count_writes(disk->block, &disk->writes);
        disk->probe = probe_job_release(&disk->probe->job);
        return is_there;
}

/* An idle disk that only holds a user's files is left to sleep. */
static bool must_write(const WatchedDisk *disk, Usec now) {
        const int error = disk->sample.write_error;
        uint64_t writes;

        if (error == EIO || error == EROFS || error == ENOSPC || disk->written == 0) /* a light probe might miss that */
                return true;
        if (now < disk->written + WRITE_EVERY)
                return false;
        return disk->is_vital || !disk_count_writes(disk->block, &writes) || writes > disk->writes + OWN_WRITES;
}

static void tend_disk(DiskWatch *watch, WatchedDisk *disk, Usec now) {
        DiskSample *sample = &disk->sample;
        bool writes;

        if (disk->probe && atomic_load(&disk->probe->job.is_done) && !take_probe(disk))
                watch->is_outdated = true;
        sample->is_pending = disk->probe;
        if (disk->probe) {
                sample->counts_writes = disk_count_writes(disk->block, &sample->writes);
                return;
        }
        if (now + PROBE_TICK / 2 < disk->begun + LOOK_EVERY && !seems_broken(disk))
                return;
        writes = must_write(disk, now);
        disk->probe = disk_probe_start(disk->folder, disk->block, writes);
        disk->begun = now;
        if (writes)
                disk->written = now;
}

void disk_watch_run(DiskWatch *watch, Usec now, DiskSamples *ret) {
        if (watch->survey && atomic_load(&watch->survey->job.is_done))
                take_survey(watch);
        for (size_t i = 0; i < watch->n_disks; i++) {
                tend_disk(watch, &watch->disks[i], now);
                ret->items[i] = watch->disks[i].sample;
        }
        ret->length = watch->n_disks;
}

void disk_watch_deinit(DiskWatch *watch) {
        probe_job_release(watch->survey ? &watch->survey->job : NULL);
        while (watch->n_disks > 0)
                drop_disk(watch, &watch->disks[0]);
        disk_places_deinit(&watch->places);
        *watch = (DiskWatch){0};
}
