/*
 * A restored application must start without any registry. So the images of the current versions are saved as one archive,
 * whenever their set has changed. Those of earlier versions and of an unfinished deploy are in it, too, if they were built or
 * loaded.
 */
#include "app/deploy/images.h"

#include <errno.h>
#include <unistd.h>

#include "base/json.h"
#include "data/offsite/offsite.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/unlocked.h"
#include "os/disk-reserve.h"
#include "os/file.h"

#define ENGINE_STATE "/var/lib/faering/containers" /* an archive passes through it */

typedef struct Images {
        StringList all;
        StringList current;           /* those that the applications run */
        StringList pending;           /* those of unfinished deploys. The rest is for a rollback */
        StringList pinned;            /* those of `current` that came from a registry */
        StringList fetched;           /* those of `pinned` that came to this machine only for the archive */
        char digest[APP_DIGEST_TEXT]; /* of `all` */
} Images;

static void images_deinit(Images *images) {
        string_list_deinit(&images->all);
        string_list_deinit(&images->current);
        string_list_deinit(&images->pending);
        string_list_deinit(&images->pinned);
        string_list_deinit(&images->fetched);
}

/* `part` is the list in `images` that gets them besides `all`, or NULL. */
static int add_images(FleetClient *fleet, const char *name, unsigned number, Images *images, StringList *part,
                      Error *error) {
        _cleanup_version_ Version *version = NULL;
        const int r = number > 0 ? app_load_version(fleet, name, number, &version, error) : 0;

        version_foreach (version, service) {
                const char *tag = service->image.tag;
                const bool is_pinned = service_image_is_pinned(&service->image);

                if (is_pinned && part != &images->current)
                        continue;
                if (list_add_once(&images->all, tag) < 0 || (part && list_add_once(part, tag) < 0) ||
                    (is_pinned && list_add_once(&images->pinned, tag) < 0))
                        return -ENOMEM;
        }
        return r;
}

static const char *kind_of(const Images *images) {
        return images->pinned.length > 0 ? "image" : "built image";
}

static int add_application(FleetClient *fleet, const char *name, const Head *head, Images *images, Error *error) {
        int r = add_images(fleet, name, head->pending, images, &images->pending, error);

        if (r < 0 && r != -ENOENT) /* the deploy has just failed */
                return r;
        for (size_t i = 0; i < head->versions.length; i++) {
                r = add_images(fleet, name, head->versions.items[i], images, NULL, error);
                if (r < 0 && r != -ENOENT) /* a deploy has just removed the oldest */
                        return r;
        }
        return add_images(fleet, name, head->current > 0 ? head->current : head->pending, images, &images->current,
                          error);
}

/* A tag has the image's ID in it, so the digest of the tags stands for the content. */
int offsite_digest_images(StringList *tags, char ret[static APP_DIGEST_TEXT]) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        string_list_sort(tags);
        for (size_t i = 0; i < tags->length; i++)
                (void)buffer_printf(&text, "%s\n", tags->items[i]);
        return buffer_failed(&text) ?: app_digest(buffer_text(&text), ret);
}

/* A preview may end at any moment, and each push to one would make all images go off-site again. */
static int list_images(FleetClient *fleet, Images *images, Error *error) {
        _cleanup_heads_ Heads heads = {0};
        int r = app_load_heads(fleet, &heads, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < heads.names.length; i++) {
                if (head_is_preview(&heads.items[i]))
                        continue;
                r = add_application(fleet, heads.names.items[i], &heads.items[i], images, error);
                if (r < 0)
                        return r;
        }
        return offsite_digest_images(&images->all, images->digest);
}

/* Fetches the image from another machine unless this one has it. 1: it was fetched. */
static int provide(const Restic *restic, const char *image, Error *error) {
        int r;

        if (restic_run_faering(restic, (const char *const[]){"containers", "inspect", image, NULL}, NULL, NULL) == 0)
                return 0;
        r = restic_run_faering(restic, (const char *const[]){"containers", "pull", image, NULL}, NULL, error);
        return r < 0 ? r : 1;
}

/* In the order in which images get room on the disk. */
typedef enum Rank { RANK_BUILT_CURRENT, RANK_BUILT_PENDING, RANK_BUILT_EARLIER, RANK_PINNED, RANKS } Rank;

static Rank rank_of(const Images *images, const char *image) {
        if (string_list_contains(&images->pinned, image))
                return RANK_PINNED;
        if (string_list_contains(&images->current, image))
                return RANK_BUILT_CURRENT;
        return string_list_contains(&images->pending, image) ? RANK_BUILT_PENDING : RANK_BUILT_EARLIER;
}

/*
 * Brings the images of one rank to this machine. One that a registry has, or that no current version has, is left out if
 * nobody gives it; the next run asks again. `gap` gets the reason for one of the first kind.
 */
static int gather_rank(const Offsite *offsite, Images *images, Rank rank, StringList *found, Error *gap, Error *error) {
        for (size_t i = 0; i < images->all.length; i++) {
                const char *image = images->all.items[i];
                int r;

                if (rank_of(images, image) != rank)
                        continue;
                r = provide(&offsite->restic, image, error);
                if (r < 0 && rank == RANK_BUILT_CURRENT)
                        return r;
                if (r < 0 && rank == RANK_PINNED)
                        (void)error_set(gap, r, "%s is left out: %s", image, error->text);
                else if (r < 0)
                        ui_complain(offsite->ui, "warning: the image %s of %s is not saved: %s", image,
                                    rank == RANK_BUILT_PENDING ? "an unfinished deploy" : "an earlier version",
                                    error->text);
                else if (string_list_add(found, image) < 0)
                        return -ENOMEM;
                if (r > 0 && rank == RANK_PINNED && string_list_add(&images->fetched, image) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int gather(const Offsite *offsite, Images *images, Error *gap, Error *error) {
        _cleanup_string_list_ StringList found = {0};

        for (Rank rank = 0; rank < RANKS; rank++) {
                const int r = gather_rank(offsite, images, rank, &found, gap, error);

                if (r < 0)
                        return r;
        }
        string_list_swap(&found, &images->all);
        return offsite_digest_images(&images->all, images->digest);
}

/* The machines from which they came still have them. The engine keeps one that a container has begun to use. */
static void drop_fetched(const Offsite *offsite, const Images *images) {
        for (size_t i = 0; i < images->fetched.length; i++)
                (void)restic_run_faering(&offsite->restic,
                                         (const char *const[]){"containers", "rmi", images->fetched.items[i], NULL},
                                         NULL, NULL);
}

static bool lacks_room(DiskMargin margin) {
        return disk_room_beyond(OFFSITE_DIRECTORY, margin) == 0 ||
               (access(ENGINE_STATE, F_OK) == 0 && disk_room_beyond(ENGINE_STATE, margin) == 0);
}

static bool lacks_room_for_all(void) {
        return lacks_room(DISK_MARGIN_RESERVE);
}

static bool lacks_room_for_built(void) {
        return lacks_room(DISK_MARGIN_HALF);
}

/* NULL without memory. */
static json_t *describe_archive(const Offsite *offsite, const Images *images) {
        json_auto_t *pinned = json_object();

        for (size_t i = 0; i < images->all.length; i++)
                if (rank_of(images, images->all.items[i]) == RANK_PINNED &&
                    json_object_set(pinned, images->all.items[i], json_true()) < 0)
                        return NULL;
        return json_pack("{s:s, s:s, s:I, s:s, s:O}", "cluster", json_text(offsite->settings, "cluster"), "kind",
                         "images", "at", (json_int_t)offsite_now(), "images", images->digest, "pinned", pinned);
}

/* -ENOSPC: the archive would leave a disk too full. */
static int save_archive(const Offsite *offsite, const Images *images, const char *directory, Error *error) {
        json_auto_t *snapshot = describe_archive(offsite, images);
        _cleanup_string_list_ StringList words = {0};
        Restic guarded = offsite->restic;
        int r;

        if (!snapshot || string_list_add(&words, "containers") < 0 || string_list_add(&words, "save") < 0 ||
            string_list_take(&words, str_printf("--output=%s/" OFFSITE_IMAGES_FILE, directory)) < 0 ||
            string_list_add_all(&words, &images->all) < 0)
                return -ENOMEM;
        guarded.must_stop = images->pinned.length > 0 ? lacks_room_for_all : lacks_room_for_built;
        r = restic_run_faering(&guarded, (const char *const *)words.items, NULL, error);
        if (r == -ECANCELED || guarded.must_stop()) /* it may have ended between two looks */
                return error_set(error, -ENOSPC,
                                 "the disk of " OFFSITE_DIRECTORY
                                 " has no room for twice their archive, beside its reserve");
        if (r < 0)
                return r;
        r = restic_save(&offsite->restic, snapshot, directory,
                        (const char *const[]){"--force", OFFSITE_IMAGES_FILE, NULL}, error);
        if (r == 0)
                ui_say(offsite->ui, "Saved %zu %s%s\n", images->all.length, kind_of(images),
                       images->all.length == 1 ? "" : "s");
        return r;
}

static bool is_saved(const json_t *snapshots, const Images *images) {
        return images->all.length == 0 || snapshots_find(snapshots, "images", images->digest, INT64_MAX);
}

static int leave_pinned_out(Images *images) {
        _cleanup_string_list_ StringList others = {0};

        for (size_t i = 0; i < images->all.length; i++)
                if (!string_list_contains(&images->pinned, images->all.items[i]) &&
                    string_list_add(&others, images->all.items[i]) < 0)
                        return -ENOMEM;
        string_list_swap(&others, &images->all);
        string_list_deinit(&images->pinned);
        return offsite_digest_images(&images->all, images->digest);
}

/* The images of registries never keep those from being saved that exist nowhere else. */
static int save_what_fits(const Offsite *offsite, const json_t *snapshots, Images *images, const char *directory,
                          Error *gap, Error *error) {
        int r = gather(offsite, images, gap, error);

        if (r < 0 || is_saved(snapshots, images))
                return r;
        r = save_archive(offsite, images, directory, error);
        if (r != -ENOSPC || images->pinned.length == 0)
                return r;
        (void)error_set(gap, r, "those of registries are left out: %s", error->text);
        drop_fetched(offsite, images);
        r = leave_pinned_out(images);
        if (r < 0 || is_saved(snapshots, images))
                return r;
        r = file_remove_tree(directory, error); /* it has a part of the first archive */
        if (r < 0)
                return r;
        r = file_make_folder(directory, 0700, error);
        return r < 0 ? r : save_archive(offsite, images, directory, error);
}

int offsite_save_images(Offsite *offsite, const json_t *snapshots, const char *directory, char **ret_digest,
                        Error *error) {
        _cleanup_(images_deinit) Images images = {0};
        Error gap = ERROR_NONE;
        int r = list_images(offsite->fleet, &images, error);

        if (r < 0)
                return r;
        if (!is_saved(snapshots, &images))
                r = save_what_fits(offsite, snapshots, &images, directory, &gap, error);
        if (r == 0 && *gap.text)
                r = error_set(error, -ENODATA, "%s", gap.text);
        if (images.all.length == 0)
                return r;
        *ret_digest = strdup(images.digest);
        return *ret_digest ? r : -ENOMEM;
}

static const char *const advice_on_missing[RANKS] = {
        [RANK_BUILT_CURRENT] = "Deploy its application again",
        [RANK_BUILT_PENDING] = "Its deploy had not finished: roll its application back, or deploy it again",
        [RANK_BUILT_EARLIER] = "Only a rollback needs it",
        [RANK_PINNED] = "It has to come from its registry",
};

static size_t count_missing(const Offsite *offsite, const Images *images, bool tells) {
        size_t count = 0;

        for (size_t i = 0; i < images->all.length; i++) {
                const char *image = images->all.items[i];

                if (provide(&offsite->restic, image, NULL) >= 0)
                        continue;
                count++;
                if (tells)
                        ui_complain(offsite->ui, "warning: the repository lacks the image %s. %s", image,
                                    advice_on_missing[rank_of(images, image)]);
        }
        return count;
}

/* The backup names another set than its applications have if an image was left out, or an earlier release has made it. */
static const json_t *choose_archive(const json_t *snapshots, const char *digest, int64_t at) {
        const char *named = json_text(snapshots_find(snapshots, "backup", NULL, at), "images");
        const json_t *snapshot = snapshots_find(snapshots, "images", digest, INT64_MAX)
                                         ?: snapshots_find(snapshots, "images", named, INT64_MAX);

        return snapshot ?: snapshots_find(snapshots, "images", NULL, INT64_MAX);
}

static int load_archive(const Offsite *offsite, const json_t *snapshot, const char *directory, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" OFFSITE_IMAGES_FILE, directory);
        int r;

        if (!path)
                return -ENOMEM;
        r = unlocked_restore(&offsite->restic, json_text(snapshot, "id"), directory, error);
        if (r < 0)
                return r;
        r = restic_run_faering(&offsite->restic, (const char *const[]){"containers", "load", "--input", path, NULL},
                               NULL, error);
        (void)unlink(path);
        return r;
}

/* A run that lacked room has left the images of registries out, but an earlier one may have saved them. */
static int load_archives(const Offsite *offsite, const json_t *snapshots, const json_t *first, const Images *images,
                         const char *directory, Error *error) {
        int r = first ? load_archive(offsite, first, directory, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < images->pinned.length; i++) {
                const json_t *other = snapshots_find_pinned(snapshots, images->pinned.items[i]);

                if (!other || other == first || provide(&offsite->restic, images->pinned.items[i], NULL) >= 0)
                        continue;
                r = load_archive(offsite, other, directory, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int offsite_restore_images(Offsite *offsite, const json_t *snapshots, int64_t at, const char *directory, Error *error) {
        _cleanup_(images_deinit) Images images = {0};
        size_t missing;
        int r = list_images(offsite->fleet, &images, error);

        if (r < 0)
                return r;
        missing = count_missing(offsite, &images, false);
        if (missing == 0 && images.all.length > 0)
                ui_say(offsite->ui, "The cluster has all %s, so those in the repository were not read.\n",
                       images.pinned.length > 0 ? "current and built images" : "built images");
        if (missing == 0)
                return 0;
        r = load_archives(offsite, snapshots, choose_archive(snapshots, images.digest, at), &images, directory, error);
        if (r < 0)
                return error_prefix(error, r, "cannot restore the images");
        missing -= min_of(missing, count_missing(offsite, &images, true));
        if (missing > 0)
                ui_say(offsite->ui, "Restored %zu %s%s.\n", missing, kind_of(&images), missing == 1 ? "" : "s");
        return 0;
}
