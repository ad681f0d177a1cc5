/*
 * Nobody leads. Each engine that serves images announces which of the kept ones it has, and follows the announcements of
 * the others. They run out when a machine dies, and the next engine in the order of kept-images.h then fetches what has
 * too few holders. A third copy does no harm, and goes with its version.
 */
#include "containers/peers/custodian.h"

#include <unistd.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/vote-only.h"
#include "containers/peers/announcement.h"
#include "containers/peers/follower.h"
#include "containers/peers/kept-images.h"

#define ENGINE_KEYS "/_faering/containers"

#define SETTLE (2 * USEC_PER_SEC) /* for the others to announce what they have */
#define RETRY (15 * USEC_PER_SEC)
#define COLLECT_FIRST USEC_PER_SEC
#define COLLECT_MAX (600 * USEC_PER_SEC)

enum { LOOK_MSEC = 1000 }; /* images are loaded and removed without a word to this file */

/* An image with too few holders that this machine lacks. */
typedef struct Want {
        char *tag;
        Usec due;
        unsigned holders; /* when the last attempt failed */
        char *problem;    /* of that attempt; NULL: there was none */
} Want;

struct Custodian {
        CustodianOptions options;
        Follower records, others;
        Announcement own;
        uv_timer_t look;
        KeptImages kept;
        json_t *holders; /* machine → the record of another engine */
        Map wants;       /* tag → Want */
        Usec collect_pause;

        /* The one fetch under way: */
        char *fetching;
        PeersQuery *query;
        ImageJob *job;

        bool is_closing;
        unsigned open; /* handles and the job, while it closes */
};

static void want_free(Want *want) {
        free(want->tag);
        free(want->problem);
        free(want);
}

static void forget_wants(Map *wants) {
        map_foreach (wants, entry)
                want_free(entry->value);
        map_deinit(wants);
}

static void release(Custodian *custodian) {
        if (--custodian->open > 0)
                return;
        kept_images_deinit(&custodian->kept);
        forget_wants(&custodian->wants);
        json_decref(custodian->holders);
        free(custodian->fetching);
        free(custodian);
}

/* ---- fetching ---- */

static void look(Custodian *custodian);

static void on_fetched(void *userdata, int r, const Error *error, Image *image) {
        Custodian *custodian = userdata;
        _cleanup_free_ char *tag = take_ptr(custodian->fetching), *text = NULL;
        Want *want = map_get(&custodian->wants, slice_from(tag));

        (void)image;
        custodian->job = NULL;
        if (custodian->is_closing) {
                release(custodian);
                return;
        }
        if (r >= 0)
                text = str_printf("fetched %s, which too few machines had", tag);
        else if (want && !want->problem)
                text = str_printf("cannot fetch %s, which too few machines have: %s", tag, error->text);
        if (text)
                custodian->options.note(text);
        if (r < 0 && want) {
                free(want->problem);
                want->problem = strdup(error->text);
                want->holders = kept_images_count_holders(custodian->holders, tag);
                want->due = clock_monotonic() + RETRY;
        }
        look(custodian);
}

static void on_peers(void *userdata, const StringList *urls) {
        static const ImageJobEvents events = {.done = on_fetched};
        Custodian *custodian = userdata;
        const KeptImage *image = map_get(&custodian->kept.by_tag, slice_from(custodian->fetching));
        const PullOptions options = {.name = custodian->fetching,
                                     .platform = image ? image->platform : NULL,
                                     .peers = urls,
                                     .certificates = custodian->options.certificates};
        Error error = ERROR_NONE;
        const int r =
                image_pull_start(custodian->options.images, &options, &events, custodian, &custodian->job, &error);

        custodian->query = NULL;
        if (r < 0)
                on_fetched(custodian, r, &error, NULL);
}

static void fetch(Custodian *custodian, const char *tag) {
        custodian->fetching = strdup(tag);
        if (custodian->fetching)
                custodian->query = peers_find(custodian->options.peers, on_peers, custodian);
        if (!custodian->query)
                free(take_ptr(custodian->fetching));
}

/* Moves the image's entry from the custodian to `wants`, or makes one. NULL without memory. */
static Want *keep_wanting(Custodian *custodian, const char *tag, Map *wants) {
        Want *want = map_remove(&custodian->wants, slice_from(tag));

        if (!want) {
                want = calloc(1, sizeof(*want));
                if (!want)
                        return NULL;
                *want = (Want){.tag = strdup(tag), .due = clock_monotonic() + SETTLE};
        }
        if (want->tag && map_put(wants, slice_from(want->tag), want, NULL) >= 0)
                return want;
        want_free(want);
        return NULL;
}

/* Returns what is to be announced of an image that this machine lacks, or NULL. */
static json_t *look_at_missing(Custodian *custodian, const KeptImage *image, Map *wants) {
        const unsigned holders = kept_images_count_holders(custodian->holders, image->tag);
        const Want *want = holders < KEPT_HOLDERS ? keep_wanting(custodian, image->tag, wants) : NULL;
        bool is_due;

        if (!want)
                return NULL;
        is_due = clock_monotonic() >= want->due || (want->problem && holders > want->holders);
        if (is_due && !custodian->fetching && custodian->others.is_current &&
            (want->problem || kept_images_is_turn_of(custodian->holders, image->tag, custodian->options.machine)))
                fetch(custodian, image->tag);
        return want->problem ? json_pack("{s:s}", "problem", want->problem) : NULL;
}

/* A cluster without such images has no announcement. Nor has a machine that only votes, so it never is its turn. */
static void look(Custodian *custodian) {
        json_auto_t *images = json_object(),
                    *record = json_pack("{s:i, s:O}", "format", KEPT_HOLDERS_FORMAT, "images", images);
        _cleanup_free_ char *text = NULL;
        const bool only_votes = access(VOTE_ONLY_MARK_PATH, F_OK) == 0;
        bool has_any = false;
        Map wants = {0};

        map_foreach (&custodian->kept.by_tag, entry) {
                const KeptImage *image = entry->value;
                json_t *told;
                Image *here;

                if (!kept_image_is_in_no_registry(image))
                        continue;
                has_any = true;
                if (only_votes)
                        break;
                told = image_store_find(custodian->options.images, image->tag, &here, NULL) >= 0
                               ? json_pack("{s:b}", "has", true)
                               : look_at_missing(custodian, image, &wants);
                (void)json_object_set_new(told, "services", json_from_list(&image->services));
                if (told)
                        (void)json_object_set_new(images, image->tag, told);
        }
        forget_wants(&custodian->wants);
        custodian->wants = wants;
        text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
        if (text)
                (void)announcement_set(&custodian->own, has_any && !only_votes ? text : NULL);
        if (!has_any)
                (void)uv_timer_stop(&custodian->look);
}

static void on_look(uv_timer_t *timer) {
        look(timer->data);
}

/* ---- removing ---- */

/* A command removes them on all machines that are on, unless a container is still in the way. Returns whether any stays. */
static bool collect(const Custodian *custodian) {
        _cleanup_string_list_ StringList tags = {0}, removed = {0};
        ImageStore *store = custodian->options.images;
        const KeptImages *kept = &custodian->kept;
        const Image *image;
        bool stays = false;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                for (size_t k = 0; k < image->names.length; k++) {
                        _cleanup_free_ char *app = slice_dup(kept_images_application(image->names.items[k]));

                        if (app && string_list_contains(&kept->removed, app))
                                stays |= string_list_contains(&kept->locked, app) ||
                                         string_list_add(&tags, image->names.items[k]) < 0;
                }
        for (size_t i = 0; i < tags.length; i++)
                stays |= image_store_remove(store, tags.items[i], (ImageRemoval){0}, &removed, NULL) < 0;
        return stays;
}

/* ---- the store ---- */

static void on_records(void *userdata, const StoreNode *node) {
        Custodian *custodian = userdata;
        KeptImages kept = {0};

        if (kept_images_read(node, &kept) < 0) {
                kept_images_deinit(&kept);
                follower_read_again(&custodian->records, RETRY);
                return;
        }
        kept_images_deinit(&custodian->kept);
        custodian->kept = kept;
        custodian->collect_pause =
                collect(custodian) ? min_of(max_of(2 * custodian->collect_pause, COLLECT_FIRST), COLLECT_MAX) : 0;
        if (custodian->collect_pause > 0)
                follower_read_again(&custodian->records, custodian->collect_pause);
        if (custodian->options.machine)
                (void)uv_timer_start(&custodian->look, on_look, 0, LOOK_MSEC);
}

static bool head_matters(void *userdata, const StoreNode *node) {
        const Custodian *custodian = userdata;
        json_auto_t *head = json_loads(node->value ? node->value : "", 0, NULL);

        return custodian->options.machine || json_flag(head, "removed");
}

/* An engine that ends takes its address away at once, and its record counts no longer. Nor does that of a later release. */
static void on_others(void *userdata, const StoreNode *node) {
        const StoreNode *records = store_node_child(node, "holders"), *servers = store_node_child(node, "images");
        Custodian *custodian = userdata;

        (void)json_object_clear(custodian->holders);
        for (size_t i = 0; records && i < records->node_count; i++) {
                const char *machine = store_node_name(&records->nodes[i]), *text = records->nodes[i].value;
                json_auto_t *record = json_loads(text ? text : "", 0, NULL);

                if (json_int(record, "format") == KEPT_HOLDERS_FORMAT && store_node_child(servers, machine) &&
                    !str_equals(machine, custodian->options.machine))
                        (void)json_object_set(custodian->holders, machine, record);
        }
}

Custodian *custodian_new(uv_loop_t *loop, const CustodianOptions *options) {
        static const FollowerSpec records = {APPLICATION_RECORDS, APPLICATION_RECORDS "/heads", on_records,
                                             head_matters};
        static const FollowerSpec others = {ENGINE_KEYS, ENGINE_KEYS, on_others, NULL};
        StoreClient *client = peers_store(options->peers);
        Custodian *custodian = calloc(1, sizeof(*custodian));

        if (!custodian)
                return NULL;
        *custodian = (Custodian){.options = *options, .holders = json_object(), .open = 1};
        follower_init(&custodian->records, loop, client, &records, custodian);
        if (!options->machine)
                return custodian;
        follower_init(&custodian->others, loop, client, &others, custodian);
        announcement_init(&custodian->own, loop, client, str_printf(APPLICATION_IMAGE_HOLDERS "/%s", options->machine));
        (void)uv_timer_init(loop, &custodian->look);
        custodian->look.data = custodian;
        uv_unref((uv_handle_t *)&custodian->look);
        custodian->open += 3;
        return custodian;
}

static void on_closed(uv_handle_t *handle) {
        release(handle->data);
}

Custodian *custodian_free(Custodian *custodian) {
        if (!custodian)
                return NULL;
        custodian->is_closing = true;
        if (custodian->query)
                peers_query_cancel(custodian->query);
        if (custodian->job) {
                custodian->open++;
                image_job_cancel(custodian->job);
        }
        follower_close(&custodian->records, on_closed, custodian);
        if (!custodian->options.machine)
                return NULL;
        follower_close(&custodian->others, on_closed, custodian);
        announcement_close(&custodian->own, on_closed, custodian);
        uv_close((uv_handle_t *)&custodian->look, on_closed);
        return NULL;
}
