/*
 * A probe leaves no trace in the directory, since that may be a user's volume. Its light form finds a file system that
 * has shut down, is read-only or is frozen, and wakes no disk. Only a real write finds a device that hangs, or an ext4
 * whose journal was aborted: some kernels do not mark that as read-only.
 */
#include "fleet/disk/disk-probe.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "base/text.h"
#include "os/file.h"

#define NO_NAME ".faering-probe-of-a-name-that-does-not-exist"

enum { BLOCK_BYTES = 4096, STACK_BYTES = 256 << 10 };
enum { FIELD_WRITES = 4, FIELD_FLUSHES = 15 }; /* of Documentation/block/stat.rst in Linux, from 0 */

/* ---- threads ---- */

void *probe_job_release(ProbeJob *job) {
        if (job && atomic_fetch_sub(&job->references, 1) == 1)
                job->free(job);
        return NULL;
}

static void *run_job(void *userdata) {
        ProbeJob *job = userdata;

        job->run(job);
        atomic_store(&job->is_done, true);
        return probe_job_release(job);
}

/* Signals are for the main thread. */
int probe_job_start(ProbeJob *job) {
        pthread_attr_t attributes;
        sigset_t all, before;
        pthread_t thread;
        int r;

        atomic_init(&job->is_done, false);
        atomic_init(&job->references, 2);
        (void)pthread_attr_init(&attributes);
        (void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
        (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        r = pthread_create(&thread, &attributes, run_job, job);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
        (void)pthread_attr_destroy(&attributes);
        if (r == 0)
                return 0;
        job->free(job);
        return -ENOMEM;
}

/* ---- a probe; each step returns an errno, or 0 ---- */

static int read_folder(int folder, DiskProbe *probe) {
        struct statvfs room;
        struct stat status;

        if (fstat(folder, &status) < 0)
                return errno;
        probe->device = status.st_dev;
        /* ext4 answers the other calls from memory even after it has shut down. */
        if (fgetxattr(folder, "trusted.faering.probe", NULL, 0) < 0 && errno == EIO)
                return EIO;
        if (fstatvfs(folder, &room) < 0)
                return errno;
        probe->free = (uint64_t)room.f_bavail * room.f_frsize;
        probe->size = (uint64_t)room.f_blocks * room.f_frsize;
        probe->free_files = room.f_favail;
        probe->files = room.f_files;
        return 0;
}

/* The kernel asks for the right to write before it looks the name up. */
static int pretend_to_write(int folder) {
        return unlinkat(folder, NO_NAME, AT_REMOVEDIR) < 0 && errno != ENOENT ? errno : 0;
}

static int write_block(int folder) {
        static const char zeros[BLOCK_BYTES];
        _cleanup_close_ int file = openat(folder, ".", O_TMPFILE | O_WRONLY | O_EXCL | O_CLOEXEC, 0600);

        if (file < 0 || write(file, zeros, sizeof(zeros)) < 0 || fdatasync(file) < 0)
                return errno;
        return 0;
}

/* A file system whose device has died still shows the directories that it has in memory. */
static int read_block(uint64_t block) {
        _Alignas(BLOCK_BYTES) char bytes[BLOCK_BYTES];
        _cleanup_close_ int device = -1;
        char path[64];

        (void)snprintf(path, sizeof(path), "/dev/block/%u:%u", major(block), minor(block));
        device = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
        if (device < 0)
                return errno == ENXIO || errno == ENODEV ? EIO : 0;
        return pread(device, bytes, sizeof(bytes), 0) < 0 && errno == EIO ? EIO : 0;
}

/* A volume that has moved away takes its directory along, and its disk may still be ill. */
static int open_nearest(char *path) {
        for (;;) {
                const int folder = open(*path ? path : "/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
                char *last = strrchr(path, '/');

                if (folder >= 0 || errno != ENOENT || !last)
                        return folder;
                *last = '\0';
        }
}

static void run_probe(ProbeJob *job) {
        DiskProbe *probe = container_of(job, DiskProbe, job);
        _cleanup_close_ int folder = open_nearest(probe->path);

        probe->read_error = folder < 0 ? errno : read_folder(folder, probe);
        if (probe->read_error)
                return;
        probe->write_error = pretend_to_write(folder);
        if (!probe->write_error && probe->writes)
                probe->write_error = write_block(folder);
        if (probe->block && (probe->write_error == EROFS || probe->write_error == EIO))
                probe->read_error = read_block(probe->block);
}

static void free_probe(ProbeJob *job) {
        free(container_of(job, DiskProbe, job));
}

DiskProbe *disk_probe_start(const char *path, uint64_t block, bool writes) {
        DiskProbe *probe = calloc(1, sizeof(*probe));

        if (!probe)
                return NULL;
        probe->job.run = run_probe;
        probe->job.free = free_probe;
        probe->block = block;
        probe->writes = writes;
        TEXT_COPY(probe->path, path);
        return probe_job_start(&probe->job) < 0 ? NULL : probe;
}

bool disk_count_writes(uint64_t block, uint64_t *ret) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint64_t sum = 0;
        const char *at;
        char path[64];

        (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(block), minor(block));
        if (!block || file_read(path, FILE_PIECE, &text, NULL) < 0)
                return false;
        at = text_of(&text);
        for (int field = 0; field <= FIELD_FLUSHES; field++) {
                char *end;
                const uint64_t number = strtoull(at, &end, 10);

                sum += field == FIELD_WRITES || field == FIELD_FLUSHES ? number : 0;
                at = end;
        }
        *ret = sum;
        return sum > 0; /* a device may have its figures turned off */
}
