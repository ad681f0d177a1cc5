#include "host/update/host.h"

#include <errno.h>
#include <glob.h>

#include "base/json.h"
#include "base/text.h"
#include "cluster/http-link.h"
#include "cluster/rules/paths.h"
#include "host/update/disk.h"
#include "host/update/members.h"
#include "host/update/units.h"
#include "os/file.h"
#include "store/client/node-walk.h"
#include "store/client/wait.h"

#define FLEET_SOCKET "unix:///run/faering/fleet.sock"
#define FLEET_SELF "/faering/v1/machines/self"

/* ---- the store ---- */

/* The certificates of coreos.locksmith, or else those of `faering cluster`. Without any, the system's authorities are
 * only loaded if the endpoint needs them. */
static int open_tls(Host *host, Error *error) {
        const UpdateSettings *settings = &host->settings;
        TlsSettings tls = {.ca_file = settings->etcd_ca_file,
                           .cert_file = settings->etcd_cert_file,
                           .key_file = settings->etcd_key_file};

        if (!tls.ca_file && !tls.cert_file) {
                if (access(MACHINE_KEY, R_OK) == 0)
                        tls = (TlsSettings){.ca_file = MACHINE_AUTHORITY,
                                            .cert_file = MACHINE_CERTIFICATE,
                                            .key_file = MACHINE_KEY};
                else if (!strstr(settings->endpoint ?: "", "https://"))
                        return 0;
        }
        return host->tls ? 0 : tls_context_new(&tls, &host->tls, error);
}

static int open_store(Host *host, Error *error) {
        const UpdateSettings *settings = &host->settings;
        _cleanup_free_ Url *urls = NULL;
        size_t count = 0;
        int r = url_parse_list(settings->endpoint ?: STORECLIENT_LOCAL, 2379, &urls, &count, error);

        if (r >= 0 && urls_have_https(urls, count))
                r = open_tls(host, error);
        if (r < 0)
                return error_prefix(error, r, "coreos.locksmith");
        r = http_storeclient_new(&host->loop, urls, count, &host->store);
        if (r >= 0 && settings->etcd_username)
                r = http_storeclient_set_user(host->store, settings->etcd_username, settings->etcd_password ?: "");
        if (r < 0)
                return error_set_errno(error, r, "cannot create a client for the store");
        http_storeclient_set_tls(host->store, host->tls);
        return 0;
}

/* SYSTEM_KEY_CHANGED: the key is absent, or not as the request expects. *ret is the caller's in every case. */
static int ask_store(Host *host, const StoreRequest *request, StoreReply *ret, Error *error) {
        int r = host->store ? 0 : open_store(host, error);

        if (r < 0)
                return r;
        r = storeclient_wait(&host->loop, host->store, request, ret);
        if (ret->code == STORE_KEY_NOT_FOUND || ret->code == STORE_COMPARE_FAILED || ret->code == STORE_KEY_EXISTS)
                return SYSTEM_KEY_CHANGED;
        return r < 0 ? error_set(error, r, "cannot use the store: %s", ret->error.text) : 0;
}

static int get_key(System *system, const char *key, Buffer *value, uint64_t *ret_index, Error *error) {
        const StoreRequest request = {.verb = STORE_GET, .key = key, .quorum = true};
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = ask_store(container_of(system, Host, system), &request, &reply, error);

        *ret_index = reply.node ? reply.node->modified : 0;
        if (reply.node && value && buffer_append_string(value, reply.node->value ?: "") < 0)
                return error_set_errno(error, -ENOMEM, "cannot read the store's answer");
        return min_of(r, 0);
}

static int swap_key(System *system, const char *key, const char *value, uint64_t index, Error *error) {
        const StoreRequest request = {.verb = value ? STORE_SET : STORE_DELETE,
                                      .key = key,
                                      .value = value,
                                      .prev_index = index,
                                      .exist = index ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT};
        _cleanup_store_reply_ StoreReply reply = {0};

        return ask_store(container_of(system, Host, system), &request, &reply, error);
}

int host_list_keys(Host *host, const char *folder, json_t **ret, Error *error) {
        const StoreRequest request = {
                .verb = STORE_GET, .key = folder, .quorum = true, .recursive = true, .sorted = true};
        _cleanup_store_reply_ StoreReply reply = {0};
        json_auto_t *keys = json_object();
        const StoreNode *node;
        StoreNodeWalk walk;
        int r;

        if (!keys)
                return error_set_errno(error, -ENOMEM, "cannot list %s", folder);
        r = ask_store(host, &request, &reply, error);
        if (r < 0)
                return r;
        store_node_walk_begin(&walk, reply.node ?: &(StoreNode){0});
        while ((node = store_node_walk_next(&walk)))
                if (node->value && json_object_set_new(keys, node->key, json_string(node->value)) < 0)
                        return error_set_errno(error, -ENOMEM, "cannot list %s", folder);
        *ret = take_ptr(keys);
        return 0;
}

/* Without its fleet, a machine serves no mirror. */
static void find_lone_mirror(const Host *host, Voters *voters) {
        _cleanup_http_link_ HttpLink link = {0};
        json_auto_t *machine = NULL;

        if (http_link_open(&link, host->settings.fleet ?: FLEET_SOCKET, NULL, NULL) >= 0 &&
            http_link_do(&link, "GET", FLEET_SELF, NULL, &machine, NULL) >= 0)
                TEXT_COPY(voters->lone_mirror, json_item(json_object_get(machine, "loneMirrors"), 0));
}

static int count_voters(System *system, Voters *ret, Error *error) {
        Host *host = container_of(system, Host, system);
        int r = open_tls(host, error);

        if (r < 0)
                return r;
        r = members_count_voters(host->tls, ret, error);
        if (r >= 0 && ret->votes)
                find_lone_mirror(host, ret);
        return r;
}

/* ---- fleet ---- */

static bool has_units_to_wait_for(const json_t *machine) {
        const json_t *unit;
        size_t i;

        json_array_foreach (json_object_get(machine, "left"), i, unit)
                if (json_flag(unit, "home"))
                        return true;
        return json_array_size(json_object_get(machine, "ending")) > 0;
}

static int drain(System *system, bool on, Error *error) {
        const Host *host = container_of(system, Host, system);
        _cleanup_http_link_ HttpLink link = {0};
        json_auto_t *machine = NULL;
        Daemon fleet;
        int r = http_link_open(&link, host->settings.fleet ?: FLEET_SOCKET, NULL, error);

        if (r >= 0)
                r = http_link_do(&link, "GET", FLEET_SELF, NULL, &machine, error);
        if (r >= 0 && on && json_flag(machine, "rebooting"))
                return has_units_to_wait_for(machine) ? UNITS_BUSY : UNITS_DONE;
        if (r >= 0)
                r = http_link_do(&link, "PUT", FLEET_SELF, on ? "{\"rebooting\":true}" : "{\"rebooting\":false}", NULL,
                                 error);
        if (r >= 0)
                return on ? UNITS_BUSY : UNITS_DONE;
        /* A fleet that has crashed may be back in a second, and its units still run: a drain waits for it. */
        if (units_read_daemons(&daemon_units[DAEMON_FLEET], 1, &fleet, NULL) >= 0 &&
            (fleet.state == DAEMON_OFF || (!on && fleet.state == DAEMON_FAILING)))
                return UNITS_NO_FLEET;
        return error_prefix(error, r, "waiting for this machine's fleet");
}

/* ---- the whole ---- */

static void survey(System *system, Baseline *baseline) {
        Daemon daemons[DAEMONS];

        if (units_read_daemons(daemon_units, DAEMONS, daemons, NULL) >= 0)
                for (size_t i = 0; i < DAEMONS; i++)
                        baseline->daemons[i] = daemons[i].state;
        if (system->has_cluster)
                members_survey(baseline);
        else
                baseline->n_peers = 0;
}

static const SystemOps host_ops = {
        .read_entries = disk_read_entries,
        .rename_entry = disk_rename_entry,
        .read_history = disk_read_history,
        .write_history = disk_write_history,
        .read_phase = disk_read_phase,
        .write_phase = disk_write_phase,
        .get_key = get_key,
        .swap_key = swap_key,
        .count_voters = count_voters,
        .survey = survey,
        .drain = drain,
        .stop_units = units_stop_fleet,
        .start_units = units_start_fleet,
        .reboot = units_reboot,
};

/* A store that is down still counts: best-effort must not skip the lock just when the cluster is in trouble. */
static bool has_store(void) {
        _cleanup_(globfree) glob_t data = {0};
        Daemon store;

        return access(MACHINE_CERTIFICATE, F_OK) == 0 || glob(MACHINE_STORE_DATA "/*", 0, NULL, &data) == 0 ||
               units_read_daemons(&daemon_units[DAEMON_STORE], 1, &store, NULL) < 0 || store.state != DAEMON_OFF;
}

int host_open(Host *host, int argc, char **argv, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        System *system = &host->system;
        Slice id;
        int r = uv_loop_init(&host->loop);

        if (r < 0)
                return error_set_errno(error, r, "cannot make an event loop");
        *system = (System){.ops = &host_ops, .version = disk_read_version()};
        r = update_settings_load(&host->settings, argc, argv, error);
        if (r >= 0)
                r = file_read("/etc/machine-id", FILE_PIECE, &text, error);
        if (r < 0)
                return r;
        id = slice_trim(buffer_slice(&text));
        if (id.length != sizeof(system->id) - 1)
                return error_set(error, -EINVAL, "/etc/machine-id holds no ID; run systemd-machine-id-setup");
        memcpy(system->id, id.data, id.length);
        (void)gethostname(system->name, sizeof(system->name));
        system->has_cluster = host->settings.endpoint || has_store();
        return 0;
}

void host_close(Host *host) {
        if (!host->system.ops)
                return;
        (void)http_storeclient_free(host->store);
        (void)uv_run(&host->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&host->loop);
        (void)tls_context_free(host->tls);
        update_settings_deinit(&host->settings);
}
