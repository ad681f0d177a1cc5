/*
 * The store's records of applications (docs/formats/applications.md) decide which images are spared. A tag alone cannot: it
 * stays behind on a machine that was off when its version went. So the engine keeps no state for this, and asks each time.
 */
#include "containers/api/images-spared.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/log.h"
#include "base/standby-files.h"
#include "containers/peers/kept-images.h"

typedef struct Question {
        ImagesApi *api;
        HttpRequest *request;
        ImagesMarked done;
        StoreCall *call;
} Question;

/* Spares every image that has a tag of the application, or of any if `app` is NULL. Returns whether there was one. */
static bool spare_tagged(const ImageStore *store, const char *app) {
        bool found = false;
        Image *image;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                for (size_t k = 0; k < image->names.length; k++) {
                        const Slice owner = kept_images_application(image->names.items[k]);

                        if (app ? slice_equals(owner, slice_from(app)) : owner.length > 0)
                                found = image->is_spared = true;
                }
        return found;
}

static void spare_named(const ImageStore *store, const char *name) {
        Image *image;

        if (image_store_find(store, name, &image, NULL) >= 0)
                image->is_spared = true;
}

/* fleet lists the images of the units that this machine stands ready to take over. */
static void spare_for_standby(const ImageStore *store) {
        json_auto_t *images = json_load_file(STANDBY_IMAGES_PATH, 0, NULL);

        for (size_t i = 0; i < json_array_size(images); i++)
                spare_named(store, json_text(json_array_get(images, i), "use"));
}

static void mark(const ImageStore *store, const StoreReply *reply, Error *warning) {
        _cleanup_kept_images_ KeptImages kept = {0};
        const bool is_known =
                (reply->r >= 0 || reply->code == STORE_KEY_NOT_FOUND) && kept_images_read(reply->node, &kept) >= 0;
        Image *image;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                image->is_spared = false;
        spare_for_standby(store);
        /* A machine that has never run the service may have a pulled image without the tag, so its digest counts, too. */
        map_foreach (&kept.by_tag, entry) {
                spare_named(store, ((const KeptImage *)entry->value)->tag);
                spare_named(store, ((const KeptImage *)entry->value)->use);
        }
        for (size_t i = 0; i < kept.unreadable.length; i++)
                if (spare_tagged(store, kept.unreadable.items[i]))
                        log_warning("the store's records of %s cannot be read, so a prune spares all of its images",
                                    kept.unreadable.items[i]);
        for (size_t i = 0; i < kept.locked.length; i++)
                (void)spare_tagged(store, kept.locked.items[i]);
        if (!is_known && spare_tagged(store, NULL))
                (void)error_set(warning, -EAGAIN,
                                "all images of applications are spared, because the store cannot say which versions "
                                "are kept (%.200s). Try again when it works, or remove images with \"docker rmi\"",
                                reply->r < 0 ? reply->error.text : "out of memory");
}

static void on_gone(HttpRequest *request) {
        Question *question = http_request_data(request);

        (void)store_call_cancel(question->call);
        free(question);
}

static void on_replied(void *userdata, const StoreReply *reply) {
        _cleanup_free_ Question *question = userdata;
        Error warning = ERROR_NONE;

        http_request_set_gone(question->request, NULL, false);
        mark(question->api->store, reply, &warning);
        question->done(question->api, question->request, &warning);
}

void images_mark_spared(ImagesApi *api, HttpRequest *request, ImagesMarked done) {
        /* The store of a machine that has just come back may be behind, so a majority must answer. */
        const StoreRequest ask = {.verb = STORE_GET, .key = APPLICATION_RECORDS, .recursive = true, .quorum = true};
        Question *question = malloc(sizeof(*question));

        if (!question) {
                http_respond_text(request, 500, "out of memory\n");
                return;
        }
        *question = (Question){.api = api, .request = request, .done = done};
        http_request_set_data(request, question);
        http_request_set_gone(request, on_gone, false);
        if (!api->peers)
                on_replied(question, &(StoreReply){.r = -ENOTCONN, .error = {"the engine has no --store"}});
        else if (storeclient_send(peers_store(api->peers), &ask, on_replied, question, &question->call) < 0)
                on_replied(question, &(StoreReply){.r = -ENOMEM, .error = {"out of memory"}});
}
