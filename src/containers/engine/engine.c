#include "containers/engine/cluster-place.h"
#include "containers/engine/dependents.h"
#include "containers/engine/engine.h"
#include "containers/engine/networks.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <unistd.h>

#include "base/random.h"
#include "os/file.h"
#include "os/machine-state.h"

/* A mark of this state directory, for `docker info`. */
static int read_id(Engine *engine, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/id", engine->settings->state_dir);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint8_t secret[CONTAINER_ID_LENGTH / 2];

        if (!path)
                return -ENOMEM;
        if (file_read(path, 256, &text, NULL) >= 0 && buffer_length(&text) == CONTAINER_ID_LENGTH) {
                (void)snprintf(engine->id, sizeof(engine->id), "%s", buffer_string(&text) ?: "");
                return 0;
        }
        random_secret(secret, sizeof(secret));
        for (size_t i = 0; i < sizeof(secret); i++)
                (void)snprintf(engine->id + 2 * i, 3, "%02x", secret[i]);
        return file_replace(path, 0600, slice_from(engine->id), false, error);
}

/* wireguard-go runs beside the shims. */
static int find_lasting_group(void *userdata, const int **ret_fds, size_t *ret_n, Error *error) {
        Engine *engine = userdata;
        int r = engine_renew_shim_group(engine, error);

        *ret_fds = engine->shim_fds;
        *ret_n = engine->n_shim_fds;
        return r;
}

static int open_cluster_network(Engine *engine, Error *error) {
        const ClusterSettings settings = {.loop = engine->loop,
                                          .first = engine->network,
                                          .state_dir = engine->settings->state_dir,
                                          .note = engine->settings->note,
                                          .find_group = find_lasting_group,
                                          .make_room = cluster_places_make_room,
                                          .reset = cluster_places_reset,
                                          .userdata = engine};

        return engine->network ? cluster_network_new(&settings, &engine->cluster, error) : 0;
}

static void on_image_event(void *engine, const char *action, const char *id, json_t *attributes) {
        engine_emit_event(engine, "image", action, id, attributes);
}

int container_engine_new(uv_loop_t *loop, const EngineSettings *settings, ImageStore *images, Engine **ret, Error *error) {
        Engine *engine = calloc(1, sizeof(*engine));
        Error trouble = ERROR_NONE;
        int r;

        if (!engine)
                return error_set_errno(error, -ENOMEM, "cannot begin");
        engine->loop = loop;
        engine->settings = settings;
        engine->images = images;
        image_store_observe(images, on_image_event, engine);
        list_init(&engine->listeners);
        list_init(&engine->sessions);
        *ret = engine; /* the caller frees it also when this fails */
        r = container_check_versions(settings->state_dir, error);
        if (r >= 0)
                r = networks_load(engine, error);
        if (r < 0)
                return r;
        r = file_make_folder(settings->state_dir, 0711, error);
        if (r >= 0)
                r = file_make_folder(settings->run_dir, 0700, error);
        if (r >= 0)
                r = engine_close_volumes(engine, error);
        if (r >= 0)
                r = read_id(engine, error);
        if (r >= 0)
                r = engine_look_at_host(engine, error);
        if (r >= 0 && !settings->no_network)
                r = networks_start_first(engine, error) ?: open_cluster_network(engine, error);
        if (r >= 0)
                networks_start(engine);
        if (r >= 0)
                r = engine_recover(engine, error);
        if (r >= 0 && dependents_start(&trouble) < 0)
                settings->note(trouble.text);
        return r;
}

bool engine_is_settled(const Engine *engine) {
        return engine->unsettled == 0;
}

/* The runtime makes our folder in more hierarchies than we use ourselves; those with containers of others in them
 * stay. */
static void remove_cgroup_folders(void) {
        static const char *const patterns[] = {"/sys/fs/cgroup/*/faering-containers",
                                               "/sys/fs/cgroup/faering-containers"};
        glob_t found;

        for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
                if (glob(patterns[i], GLOB_NOSORT, NULL, &found) != 0)
                        continue;
                for (size_t k = 0; k < found.gl_pathc; k++)
                        (void)rmdir(found.gl_pathv[k]);
                globfree(&found);
        }
}

static bool anything_runs(const Engine *engine) {
        map_foreach (&engine->by_id, entry)
                if (container_is_alive(entry->value))
                        return true;
        return false;
}

static void close_now(Engine *engine) {
        bool runs = anything_runs(engine);

        engine->stopping = true;
        engine->mender = mender_free(engine->mender);
        start_trial_close(engine);
        execs_close(engine);
        attach_close_all(&engine->sessions);
        map_foreach (&engine->by_id, entry)
                container_free(entry->value);
        networks_close(engine, !runs);
        engine->cluster = cluster_network_free(engine->cluster);
        engine->network = container_network_free(engine->network, !runs);
        for (size_t i = 0; i < engine->n_shim_fds; i++)
                (void)close(engine->shim_fds[i]);
        engine->n_shim_fds = 0;
        if (!runs)
                (void)cgroup_remove(&engine->shim_group);
        cgroup_deinit(&engine->shim_group);
        cgroup_root_close(&engine->cgroups);
        if (!runs)
                remove_cgroup_folders();
        map_deinit(&engine->by_id);
        map_deinit(&engine->by_name);
        map_deinit(&engine->execs);
}

static bool any_is_running(const Engine *engine) {
        map_foreach (&engine->by_id, entry)
                if (container_is_running(entry->value))
                        return true;
        return false;
}

static void on_one_ended(Engine *engine) {
        if (any_is_running(engine))
                return;
        engine->one_ended = NULL;
        close_now(engine);
}

void engine_close(Engine *engine) {
        if (!any_is_running(engine) || !machine_goes_down()) {
                close_now(engine);
                return;
        }
        engine->ending = true;
        engine->one_ended = on_one_ended;
        map_foreach (&engine->by_id, entry)
                if (container_is_running(entry->value))
                        container_send_stop(entry->value, ENGINE_LAST_SEC, 0);
}

Engine *container_engine_free(Engine *engine) {
        if (!engine)
                return NULL;
        for (size_t i = 0; i < engine->n_events; i++)
                free(engine->events[i].json);
        cgroup_gate_deinit(&engine->cgroup_gate);
        free(engine->runtime);
        free(engine->runtime_name);
        free(engine->runtime_version);
        free(engine->init_program);
        free(engine->hide);
        free(engine->runtime_root);
        free(engine->checks_folder);
        free(engine);
        return NULL;
}
