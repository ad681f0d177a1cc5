#pragma once
/*
 * The images of this machine: contents by digest, layers unpacked for overlayfs, names. Lives in one directory:
 *
 *   sha256/HEX      manifests, configurations and layers' archives, as they were fetched or made
 *   layers/HEX16/   one layer's files (HEX16: 16 digits of its diff id), with overlayfs's whiteouts; "size" beside it
 *   images.json     names and the images that they stand for; replaced as a whole
 *   large/          the same three for images that release 0.2.0 cannot read (large.h)
 *   build-cache.json  layers that are kept for the next build (layer-cache.h)
 *   tmp/            what is half made; emptied at start
 *
 * All here is called on the loop's thread. What takes long is an ImageJob (image-job.h), which works on a thread of its own and
 * hands what it made to image_store_add() at its end.
 */
#include <uv.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"
#include "containers/image/content.h"
#include "containers/image/image-config.h"
#include "containers/image/layer-cache.h"
#include "containers/image/reference.h"

#define IMAGES_MAX 16384
#define IMAGE_NAMES_MAX 16384 /* of one image */

typedef struct ImageStore ImageStore;

/* Which step of a build an image is the result of: the same one on the same image is not done twice. */
typedef struct ImageStep {
        char parent[DIGEST_TEXT_MAX]; /* id of the image that it began with; "": of none */
        char key[DIGEST_TEXT_MAX];    /* digest of all that the step says; "": it is of no build */
} ImageStep;

/* Owned by its store; valid until it is removed. */
typedef struct Image {
        char id[DIGEST_TEXT_MAX];       /* digest of its configuration */
        char manifest[DIGEST_TEXT_MAX]; /* digest of its manifest */
        ImageConfig config;             /* its diff_ids are the layers, lowest first */
        StringList names;               /* references in full: "docker.io/library/busybox:latest" */
        StringList digests;             /* what registries call it: "busybox@sha256:…" */
        StringList lent;                /* those of its names that only a deploy has given; see image_store_lend() */
        uint64_t size;                  /* bytes of its layers' files */
        unsigned users;                 /* containers made of it, and builds: it is not removed while there are any */
        ImageStep step;
        bool is_large;                  /* it is listed in large/images.json */
        bool is_draft;                  /* see image_store_draft() */
        bool is_spared;                 /* an application needed it when a prune last asked; in memory only */
} Image;

/* Reads what is there; what a crash left half made is removed. Blocks. -errno with `error`. */
int image_store_open(uv_loop_t *loop, const char *directory, ImageStore **ret, Error *error);
ImageStore *image_store_free(ImageStore *store);

const Content *image_store_content(const ImageStore *store);
uv_loop_t *image_store_loop(const ImageStore *store);

/* By name ("busybox", "busybox:1", "host:5000/a/b:c", "name@sha256:…"), by id, or by an unambiguous beginning of an id (4 digits
 * or more). -ENOENT; -EINVAL: not a name; -ENOTUNIQ: several begin so. With a text for people. */
int image_store_find(const ImageStore *store, const char *name, Image **ret, Error *error);

/* Iteration, youngest first: `at` from 0 on; NULL at the end. */
Image *image_store_at(const ImageStore *store, size_t at);

/* The directories of the image's layers as overlayfs's "lowerdir=" wants them: topmost first, parted by ':'. "" of an image without
 * layers. The caller frees; NULL without memory. They stay as long as the image is there. */
char *image_lower_directories(const ImageStore *store, const Image *image);

/* Registers an image whose contents and layers are there, or finds the one that is, and gives it `name` (in full; NULL: none),
 * taking that from the image that had it. `step` may be NULL. -EBADMSG, -ENOENT, -ENOSPC above the limits; then nothing changed. */
int image_store_add(ImageStore *store, const char *manifest, const char *name, const ImageStep *step, Image **ret,
                    Error *error);

/* The youngest image that came of the step; NULL: none. */
Image *image_store_find_step(const ImageStore *store, const ImageStep *step);

/* Whether a build went on from it. Without a name it then is there for the sake of the next build only. */
bool image_has_children(const ImageStore *store, const Image *image);

/* Notes that the image was pulled from or pushed to the repository of `reference`, with the digest of `reference`. */
int image_store_add_digest(ImageStore *store, Image *image, const Reference *reference, Error *error);

/* The names, in full and sorted, of all tags in the repository of `reference`. */
int image_store_list_tags(const ImageStore *store, const Reference *reference, StringList *ret);

/* Gives an image one more name, as people write it. */
int image_store_tag(ImageStore *store, Image *image, const char *name, Error *error);

/*
 * A name that a deploy has pulled or built is only lent: it goes with the image's last tag of an application. Any other
 * way of giving the same name makes it the user's. So a deploy asks first whether the name is free or lent, then gives
 * it, and then lends it.
 */
bool image_store_may_lend(const ImageStore *store, const char *name);
int image_store_lend(ImageStore *store, const char *name, Error *error);

typedef struct ImageRemoval {
        bool force;
        bool keep_parents; /* also those that only led to it */
} ImageRemoval;

/* Takes a name away, or with an id the image; the image goes with its last name, unless builds went on from it, and with it go those
 * that only led to it. `removed` gets the lines of docker rmi: "Untagged: NAME", "Deleted: ID". -ENOENT; -EBUSY: a container uses it
 * (`force` takes its names all the same), others are made of it, or without `force` it has several names and was given by id. */
int image_store_remove(ImageStore *store, const char *name, ImageRemoval how, StringList *removed, Error *error);

/* Bytes of the files in one layer. -ENOENT, -EBADMSG. */
int image_store_layer_size(const ImageStore *store, const char *diff_id, uint64_t *ret, Error *error);

/* Hears of Docker's events of images: "pull", "tag", "delete", … Takes `attributes`. */
typedef struct json_t json_t;
typedef void (*ImageObserver)(void *userdata, const char *action, const char *id, json_t *attributes);
void image_store_observe(ImageStore *store, ImageObserver observer, void *userdata);

/* `name` NULL: the image's id stands for it. */
void image_store_emit(const ImageStore *store, const char *action, const Image *image, const char *name);
void image_store_emit_prune(const ImageStore *store, uint64_t bytes);

/* ---- for builds ---- */

/*
 * An image of these layers that has no settings, is in no list and is found only by its whole id. It exists in memory, as long as
 * it has users; the caller is counted as one. Its layers and their uncompressed archives stay as long.
 */
int image_store_draft(ImageStore *store, const StringList *diff_ids, Image **ret, Error *error);

/* The layers in it stay, too. */
LayerCache *image_store_cache(ImageStore *store);

/* Writes the cache's list if it has changed. The files of layers that have left it go, unless something needs them. */
int image_store_save_cache(ImageStore *store, Error *error);

/* ---- for jobs ---- */

/* While a job is under way nothing is removed from the disk that no image needs yet. */
void image_store_job_begin(ImageStore *store);
/* `give_back`: the disk is full, so what the job has written is not kept for another attempt. */
void image_store_job_end(ImageStore *store, bool give_back);

/* Whether all that was removed has left the disk, and no job would hold back the files of a further removal. */
bool image_store_is_at_rest(const ImageStore *store);

/* A file or folder, with all in it, is gone at once and removed a little later. It lies on the store's disk. */
void image_store_discard(ImageStore *store, const char *path);

/* Paths for a job, which may read nothing else of the store; the caller frees. NULL without memory. */
char *image_store_layer_path(const ImageStore *store, const char *diff_id);
char *image_store_temporary_path(const ImageStore *store, const char *name);
