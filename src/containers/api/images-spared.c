/*
 * The store's records of applications (docs/formats/applications.md) decide which images are spared. A tag alone cannot: it
 * stays behind on a machine that was off when its version went. So the engine keeps no state for this, and asks each time.
 */
#include "containers/api/images-spared.h"

#include <errno.h>
#include <jansson.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/log.h"
#include "storeclient/storeclient.h"

#define TAG_PREFIX APPLICATION_REGISTRY "/app:"

enum { RECORD_FORMAT = 1 };

typedef struct Question {
        ImagesApi *api;
        HttpRequest *request;
        ImagesMarked done;
        StoreCall *call;
} Question;

/* Returns NULL if there is no such node. `parent` may be NULL. */
static const StoreNode *find_child(const StoreNode *parent, const char *name) {
        for (size_t i = 0; parent && i < parent->node_count; i++)
                if (str_equals(store_node_name(&parent->nodes[i]), name))
                        return &parent->nodes[i];
        return NULL;
}

/* Returns NULL if the record is missing, damaged, or of a later release. */
static json_t *parse_record(const StoreNode *node) {
        json_auto_t *record = node && node->value ? json_loads(node->value, 0, NULL) : NULL;

        return json_int(record, "format") == RECORD_FORMAT ? take_ptr(record) : NULL;
}

/* Spares every image that has a tag of the application, or of any if `app` is NULL. Returns whether there was one. */
static bool spare_tagged(const ImageStore *store, const char *app) {
        bool found = false;
        Image *image;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                for (size_t k = 0; k < image->names.length; k++) {
                        const char *name = image->names.items[k];

                        if (!str_starts_with(name, TAG_PREFIX))
                                continue;
                        name += strlen(TAG_PREFIX);
                        if (!app || slice_equals((Slice){name, strcspn(name, ".")}, slice_from(app)))
                                found = image->is_spared = true;
                }
        return found;
}

/* A machine that has never run the service may have a pulled image without the tag, so its digest counts, too. Returns false
 * if the version cannot be read. */
static bool spare_version(const ImageStore *store, const StoreNode *versions, const char *app, json_int_t number) {
        static const char *const members[] = {"tag", "use"};
        _cleanup_free_ char *key = str_printf("%s@%lld", app, (long long)number);
        json_auto_t *version = key ? parse_record(find_child(versions, key)) : NULL;
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record)
                for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
                        const char *name =
                                json_string_value(json_object_get(json_object_get(record, "image"), members[i]));
                        Image *image;

                        if (name && image_store_find(store, name, &image, NULL) >= 0)
                                image->is_spared = true;
                }
        return version != NULL;
}

static void spare_application(const ImageStore *store, const StoreNode *versions, const StoreNode *node) {
        const char *app = store_node_name(node);
        json_auto_t *head = parse_record(node);
        const json_t *kept = json_object_get(head, "versions");
        const json_int_t pending = json_int(head, "pending");
        bool is_known = head && (pending == 0 || spare_version(store, versions, app, pending));

        for (size_t i = 0; i < json_array_size(kept); i++)
                is_known &= spare_version(store, versions, app, json_integer_value(json_array_get(kept, i)));
        if (!is_known && spare_tagged(store, app))
                log_warning("the store's records of %s cannot be read, so a prune spares all of its images", app);
}

static void mark(const ImageStore *store, const StoreReply *reply, Error *warning) {
        const StoreNode *heads = find_child(reply->node, "heads"), *locks = find_child(reply->node, "locks");
        Image *image;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                image->is_spared = false;
        for (size_t i = 0; heads && i < heads->node_count; i++)
                spare_application(store, find_child(reply->node, "versions"), &heads->nodes[i]);
        /* A deploy tags its images long before it writes their version. */
        for (size_t i = 0; locks && i < locks->node_count; i++)
                (void)spare_tagged(store, store_node_name(&locks->nodes[i]));
        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND && spare_tagged(store, NULL))
                (void)error_set(warning, reply->r,
                                "all images of applications are spared, because the store cannot say which versions "
                                "are kept (%.200s). Try again when it works, or remove images with \"docker rmi\"",
                                reply->error.text);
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
