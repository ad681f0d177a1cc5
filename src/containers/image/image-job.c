#include "containers/image/image-job.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/list.h"
#include "containers/image/layer.h"
#include "containers/image/parallel.h"
#include "os/file.h"

enum { SAYINGS_MAX = 4096, ID_MAX = 32 };

/* One line of progress on its way to the loop. */
typedef struct Saying {
        ListNode link;
        char id[ID_MAX];
        uint64_t current, total;
        char status[];
} Saying;

/* Jobs that share a limit. Only the loop's thread uses it. */
typedef struct Lane {
        unsigned running, limit;
        List waiting;
} Lane;

struct ImageJob {
        ImageStore *store;
        ImageJobRun run;
        void *input;
        void (*input_free)(void *input);
        const ImageJobEvents *events;
        void *userdata;
        Lane *lane;    /* NULL: it has no limit */
        ListNode link; /* while it waits there */
        bool has_thread;
        pthread_t thread;
        uv_async_t wake;

        pthread_mutex_t lock; /* over what follows */
        List sayings;
        size_t saying_count;
        bool ended;

        atomic_bool cancelled;
        StringList manifests, names; /* results, pair by pair; "" for no name */
        const char *event;           /* NULL: none */
        bool lends;
        DiskMargin margin;
        ImageStep step;
        atomic_ullong unpacked;
        StringList transfers; /* id, name and digest of each */
        const char *transfer_action;
        int r;
        Error error;
};

static Lane local_lane = {.limit = IMAGE_JOBS_MAX, .waiting = {&local_lane.waiting, &local_lane.waiting}};
static Lane remote_lane = {.limit = IMAGE_REMOTE_JOBS_MAX, .waiting = {&remote_lane.waiting, &remote_lane.waiting}};

ImageStore *image_job_store(const ImageJob *job) {
        return job->store;
}

bool image_job_is_cancelled(ImageJob *job) {
        return atomic_load(&job->cancelled);
}

/* From any thread: `done` follows on the loop. */
static void job_finish(ImageJob *job, int r) {
        job->r = r;
        (void)pthread_mutex_lock(&job->lock);
        job->ended = true;
        (void)pthread_mutex_unlock(&job->lock);
        (void)uv_async_send(&job->wake);
}

void image_job_cancel(ImageJob *job) {
        atomic_store(&job->cancelled, true);
        if (!list_is_linked(&job->link))
                return;
        list_unlink(&job->link);
        job_finish(job, error_set(&job->error, -ECANCELED, "it was cancelled"));
}

int image_job_add(ImageJob *job, const char *manifest, const char *name) {
        int r = string_list_add(&job->manifests, manifest);

        return r < 0 ? r : string_list_add(&job->names, name ?: "");
}

int image_job_add_transfer(ImageJob *job, const char *action, const char *id, const char *name, const char *digest) {
        const char *const texts[] = {id, name, digest};
        int r = 0;

        job->transfer_action = action;
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(texts); i++)
                r = string_list_add(&job->transfers, texts[i]);
        return r;
}

void image_job_set_event(ImageJob *job, const char *action) {
        job->event = action;
}

void image_job_set_lending(ImageJob *job) {
        job->lends = true;
}

void image_job_set_margin(ImageJob *job, DiskMargin margin) {
        job->margin = margin;
}

DiskMargin image_job_margin(const ImageJob *job) {
        return job->margin;
}

void image_job_set_step(ImageJob *job, const ImageStep *step) {
        job->step = *step;
}

/* When the loop does not keep up, a line is dropped: the next one tells more. */
void image_job_say(ImageJob *job, const char *id, const char *status, uint64_t current, uint64_t total) {
        Saying *saying = calloc(1, sizeof(*saying) + strlen(status) + 1);

        if (!saying)
                return;
        memcpy(saying->id, id, min_of(strlen(id), sizeof(saying->id) - 1));
        memcpy(saying->status, status, strlen(status) + 1);
        saying->current = current;
        saying->total = total;
        (void)pthread_mutex_lock(&job->lock);
        if (job->saying_count < SAYINGS_MAX) {
                list_append(&job->sayings, &saying->link);
                job->saying_count++;
                saying = NULL;
        }
        (void)pthread_mutex_unlock(&job->lock);
        free(saying);
        (void)uv_async_send(&job->wake);
}

void image_job_say_retry(void *job, unsigned seconds, const char *reason) {
        _cleanup_free_ char *text = str_printf("Retrying in %u second%s: %s", seconds, seconds == 1 ? "" : "s", reason);

        if (text)
                image_job_say(job, "", text, 0, 0);
}

/* ---- layers ---- */

static bool is_cancelled(void *job) {
        return image_job_is_cancelled(job);
}

int image_job_take_turn(ImageJob *job, LayerTurn *turn, const char *key, const char *id, Error *error) {
        if (layer_turn_ask(turn, key))
                return 0;
        image_job_say(job, id, "Waiting", 0, 0);
        return layer_turn_wait(turn, is_cancelled, job) < 0 ? error_set(error, -ECANCELED, "it was cancelled") : 0;
}

static int layer_keep(const char *temporary, const char *path, const LayerResult *layer, Error *error) {
        static pthread_mutex_t size_lock = PTHREAD_MUTEX_INITIALIZER; /* file_replace() is for one writer at a time */
        _cleanup_free_ char *size_path = str_printf("%s.size", path);
        _cleanup_free_ char *text = str_printf("%llu\n", (unsigned long long)layer->size);
        int r;

        if (!size_path || !text)
                return error_set_errno(error, -ENOMEM, "cannot keep the layer");
        (void)pthread_mutex_lock(&size_lock);
        r = file_replace(size_path, 0600, slice_from(text), true, error);
        (void)pthread_mutex_unlock(&size_lock);
        /* another job may have been faster with the same layer */
        if (r >= 0 && rename(temporary, path) < 0 && errno != EEXIST && errno != ENOTEMPTY && errno != ENOTDIR)
                r = error_set_errno(error, -errno, "cannot keep the layer %s", path);
        return r < 0 ? r : file_sync_names(path, error);
}

typedef struct NewLayer {
        ImageJob *job;
        int archive;
        ManifestPart *part;
        char *temporary;
        int folder; /* open before the first write: syncfs() reports only failures since then */
        LayerResult result;
} NewLayer;

static void new_layer_deinit(NewLayer *layer) {
        if (layer->temporary)
                (void)file_remove_tree(layer->temporary, NULL);
        free(layer->temporary);
        if (layer->folder >= 0)
                (void)close(layer->folder);
}

static int new_layer_unpack(NewLayer *layer, Error *error) {
        ImageJob *job = layer->job;
        _cleanup_free_ char *name = str_printf("layer-%p-%llu", (void *)job, atomic_fetch_add(&job->unpacked, 1));
        int r;

        layer->temporary = name ? image_store_temporary_path(job->store, name) : NULL;
        if (!layer->temporary)
                return error_set_errno(error, -ENOMEM, "cannot unpack the layer");
        r = file_make_folder(layer->temporary, 0755, error);
        if (r >= 0 && (layer->folder = open(layer->temporary, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
                return error_set_errno(error, -errno, "cannot open %s", layer->temporary);
        return r < 0 ? r
                     : layer_unpack_within(layer->archive, layer->temporary, LAYER_WHITEOUTS_TRANSLATE, job->margin,
                                           &layer->result, error);
}

static int new_layer_keep(const NewLayer *layer, const char *archive_digest, char *diff_id, Error *error) {
        const char *found = layer->result.diff_id[0] ? layer->result.diff_id : archive_digest;
        _cleanup_free_ char *path = image_store_layer_path(layer->job->store, found);

        if (diff_id[0] && !str_equals(diff_id, found))
                return error_set(error, -EBADMSG, "the layer's files have the digest %s, but the image says %s", found,
                                 diff_id);
        (void)snprintf(diff_id, DIGEST_TEXT_MAX, "%s", found);
        /* A layer that has its name counts as whole, for ever. One call, as it can have ten thousands of files. */
        if (syncfs(layer->folder) < 0)
                return error_set_errno(error, -errno, "cannot write the layer %s to the disk", layer->temporary);
        return path ? layer_keep(layer->temporary, path, &layer->result, error)
                    : error_set_errno(error, -ENOMEM, "cannot keep the layer");
}

int image_job_unpack(ImageJob *job, const char *archive_digest, char diff_id[static DIGEST_TEXT_MAX], Error *error) {
        _cleanup_free_ char *archive_path = content_path(image_store_content(job->store), archive_digest);
        _cleanup_close_ int archive = -1;
        _cleanup_(new_layer_deinit) NewLayer layer = {.job = job, .folder = -1};
        int r;

        if (!archive_path)
                return error_set_errno(error, -ENOMEM, "cannot unpack the layer");
        if (diff_id[0]) {
                _cleanup_free_ char *path = image_store_layer_path(job->store, diff_id);

                if (path && access(path, F_OK) == 0)
                        return 0;
        }
        archive = open(archive_path, O_RDONLY | O_CLOEXEC);
        if (archive < 0)
                return error_set_errno(error, -errno, "cannot open %s", archive_path);
        layer.archive = archive;
        r = new_layer_unpack(&layer, error);
        return r < 0 ? r : new_layer_keep(&layer, archive_digest, diff_id, error);
}

static int keep_or_unpack(void *userdata, size_t which, Error *error) {
        NewLayer *layer = userdata;

        return which == 0 ? content_put_file(image_store_content(layer->job->store), layer->archive,
                                             MANIFEST_LAYER_SIZE_MAX, layer->part->digest, &layer->part->size, error)
                          : new_layer_unpack(layer, error);
}

int image_job_put_layer(ImageJob *job, int archive, ManifestPart *ret, char ret_diff_id[static DIGEST_TEXT_MAX],
                        Error *error) {
        _cleanup_(new_layer_deinit) NewLayer layer = {.job = job, .archive = archive, .part = ret, .folder = -1};
        int r = parallel_run(2, keep_or_unpack, &layer, error);

        ret_diff_id[0] = '\0';
        return r < 0 ? r : new_layer_keep(&layer, ret->digest, ret_diff_id, error);
}

int image_job_put_manifest(ImageJob *job, const Manifest *manifest, char ret[static DIGEST_TEXT_MAX], Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (manifest_write(manifest, &text) < 0)
                return error_set_errno(error, -ENOMEM, "cannot write the manifest");
        return content_put(image_store_content(job->store), buffer_slice(&text), ret,
                           error);
}

/* ---- the thread and its end ---- */

static void *job_thread(void *userdata) {
        ImageJob *job = userdata;
        int r = job->run(job, job->input, &job->error);

        job_finish(job, r >= 0 && image_job_is_cancelled(job) ? error_set(&job->error, -ECANCELED, "it was cancelled") : r);
        return NULL;
}

static void job_run(ImageJob *job) {
        int r = pthread_create(&job->thread, NULL, job_thread, job);

        job->has_thread = r == 0;
        if (r != 0)
                job_finish(job, error_set_errno(&job->error, -r, "cannot start a thread"));
}

static void lane_advance(Lane *lane) {
        while (lane->running < lane->limit && !list_is_empty(&lane->waiting)) {
                ImageJob *job = container_of(lane->waiting.next, ImageJob, link);

                list_unlink(&job->link);
                job_run(job);
                lane->running += job->has_thread;
        }
}

static void job_free(ImageJob *job) {
        job->input_free(job->input);
        string_list_deinit(&job->manifests);
        string_list_deinit(&job->names);
        string_list_deinit(&job->transfers);
        (void)pthread_mutex_destroy(&job->lock);
        free(job);
}

static void on_closed(uv_handle_t *handle) {
        job_free(handle->data);
        (void)malloc_trim(0); /* its buffers leave holes in the heap, which free() does not give back */
}

static int note_transfer(ImageJob *job, const char *id, const char *name, const char *digest) {
        Reference reference;
        Image *image;

        if (image_store_find(job->store, id, &image, NULL) < 0 || reference_parse(name, &reference, NULL) < 0)
                return 0; /* removed while it was pushed */
        (void)snprintf(reference.digest, sizeof(reference.digest), "%s", digest);
        image_store_emit(job->store, job->transfer_action, image, name);
        return !*digest ? 0 : image_store_add_digest(job->store, image, &reference, &job->error);
}

static void job_end(ImageJob *job) {
        Image *image = NULL;

        if (job->has_thread)
                (void)pthread_join(job->thread, NULL);
        for (size_t i = 0; job->r >= 0 && i < job->manifests.length; i++) {
                const char *name = job->names.items[i][0] ? job->names.items[i] : NULL;
                const bool lends = job->lends && name && image_store_may_lend(job->store, name);

                job->r = image_store_add(job->store, job->manifests.items[i], name, &job->step, &image, &job->error);
                if (job->r >= 0 && lends)
                        job->r = image_store_lend(job->store, name, &job->error);
                if (job->r >= 0 && job->event)
                        image_store_emit(job->store, job->event, image, NULL);
        }
        for (size_t i = 0; job->r >= 0 && i < job->transfers.length; i += 3)
                job->r = note_transfer(job, job->transfers.items[i], job->transfers.items[i + 1],
                                       job->transfers.items[i + 2]);
        if (job->lane && job->has_thread) {
                job->lane->running--;
                lane_advance(job->lane);
        }
        job->events->done(job->userdata, job->r, &job->error, image);
        image_store_job_end(job->store, job->r == -ENOSPC || job->r == -EDQUOT);
        uv_close((uv_handle_t *)&job->wake, on_closed);
}

static void on_wake(uv_async_t *async) {
        ImageJob *job = async->data;
        List sayings;
        bool ended;

        list_init(&sayings);
        (void)pthread_mutex_lock(&job->lock);
        list_foreach (&job->sayings, node) {
                list_unlink(node);
                list_append(&sayings, node);
        }
        job->saying_count = 0;
        ended = job->ended;
        (void)pthread_mutex_unlock(&job->lock);
        list_foreach (&sayings, node) {
                Saying *saying = container_of(node, Saying, link);

                if (job->events->progress)
                        job->events->progress(job->userdata, saying->id, saying->status, saying->current, saying->total);
                list_unlink(node);
                free(saying);
        }
        if (ended)
                job_end(job);
}

static int job_start(Lane *lane, ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                     const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error) {
        ImageJob *job = calloc(1, sizeof(*job));
        int r;

        if (!job) {
                input_free(input);
                return error_set_errno(error, -ENOMEM, "cannot begin");
        }
        *job = (ImageJob){.store = store,
                          .run = run,
                          .input = input,
                          .input_free = input_free,
                          .events = events,
                          .userdata = userdata,
                          .lane = lane};
        list_init(&job->link);
        list_init(&job->sayings);
        (void)pthread_mutex_init(&job->lock, NULL);
        r = uv_async_init(image_store_loop(store), &job->wake, on_wake);
        if (r < 0) {
                job_free(job);
                return error_set_errno(error, r, "cannot begin");
        }
        job->wake.data = job;
        image_store_job_begin(store); /* also while it waits: its input may name files */
        *ret = job;
        if (!lane) {
                job_run(job);
                return 0;
        }
        list_append(&lane->waiting, &job->link);
        lane_advance(lane);
        return 0;
}

int image_job_start(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                    const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error) {
        return job_start(&local_lane, store, run, input, input_free, events, userdata, ret, error);
}

int image_job_start_remote(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                           const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error) {
        return job_start(&remote_lane, store, run, input, input_free, events, userdata, ret, error);
}

int image_job_start_step(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                         const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error) {
        return job_start(NULL, store, run, input, input_free, events, userdata, ret, error);
}
