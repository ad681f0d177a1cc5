/*
 * Nobody leads. Each engine that serves images announces which of the kept ones it has, and follows the announcements of
 * the others. They run out when a machine dies, and the next engine in the order of holders.h then fetches what has
 * too few holders. A third copy does no harm, and goes with its version.
 *
 * An engine that is short of room announces that, and gives an image up only after it has read its own announcement back.
 * So two engines never both rely on the other's copy.
 */
#include "containers/peers/image-replication.h"

#include <errno.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/vote-only.h"
#include "containers/peers/announcement.h"
#include "containers/peers/eviction.h"
#include "containers/peers/follower.h"

#define ENGINE_KEYS "/_faering/containers"

#define SETTLE (2 * USEC_PER_SEC) /* for the others to announce what they have */
#define RETRY (15 * USEC_PER_SEC)
#define RETRY_MAX (3600 * USEC_PER_SEC) /* a registry may count each attempt against a quota */
#define COLLECT_FIRST USEC_PER_SEC
#define COLLECT_MAX (600 * USEC_PER_SEC)

enum { LOOK_MSEC = 1000 }; /* images are loaded and removed without a word to this file */

/* An image with too few holders that this machine lacks. */
typedef struct Want {
        char *tag;
        Usec due;
        Usec pause; /* after the last attempt that may have asked the registry */

        /* Of the last attempt: */
        unsigned holders;
        uint64_t room; /* at its beginning */
        bool lacked_room;
        char *problem; /* NULL: none has failed */
} Want;

typedef enum Room { ROOM_ENOUGH, ROOM_SHORT, ROOM_SHORT_ANNOUNCED } Room;

struct ImageReplication {
        ImageReplicationOptions options;
        Follower records, others;
        Announcement own;
        uv_timer_t look;
        KeptImages kept;
        Holders holders;
        Map wants; /* tag → Want */
        Usec collect_pause;
        Room room;
        Usec eviction_due;

        /* The one fetch under way: */
        char *fetching;
        bool may_ask_registry;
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

static void release(ImageReplication *replication) {
        if (--replication->open > 0)
                return;
        kept_images_deinit(&replication->kept);
        forget_wants(&replication->wants);
        json_decref(replication->holders.others);
        free(replication->fetching);
        free(replication);
}

static uint64_t room_beyond(const ImageReplication *replication, DiskMargin margin) {
        return disk_room_beyond(image_store_content(replication->options.images)->directory, margin);
}

/* ---- fetching ---- */

static void look(ImageReplication *replication);

static DiskMargin margin_for(const KeptImage *image) {
        if (!kept_image_is_in_use(image))
                return DISK_MARGIN_AMPLE;
        return kept_image_is_in_no_registry(image) ? DISK_MARGIN_RESERVE : DISK_MARGIN_COPIES;
}

/* The want outlasts a success that has brought another architecture's image. */
static void note_attempt(Want *want, bool may_have_asked_registry, int r, const Error *error) {
        free(want->problem);
        want->problem = r < 0 ? strdup(error->text) : NULL;
        want->lacked_room = r == -ENOSPC;
        if (may_have_asked_registry)
                want->pause = min_of(max_of(2 * want->pause, RETRY), RETRY_MAX);
        want->due = clock_monotonic() + (may_have_asked_registry ? want->pause : RETRY);
}

static void on_fetched(void *userdata, int r, const Error *error, Image *image) {
        ImageReplication *replication = userdata;
        _cleanup_free_ char *tag = take_ptr(replication->fetching), *text = NULL;
        Want *want = map_get(&replication->wants, slice_from(tag));

        (void)image;
        replication->job = NULL;
        if (replication->is_closing) {
                release(replication);
                return;
        }
        if (r >= 0)
                text = str_printf("fetched %s, which too few machines had", tag);
        else if (want && !want->problem)
                text = str_printf("cannot fetch %s, which too few machines have: %s", tag, error->text);
        if (text)
                replication->options.note(text);
        if (want)
                note_attempt(want, replication->may_ask_registry, r, error);
        look(replication);
}

static int start_pull(ImageReplication *replication, const StringList *urls, Error *error) {
        static const ImageJobEvents events = {.done = on_fetched};
        const KeptImage *image = map_get(&replication->kept.by_tag, slice_from(replication->fetching));
        PullOptions options = {.peers = urls, .certificates = replication->options.certificates, .lends = true};
        Image *here;

        if (!image)
                return error_set(error, -ENOENT, "its version is no longer kept");
        options.name = image->use;
        options.platform = image->platform;
        options.margin = margin_for(image);
        if (!kept_image_is_in_no_registry(image)) {
                options.pin.tag = image->tag;
                options.pin.skips_registry = !replication->may_ask_registry;
                options.pin.takes_foreign = holders_count_all(&replication->holders, image) < HOLDERS_WANTED &&
                                            image_store_find(replication->options.images, image->tag, &here, NULL) < 0;
        }
        return image_pull_start(replication->options.images, &options, &events, replication, &replication->job, error);
}

static void on_peers(void *userdata, const StringList *urls) {
        ImageReplication *replication = userdata;
        Error error = ERROR_NONE;
        const int r = start_pull(replication, urls, &error);

        replication->query = NULL;
        if (r < 0)
                on_fetched(replication, r, &error, NULL);
}

static void fetch(ImageReplication *replication, const KeptImage *image, Want *want) {
        want->holders = holders_count_all(&replication->holders, image);
        want->room = room_beyond(replication, margin_for(image));
        replication->may_ask_registry =
                !kept_image_is_in_no_registry(image) && holders_count_alike(&replication->holders, image) == 0;
        replication->fetching = strdup(image->tag);
        if (replication->fetching)
                replication->query = peers_find(replication->options.peers, on_peers, replication);
        if (!replication->query)
                free(take_ptr(replication->fetching));
}

/* Moves the image's entry from `replication` to `wants`, or makes one. NULL without memory. */
static Want *keep_wanting(ImageReplication *replication, const char *tag, Map *wants) {
        Want *want = map_remove(&replication->wants, slice_from(tag));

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

/* An image that did not fit is not fetched again and again, unless the room has grown by a tenth. */
static bool is_due(const ImageReplication *replication, const KeptImage *image, const Want *want) {
        const Usec now = clock_monotonic();

        if (!want->problem)
                return now >= want->due && holders_is_own_turn(&replication->holders, image);
        if (!want->lacked_room)
                return now >= want->due || holders_count_all(&replication->holders, image) > want->holders;
        if (room_beyond(replication, margin_for(image)) > want->room + want->room / 10)
                return now >= want->due;
        return now >= want->due + RETRY_MAX;
}

static Holding holding_of(const KeptImage *image, const Image *here) {
        if (!here)
                return HOLDING_NONE;
        if (kept_image_is_in_no_registry(image) || *image->platform || str_ends_with(image->use, here->manifest))
                return HOLDING_RIGHT; /* its name stands for one image only */
        return platform_is_foreign(&here->config) ? HOLDING_FOREIGN : HOLDING_RIGHT;
}

/* Fetches the image if that is due, and adds what is to be announced of it to the record. */
static void look_at(ImageReplication *replication, const KeptImage *image, Map *wants, json_t *record) {
        json_auto_t *entry = json_object();
        Image *here = NULL;
        Want *want = NULL;
        Holding holding;

        (void)image_store_find(replication->options.images, image->tag, &here, NULL);
        holding = holding_of(image, here);
        if (holders_lack(&replication->holders, image, holding))
                want = keep_wanting(replication, image->tag, wants);
        if (want && !replication->fetching && replication->others.is_current && is_due(replication, image, want))
                fetch(replication, image, want);

        if (here)
                (void)json_object_update_new(
                        entry, json_pack("{s:b, s:s}", "has", true, "architecture", platform_name_of(&here->config)));
        if (holding == HOLDING_FOREIGN)
                (void)json_object_set_new(entry, "foreign", json_true());
        if (want && want->problem)
                (void)json_object_set_new(entry, "problem", json_string(want->problem));
        if (json_object_size(entry) == 0)
                return;
        (void)json_object_set_new(entry, "services", json_from_list(&image->services));
        (void)json_object_set(json_object_get(record, holders_section(image)), image->tag, entry);
}

/* Locks are not watched, so an image is given up only right after a reading of the records. */
static void look_at_room(ImageReplication *replication, bool announces) {
        if (room_beyond(replication, DISK_MARGIN_COPIES) > 0)
                replication->room = ROOM_ENOUGH;
        else if (!announces)
                replication->room = ROOM_SHORT_ANNOUNCED; /* nobody relies on this machine */
        else if (replication->room == ROOM_ENOUGH)
                replication->room = ROOM_SHORT;
        if (replication->room != ROOM_SHORT_ANNOUNCED || clock_monotonic() < replication->eviction_due ||
            !image_store_is_at_rest(replication->options.images))
                return;
        replication->eviction_due = clock_monotonic() + RETRY;
        follower_read_again(&replication->records, 0);
}

/* A cluster without applications has no announcement. Nor has a machine that only votes, so it never is its turn. */
static void look(ImageReplication *replication) {
        json_auto_t *record = json_pack("{s:i, s:s, s:{}, s:{}}", "format", HOLDERS_FORMAT, "architecture",
                                        replication->holders.architecture, "images", "pinned");
        const bool has_any = replication->kept.by_tag.length > 0;
        const bool announces = has_any && replication->options.machine && access(VOTE_ONLY_MARK_PATH, F_OK) != 0;
        _cleanup_free_ char *text = NULL;
        Map wants = {0};

        /* The images that are in use are fetched first. */
        map_foreach (&replication->kept.by_tag, entry)
                if (announces && kept_image_is_in_use(entry->value))
                        look_at(replication, entry->value, &wants, record);
        map_foreach (&replication->kept.by_tag, entry)
                if (announces && !kept_image_is_in_use(entry->value))
                        look_at(replication, entry->value, &wants, record);
        forget_wants(&replication->wants);
        replication->wants = wants;

        if (has_any)
                look_at_room(replication, announces);
        else
                (void)uv_timer_stop(&replication->look);
        if (replication->room != ROOM_ENOUGH)
                (void)json_object_set_new(record, "short", json_true());
        text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
        if (text)
                (void)announcement_set(&replication->own, announces ? text : NULL);
}

static void on_look(uv_timer_t *timer) {
        look(timer->data);
}

/* ---- removing ---- */

/* A command removes them on all machines that are on, unless a container is still in the way. Returns whether any stays. */
static bool collect(const ImageReplication *replication) {
        _cleanup_string_list_ StringList tags = {0}, removed = {0};
        ImageStore *store = replication->options.images;
        const KeptImages *kept = &replication->kept;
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

/* Removes one tag. The next look tells whether that has made enough room. */
static void evict(ImageReplication *replication) {
        _cleanup_string_list_ StringList removed = {0};
        ImageStore *store = replication->options.images;
        _cleanup_free_ char *text = NULL;
        const char *tag;
        Fallback least;

        if (replication->room != ROOM_SHORT_ANNOUNCED || !replication->others.is_current ||
            !image_store_is_at_rest(store) || room_beyond(replication, DISK_MARGIN_COPIES) > 0)
                return;
        least = room_beyond(replication, DISK_MARGIN_RESERVE) > 0 ? FALLBACK_MACHINE : FALLBACK_REGISTRY;
        tag = eviction_choose(store, &replication->kept, &replication->holders, least);
        if (!tag || image_store_remove(store, tag, (ImageRemoval){0}, &removed, NULL) < 0)
                return;
        replication->eviction_due = 0;
        text = str_printf("removed %s of an earlier version, because the disk is short of room", tag);
        if (text)
                replication->options.note(text);
}

/* ---- the store ---- */

static void on_records(void *userdata, const StoreNode *node) {
        ImageReplication *replication = userdata;
        KeptImages kept = {0};

        if (kept_images_read(node, &kept) < 0) {
                kept_images_deinit(&kept);
                follower_read_again(&replication->records, RETRY);
                return;
        }
        kept_images_deinit(&replication->kept);
        replication->kept = kept;
        replication->collect_pause =
                collect(replication) ? min_of(max_of(2 * replication->collect_pause, COLLECT_FIRST), COLLECT_MAX) : 0;
        if (replication->collect_pause > 0)
                follower_read_again(&replication->records, replication->collect_pause);
        evict(replication);
        (void)uv_timer_start(&replication->look, on_look, 0, LOOK_MSEC);
}

static bool head_matters(void *userdata, const StoreNode *node) {
        const ImageReplication *replication = userdata;
        json_auto_t *head = json_loads(node->value ? node->value : "", 0, NULL);

        return replication->options.machine || replication->kept.by_tag.length == 0 || json_flag(head, "removed");
}

/* An engine that ends takes its address away at once, and its record counts no longer. Nor does that of a later release. */
static void on_others(void *userdata, const StoreNode *node) {
        const StoreNode *records = store_node_child(node, "holders"), *servers = store_node_child(node, "images");
        ImageReplication *replication = userdata;

        (void)json_object_clear(replication->holders.others);
        for (size_t i = 0; records && i < records->node_count; i++) {
                const char *machine = store_node_name(&records->nodes[i]), *text = records->nodes[i].value;
                json_auto_t *record = json_loads(text ? text : "", 0, NULL);

                if (json_int(record, "format") != HOLDERS_FORMAT || !store_node_child(servers, machine))
                        continue;
                if (!str_equals(machine, replication->holders.machine))
                        (void)json_object_set(replication->holders.others, machine, record);
                else if (replication->room == ROOM_SHORT && json_flag(record, "short"))
                        replication->room = ROOM_SHORT_ANNOUNCED;
        }
}

ImageReplication *image_replication_new(uv_loop_t *loop, const ImageReplicationOptions *options) {
        static const FollowerSpec records = {APPLICATION_RECORDS, APPLICATION_RECORDS "/heads", on_records,
                                             head_matters};
        static const FollowerSpec others = {ENGINE_KEYS, ENGINE_KEYS, on_others, NULL};
        const char *machine = options->machine ? options->machine : "";
        StoreClient *client = peers_store(options->peers);
        ImageReplication *replication = calloc(1, sizeof(*replication));

        if (!replication)
                return NULL;
        *replication = (ImageReplication){
                .options = *options, .holders = {json_object(), machine, manifest_architecture()}, .open = 4};
        follower_init(&replication->records, loop, client, &records, replication);
        follower_init(&replication->others, loop, client, &others, replication);
        announcement_init(&replication->own, loop, client, str_printf(APPLICATION_IMAGE_HOLDERS "/%s", machine));
        (void)uv_timer_init(loop, &replication->look);
        replication->look.data = replication;
        uv_unref((uv_handle_t *)&replication->look);
        return replication;
}

static void on_closed(uv_handle_t *handle) {
        release(handle->data);
}

ImageReplication *image_replication_free(ImageReplication *replication) {
        if (!replication)
                return NULL;
        replication->is_closing = true;
        if (replication->query)
                peers_query_cancel(replication->query);
        if (replication->job) {
                replication->open++;
                image_job_cancel(replication->job);
        }
        follower_close(&replication->records, on_closed, replication);
        follower_close(&replication->others, on_closed, replication);
        announcement_close(&replication->own, on_closed, replication);
        uv_close((uv_handle_t *)&replication->look, on_closed);
        return NULL;
}
