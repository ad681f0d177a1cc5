/*
 * Images that were built or loaded are in no registry, so a restored application could not start without them. Those of the
 * applications' current versions are saved as one archive, whenever their set has changed.
 */
#include "app/deploy/images.h"

#include <errno.h>

#include "base/json.h"
#include "offsite/offsite.h"
#include "offsite/snapshots.h"

static int add_images(FleetClient *fleet, const char *name, const Head *head, StringList *images, Error *error) {
        const unsigned number = head->current > 0 ? head->current : head->pending;
        _cleanup_version_ Version *version = NULL;
        const int r = number > 0 ? app_load_version(fleet, name, number, &version, error) : 0;

        version_foreach (version, service)
                if (str_starts_with(service->image.use, APP_REPOSITORY ":") &&
                    list_add_once(images, service->image.use) < 0)
                        return -ENOMEM;
        return r;
}

/* A tag has the image's ID in it, so the digest of the tags stands for the content. */
int offsite_digest_images(StringList *tags, char ret[static APP_DIGEST_TEXT]) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        string_list_sort(tags);
        for (size_t i = 0; i < tags->length; i++)
                (void)buffer_printf(&text, "%s\n", tags->items[i]);
        return buffer_failed(&text) ?: app_digest(buffer_text(&text), ret);
}

static int list_images(FleetClient *fleet, StringList *images, char digest[static APP_DIGEST_TEXT], Error *error) {
        _cleanup_heads_ Heads heads = {0};
        int r = app_load_heads(fleet, &heads, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < heads.names.length; i++) {
                r = add_images(fleet, heads.names.items[i], &heads.items[i], images, error);
                if (r < 0)
                        return r;
        }
        return offsite_digest_images(images, digest);
}

/* Fetches the image from another machine unless this one has it. */
static int provide(const Restic *restic, const char *image, Error *error) {
        if (restic_run_faering(restic, (const char *const[]){"containers", "inspect", image, NULL}, NULL, NULL) == 0)
                return 0;
        return restic_run_faering(restic, (const char *const[]){"containers", "pull", image, NULL}, NULL, error);
}

int offsite_save_images(Offsite *offsite, const json_t *snapshots, const char *directory, char **ret_digest,
                        Error *error) {
        _cleanup_string_list_ StringList images = {0}, words = {0};
        json_auto_t *snapshot = NULL;
        char digest[APP_DIGEST_TEXT];
        int r = list_images(offsite->fleet, &images, digest, error);

        if (r < 0 || images.length == 0)
                return r;
        *ret_digest = strdup(digest);
        snapshot = json_pack("{s:s, s:s, s:I, s:s}", "cluster", json_text(offsite->settings, "cluster"), "kind",
                             "images", "at", (json_int_t)offsite_now(), "images", digest);
        if (!*ret_digest || !snapshot || string_list_add(&words, "containers") < 0 ||
            string_list_add(&words, "save") < 0 ||
            string_list_take(&words, str_printf("--output=%s/" OFFSITE_IMAGES_FILE, directory)) < 0 ||
            string_list_add_all(&words, &images) < 0)
                return -ENOMEM;
        if (snapshots_find(snapshots, "images", digest, INT64_MAX))
                return 0;
        for (size_t i = 0; i < images.length; i++) {
                r = provide(&offsite->restic, images.items[i], error);
                if (r < 0)
                        return r;
        }
        r = restic_run_faering(&offsite->restic, (const char *const *)words.items, NULL, error);
        if (r < 0)
                return r;
        r = restic_save(&offsite->restic, snapshot, directory,
                        (const char *const[]){"--force", OFFSITE_IMAGES_FILE, NULL}, error);
        if (r == 0)
                ui_say(offsite->ui, "Saved %zu built image%s\n", images.length, images.length == 1 ? "" : "s");
        return r;
}

static size_t count_missing(const Offsite *offsite, const StringList *images, bool tells) {
        size_t count = 0;

        for (size_t i = 0; i < images->length; i++) {
                if (provide(&offsite->restic, images->items[i], NULL) == 0)
                        continue;
                count++;
                if (tells)
                        ui_complain(offsite->ui,
                                    "warning: the repository lacks the image %s. Deploy its application again",
                                    images->items[i]);
        }
        return count;
}

int offsite_restore_images(Offsite *offsite, const json_t *snapshots, const char *directory, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" OFFSITE_IMAGES_FILE, directory);
        _cleanup_string_list_ StringList images = {0};
        char digest[APP_DIGEST_TEXT];
        const json_t *snapshot;
        size_t missing;
        int r = path ? list_images(offsite->fleet, &images, digest, error) : -ENOMEM;

        if (r < 0)
                return r;
        missing = count_missing(offsite, &images, false);
        if (missing == 0 && images.length > 0)
                ui_say(offsite->ui, "The cluster has all built images, so those in the repository were not read.\n");
        if (missing == 0)
                return 0;
        snapshot = snapshots_find(snapshots, "images", digest, INT64_MAX)
                           ?: snapshots_find(snapshots, "images", NULL, INT64_MAX);
        if (snapshot) {
                r = restic_restore(&offsite->restic, json_text(snapshot, "id"), directory, error)
                            ?: restic_run_faering(&offsite->restic,
                                                  (const char *const[]){"containers", "load", "--input", path, NULL},
                                                  NULL, error);
                if (r < 0)
                        return error_prefix(error, r, "cannot restore the built images");
        }
        missing -= min_of(missing, count_missing(offsite, &images, true));
        if (missing > 0)
                ui_say(offsite->ui, "Restored %zu built image%s.\n", missing, missing == 1 ? "" : "s");
        return 0;
}
