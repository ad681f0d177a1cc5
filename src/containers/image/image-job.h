#pragma once
/*
 * Work on images that takes long: a thread of its own, which tells how far it is, and whose results are registered on the loop when it ends.
 * Jobs beyond a limit wait for their turn. Those that talk to registries have a queue of their own, so that a slow registry delays no work on the disk.
 */
#include "containers/image/image-store.h"
#include "containers/image/layer-turn.h"
#include "containers/image/manifest.h"

#define IMAGE_JOBS_MAX 16
#define IMAGE_REMOTE_JOBS_MAX 64

typedef struct ImageJob ImageJob;

/* All on the loop's thread, never from within image_job_start(). */
typedef struct ImageJobEvents {
        /* What happens to the part `id` (a layer's short digest, or ""): `total` 0: not known. Texts are borrowed. */
        void (*progress)(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total); /* may be NULL */
        /* The last call. `image`: the last one that was registered, or NULL. r < 0 with a text for people; -ECANCELED. */
        void (*done)(void *userdata, int r, const Error *error, Image *image);
} ImageJobEvents;

/* What the thread does; it may use only the functions below, its input, the store's Content and paths. */
typedef int (*ImageJobRun)(ImageJob *job, void *input, Error *error);

/* `input` goes to the job, which frees it with `input_free` on the loop's thread, also when this fails. */
int image_job_start(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                    const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error);

/* The same for a job that talks to a registry. */
int image_job_start_remote(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                           const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error);

/* The same for the steps of something that has begun: they never wait. */
int image_job_start_step(ImageStore *store, ImageJobRun run, void *input, void (*input_free)(void *input),
                         const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error);

/* `done` still follows. */
void image_job_cancel(ImageJob *job);

/* ---- on the job's thread ---- */

ImageStore *image_job_store(const ImageJob *job);
bool image_job_is_cancelled(ImageJob *job);
void image_job_say(ImageJob *job, const char *id, const char *status, uint64_t current, uint64_t total);

/* Says why a transfer pauses; fits RegistryOptions.retrying. */
void image_job_say_retry(void *job, unsigned seconds, const char *reason);

/* Waits for a turn to transfer the layer that the progress calls `id`, and says so. The caller ends the turn, also after -ECANCELED. */
int image_job_take_turn(ImageJob *job, LayerTurn *turn, const char *key, const char *id, Error *error);

/* An image whose contents and layers are there: it gets registered with that name (in full; NULL: none). -ENOMEM. */
int image_job_add(ImageJob *job, const char *manifest, const char *name);

/* The image with this id was pulled or pushed (`action`, a constant) as `name`, and the registry calls it `digest`
 * (empty: no registry was asked). */
int image_job_add_transfer(ImageJob *job, const char *action, const char *id, const char *name, const char *digest);

/* Each image that is registered gets this event, such as "load"; a constant. */
void image_job_set_event(ImageJob *job, const char *action);

/* The names that are registered are lent, unless a user has given them before (see image_store_lend()). */
void image_job_set_lending(ImageJob *job);

/* The job fails with -ENOSPC rather than cut into this margin of the disk. */
void image_job_set_margin(ImageJob *job, DiskMargin margin);
DiskMargin image_job_margin(const ImageJob *job);

/* What is registered is the result of this step of a build. */
void image_job_set_step(ImageJob *job, const ImageStep *step);

/* Unpacks the layer whose archive is in the store's content, unless it is there. `diff_id`: what it must have; "": any, and it is written there. */
int image_job_unpack(ImageJob *job, const char *archive_digest, char diff_id[static DIGEST_TEXT_MAX], Error *error);

/* Makes a layer of an archive that is not in the store yet (see content_put_file()). */
int image_job_put_layer(ImageJob *job, int archive, ManifestPart *ret, char ret_diff_id[static DIGEST_TEXT_MAX],
                        Error *error);

/* Writes a manifest of parts that are there. */
int image_job_put_manifest(ImageJob *job, const Manifest *manifest, char ret[static DIGEST_TEXT_MAX], Error *error);
