/*
 * A restore must work with read-only credentials, and past the lock that a lost machine has left. So it takes no lock, and
 * a prune may move data into other packs after restic has loaded the index. That looks like damage.
 *
 * A prune removes the index files that name a pack before it removes the pack, whereas saving only adds index files. So
 * no data has moved as long as all index files from before the reading are still there.
 */
#include "data/offsite/unlocked.h"

#include "base/text.h"
#include "os/file.h"

enum { ATTEMPTS_MAX = 3 };

typedef struct Reading Reading;
struct Reading {
        const Restic *restic;
        const char *id;
        int (*attempt)(const Reading *reading, Error *error);
        bool may_hide_failure; /* an attempt can succeed although it has missed data */
        const char *path;
        Buffer *content;
};

/* False if the repository does not answer. `kind` is as for restic_list(). */
static bool has_lost_any(const Restic *restic, const char *kind, Slice lines) {
        _cleanup_buffer_ Buffer now = BUFFER_INIT;
        Error ignored = ERROR_NONE;
        Slice id;

        if (restic_list(restic, kind, &now, &ignored) < 0)
                return false;
        while (slice_split(&lines, '\n', &id))
                if (!memmem(text_of(&now), buffer_length(&now), id.data, id.length))
                        return true;
        return false;
}

static int read_undisturbed(const Reading *reading, Error *error) {
        for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
                _cleanup_buffer_ Buffer indexes = BUFFER_INIT;
                int r = restic_list(reading->restic, "index", &indexes, error);

                if (r < 0)
                        return r;
                r = reading->attempt(reading, error);
                if (r == 0 && !reading->may_hide_failure)
                        return 0;
                if (r < 0 && has_lost_any(reading->restic, "snapshots", slice_from(reading->id)))
                        return error_set(error, -ESTALE,
                                         "the snapshot %.8s was removed while it was read; \"faering offsite list\" "
                                         "shows those that are left",
                                         reading->id);
                if (!has_lost_any(reading->restic, "index", buffer_text(&indexes)))
                        return r;
        }
        return error_set(error, -ESTALE,
                         "the repository was pruned during each of %d attempts to read it; run this command again "
                         "when the pruning has ended",
                         ATTEMPTS_MAX);
}

static int restore(const Reading *reading, Error *error) {
        int r = file_remove_tree(reading->path, error);

        if (r < 0)
                return r;
        r = file_make_folder(reading->path, 0700, error);
        if (r < 0)
                return r;
        return restic_restore(reading->restic, reading->id, reading->path, error);
}

int unlocked_restore(const Restic *restic, const char *id, const char *directory, Error *error) {
        return read_undisturbed(&(Reading){.restic = restic, .id = id, .attempt = restore, .path = directory}, error);
}

static int dump(const Reading *reading, Error *error) {
        const char *const words[] = {"dump", "--no-lock", "--quiet", reading->id, reading->path, NULL};

        if (reading->content)
                buffer_clear(reading->content);
        return restic_run(reading->restic, words, NULL, (ResticOutput){.buffer = reading->content}, error);
}

int unlocked_fetch(const Restic *restic, const char *id, const char *file, Buffer *content, Error *error) {
        const Reading reading = {.restic = restic, .id = id, .attempt = dump, .path = file, .content = content};

        return read_undisturbed(&reading, error);
}

/* restic's "dump" may end without an error at a directory that it cannot read. */
static int measure_and_dump(const Reading *reading, Error *error) {
        ResticSize size;
        const int r = restic_measure(reading->restic, reading->id, &size, error);

        if (r < 0)
                return r;
        return dump(reading, error);
}

int unlocked_read_through(const Restic *restic, const char *id, Error *error) {
        const Reading reading = {
                .restic = restic, .id = id, .attempt = measure_and_dump, .may_hide_failure = true, .path = "/"};

        return read_undisturbed(&reading, error);
}
