/* import: the data of an etcd, out of its files or over its API, as the first member of a new cluster. */
#include <errno.h>
#include <inttypes.h>

#include "base/fleet-keys.h"
#include "base/json-write.h"
#include "base/json.h"
#include "cli/store/new-member.h"
#include "cli/store/store.h"
#include "store/import/etcd-answer.h"
#include "store/import/etcd-data.h"
#include "store/log/data-directory.h"
#include "store/log/disk-directory.h"

#define PEER_URL_DEFAULT "http://localhost:2380"

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404 };

static int complain(const StoreGroup *group, const Error *error) {
        return cli_fail(group->program, "import: %s", error->text[0] ? error->text : "out of memory");
}

/* ---- over the API ---- */

static int ask(StoreGroup *group, const char *url, const char *target, StoreAnswer *ret, Error *error) {
        StoreHttpRequest request = {.method = "GET", .target = target};
        _cleanup_store_failure_ StoreFailure failure = {0};
        int r = store_http_do_at(group->http, url, &request, ret, &failure);

        return r < 0 ? error_set(error, r, "%s", failure.reasons.length > 0 ? failure.reasons.items[0] : "no response")
                     : 0;
}

/* Takes one key with all below it, when it is there. */
static int take_key(StoreGroup *group, const char *url, const char *key, Tree *tree, bool first, Error *error) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_store_answer_ StoreAnswer answer = {0};
        int r;

        (void)buffer_append_string(&target, "/v2/keys");
        (void)url_encode(&target, URL_PATH, slice_from(key));
        (void)buffer_append_string(&target, "?recursive=true&quorum=true");
        r = buffer_string(&target) ? ask(group, url, buffer_string(&target), &answer, error) : -ENOMEM;
        if (r < 0)
                return r;
        if (answer.status == HTTP_NOT_FOUND && !first)
                return 0;
        if (answer.status != HTTP_OK)
                return error_set(error, -EACCES, "%s: HTTP status %u for %s: %s", url, answer.status, key,
                                 answer.body ?: "");
        if (first)
                r = etcd_answer_begin(tree, answer.index);
        return r < 0 ? r : etcd_answer_load((Slice){answer.body, answer.length}, tree, error);
}

/* A fleet with another etcd_key_prefix has announced it. A server that hides the announcements from us has none for us. */
static int take_fleet_prefixes(StoreGroup *group, const char *url, Tree *tree, Error *error) {
        _cleanup_store_answer_ StoreAnswer answer = {0};
        json_auto_t *json = NULL;
        const json_t *node;
        size_t i;
        int r = ask(group, url, "/v2/keys" FLEET_PREFIXES_KEY "?quorum=true", &answer, error);

        if (r < 0 || answer.status != HTTP_OK)
                return r;
        json = json_loadb(answer.body, answer.length, 0, NULL);
        json_array_foreach (json_object_get(json_object_get(json, "node"), "nodes"), i, node) {
                const char *prefix = json_text(node, "value");
                _cleanup_free_ char *key = str_printf("/%s", prefix + strspn(prefix, "/"));

                if (!key)
                        return -ENOMEM;
                r = strstr(key, "/_") ? take_key(group, url, key, tree, false, error) : 0; /* others came with "/" */
                if (r < 0)
                        return r;
        }
        return etcd_answer_load((Slice){answer.body, answer.length}, tree, error); /* for the new store's guard */
}

/* What the API keeps for itself. */
static void tell_left_out(StoreGroup *group, const char *url) {
        _cleanup_store_answer_ StoreAnswer users = {0};
        Error error = ERROR_NONE;
        json_t *json;

        printf("Not copied, because the API does not show it:\n  hidden keys (with a part that starts with \"_\"), "
               "except /_coreos.com, fleet's and those given after the URL\n  the event history: watches with "
               "waitIndex start "
               "now\n");
        if (ask(group, url, "/v2/auth/users", &users, &error) < 0)
                return;
        json = json_loads(users.body ?: "", 0, NULL);
        if (json_array_size(json_object_get(json, "users")) > 0)
                printf("  %zu users with their passwords and roles: create them again, or import the data directory\n",
                       json_array_size(json_object_get(json, "users")));
        json_decref(json);
}

static int read_server(StoreGroup *group, const StoreArguments *arguments, Tree *tree, Error *error) {
        const char *url = arguments->words.items[0];
        int r = store_connect_without_sync(group) == 0 ? 0 : -EINVAL;

        if (r >= 0)
                r = take_key(group, url, "/", tree, true, error);
        if (r >= 0)
                r = take_key(group, url, "/_coreos.com", tree, false, error);
        if (r >= 0)
                r = take_fleet_prefixes(group, url, tree, error);
        for (size_t i = 1; r >= 0 && i < arguments->words.length; i++)
                r = take_key(group, url, arguments->words.items[i], tree, false, error);
        return r < 0 ? r : etcd_answer_end(tree);
}

/* ---- both ---- */

static int write_member(const StoreArguments *arguments, Tree *tree, const EtcdData *data, Error *error) {
        const char *peer_url = arguments->peer_url && *arguments->peer_url ? arguments->peer_url : PEER_URL_DEFAULT;
        _cleanup_(disk_directory_freep) Disk *disk = NULL;
        _cleanup_string_list_ StringList urls = {0};
        _cleanup_buffer_ Buffer attributes = BUFFER_INIT;
        ReplicaConfig config = new_member_config();
        JsonWriter json = json_writer(&attributes);
        int r = string_list_add(&urls, peer_url);

        json_begin_object(&json);
        json_field_strings(&json, "peerURLs", &urls);
        json_end_object(&json);
        if (r < 0 || !buffer_string(&attributes))
                return -ENOMEM;
        r = data_directory_open(arguments->data_dir, arguments->wal_dir, &disk, error);
        return r < 0 ? r
                     : replica_found_with(&config, tree, data->index, data->term, buffer_string(&attributes), disk,
                                          error);
}

static void print_done(const StoreArguments *arguments, const Tree *tree, size_t keys) {
        const char *peer_url =
                arguments->peer_url && *arguments->peer_url ? arguments->peer_url : "http://THIS-MACHINE:2380";

        printf("Copied %zu keys and directories of %s, at index %" PRIu64 ", to %s.\nStart the first member there, "
               "with the addresses of its machine:\n  faering-store --name m1 --data-dir %s --listen-peer-urls %s "
               "--initial-advertise-peer-urls %s \\\n      --listen-client-urls http://0.0.0.0:2379 "
               "--advertise-client-urls http://THIS-MACHINE:2379\nThen, for each other machine:\n  faering store "
               "member add m2 http://OTHER-MACHINE:2380     # prints how to start it\n",
               keys, arguments->words.items[0], tree->index, arguments->data_dir, arguments->data_dir, peer_url,
               peer_url);
        if (!arguments->peer_url)
                printf("With --peer-url, the first member's address need not be changed later with \"faering store "
                       "member update\".\n");
}

static int run(StoreGroup *group, const StoreArguments *arguments) {
        const char *source = arguments->words.length > 0 ? arguments->words.items[0] : NULL;
        EtcdData data = {.index = 1, .term = 1};
        Error error = ERROR_NONE;
        Tree tree;
        int r;

        if (store_check_words(group, arguments, NULL) != 0 || !source)
                return CLI_USAGE;
        if (!arguments->data_dir || !*arguments->data_dir)
                return cli_refuse(group->program, "import needs --data-dir for the new member's data");
        if (tree_init(&tree, NULL) < 0)
                return CLI_FAILED;
        r = strstr(source, "://") ? read_server(group, arguments, &tree, &error)
                                  : etcd_data_read(source, &tree, &data, &error);
        if (r >= 0)
                r = write_member(arguments, &tree, &data, &error);
        if (r >= 0)
                print_done(arguments, &tree, tree_count_keys(&tree));
        if (r >= 0 && strstr(source, "://"))
                tell_left_out(group, source);
        tree_deinit(&tree);
        return r < 0 ? complain(group, &error) : CLI_OK;
}

static const StoreFlag flags[] = {
        {"data-dir", NULL, STORE_FLAG_TEXT, STORE_AT(data_dir), "DIR",
         "data directory of the new member; created if missing", NULL, NULL, NULL},
        {"wal-dir", NULL, STORE_FLAG_TEXT, STORE_AT(wal_dir), "DIR",
         "directory of its log, if "
         "separate",
         NULL, NULL, NULL},
        {"peer-url", NULL, STORE_FLAG_TEXT, STORE_AT(peer_url), "URL",
         "URL at which other members will reach "
         "it",
         NULL, NULL, NULL},
        {0},
};

const StoreCommand store_verb_import = {
        .name = "import",
        .arguments = "DIR|URL [KEY…] --data-dir DIR",
        .summary = "create a cluster with the data of an etcd",
        .example = "import /var/lib/etcd --data-dir /var/lib/faering/store --peer-url http://10.0.0.1:2380",
        .flags = flags,
        .run = run,
};
