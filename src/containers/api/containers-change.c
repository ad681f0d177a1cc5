/* POST and DELETE /containers/…: what changes a container. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "base/unit-clients.h"
#include "containers/api/keep.h"
#include "containers/image/foreign.h"
#include "containers/image/manifest.h"

/* The first warning is dockerd's. */
static void warn_of_foreign_image(const Container *container, bool has_platform, StringList *warnings) {
        const ImageConfig *image = foreign_image_find(container->engine->images, container->image_id);
        char *reason = image ? foreign_image_explain(container->engine->images, container->image_id) : NULL;

        if (image && !has_platform)
                (void)string_list_take(warnings, str_printf("The requested image's platform (linux/%s) does not match the detected host "
                                                            "platform (linux/%s) and no specific platform was requested",
                                                            platform_name_of(image), manifest_architecture()));
        if (reason)
                (void)string_list_take(warnings, reason);
}

void api_container_create(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_free_ char *name = api_query(request, "name"), *platform = api_query(request, "platform");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        _cleanup_string_list_ StringList warnings = {0};
        json_t *body = api_body(request);
        Error error = ERROR_NONE;
        Container *container;
        int r;

        (void)argument;
        if (!body)
                return;
        spec_respell(body);
        spec_discard_limits(json_object_get(body, "HostConfig"), api->engine->host.cgroup_abilities, &warnings);
        r = engine_create(api->engine, name && name[0] ? name : NULL, platform, body, &container, &error);
        json_decref(body);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        if (api_minor_version(request) < 44)
                container_leave_submounts_writable(container);
        json_begin_object(&json);
        json_field_string(&json, "Id", container->id);
        if (container->spec.network == NETWORK_HOST && container->spec.n_ports > 0)
                (void)string_list_add(&warnings, "Published ports are discarded when using host network mode");
        if (container->spec.memory == 0 && container->spec.no_oom_kill)
                (void)string_list_add(&warnings, "OOM killer is disabled for the container, but no memory limit is "
                                                 "set, this can result in the system running out of resources.");
        warn_of_foreign_image(container, platform && platform[0], &warnings);
        ulimits_warn(&container->spec, &api->engine->host.ceilings, &warnings);
        json_field_strings(&json, "Warnings", &warnings);
        json_end_object(&json);
        engine_save_new(container, api_call_with_body(request, 201, &text));
}

void api_container_start(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        EngineCall *call = container ? api_call(request, 204) : NULL;

        if (call)
                engine_start(container, call);
}

/* `what` comes before the reason. */
static int query_signal(HttpRequest *request, const char *what, int *ret) {
        _cleanup_free_ char *text = api_query(request, "signal");
        char message[320];

        if (!text || !text[0] || signal_parse(text, ret) >= 0)
                return 0;
        (void)snprintf(message, sizeof(message), "%.200sinvalid signal: %.64s", what, text);
        api_fail(request, 400, message);
        return -EINVAL;
}

static void stop_or_restart(ContainersApi *api, HttpRequest *request, const char *argument, typeof(engine_stop) act) {
        Container *container = api_container(api, request, argument);
        int64_t seconds = STOP_TIMEOUT_UNSET;
        EngineCall *call;
        int signal = 0;

        if (!container || api_query_number(request, "t", &seconds) < 0 || query_signal(request, "", &signal) < 0)
                return;
        call = api_call(request, 204);
        if (call)
                act(container, seconds, signal, call);
}

void api_container_stop(ContainersApi *api, HttpRequest *request, const char *argument) {
        stop_or_restart(api, request, argument,
                        api_query_bool(request, UNIT_CLIENT_OWN_STOP, false) ? engine_stop_for_unit : engine_stop);
}

void api_container_restart(ContainersApi *api, HttpRequest *request, const char *argument) {
        stop_or_restart(api, request, argument, engine_restart);
}

void api_container_rename(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        _cleanup_free_ char *name = api_query(request, "name");
        Error error = ERROR_NONE;
        int r;

        if (!container)
                return;
        r = name && name[0] ? engine_rename(container, name, &error)
                            : error_set(&error, -EINVAL, "Neither old nor new names may be empty");
        if (r < 0)
                api_fail_errno(request, r, &error);
        else
                api_respond_empty(request, 204);
}

static void pause_or_resume(ContainersApi *api, HttpRequest *request, const char *name, bool paused) {
        Container *container = api_container(api, request, name);
        EngineCall *call = container ? api_call(request, 204) : NULL;

        if (call && paused && api_query_bool(request, "brief", false))
                engine_pause_briefly(container, call);
        else if (call)
                engine_pause(container, paused, call);
}

void api_container_pause(ContainersApi *api, HttpRequest *request, const char *argument) {
        pause_or_resume(api, request, argument, true);
}

void api_container_unpause(ContainersApi *api, HttpRequest *request, const char *argument) {
        pause_or_resume(api, request, argument, false);
}

static EngineCall *call_with_warnings(HttpRequest *request, const StringList *warnings) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        if (warnings->length > 0)
                json_field_strings(&json, "Warnings", warnings);
        else
                api_write_json(&json, "Warnings", NULL);
        json_end_object(&json);
        return api_call_with_body(request, 200, &text);
}

void api_container_update(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        json_auto_t *body = container ? api_body(request) : NULL;
        _cleanup_string_list_ StringList warnings = {0};
        EngineCall *call;

        spec_discard_limits(body, api->engine->host.cgroup_abilities, &warnings);
        call = body ? call_with_warnings(request, &warnings) : NULL;
        if (call)
                engine_update(container, body, call);
}

/* "NAME/ALIAS", as docker rm --link has it. */
static void remove_link(ContainersApi *api, HttpRequest *request, const char *argument) {
        const char *slash = strrchr(argument, '/');
        _cleanup_free_ char *name = slice_dup((Slice){argument, slash ? (size_t)(slash - argument) : strlen(argument)});
        Container *container = api_container(api, request, name ?: "");
        Error error = ERROR_NONE;
        int r = container ? container_remove_link(container, slash ? slash + 1 : "", &error) : 0;

        if (container && r < 0)
                api_fail_errno(request, r, &error);
        else if (container)
                api_respond_empty(request, 204);
}

void api_container_remove(ContainersApi *api, HttpRequest *request, const char *argument) {
        const bool link = api_query_bool(request, "link", false);
        Container *container = link ? NULL : api_container(api, request, argument);
        EngineCall *call = container ? api_call(request, 204) : NULL;

        if (link)
                remove_link(api, request, argument);
        else if (call)
                engine_remove(container, api_query_bool(request, "force", false), api_query_bool(request, "v", false),
                              call);
}

/* ---- kill ---- */

static void on_killed(ContainerWait *wait, int status) {
        (void)status;
        api_respond_empty(api_wait_free(wait), 204);
}

/* A kill that cannot be withstood is answered when it has had its effect. */
void api_container_kill(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        Error error = ERROR_NONE;
        _cleanup_free_ char *what = container ? str_printf("cannot kill container: %s: ", container->name) : NULL;
        int signal = SIGKILL, r;
        ContainerWait *wait;

        if (!container || query_signal(request, what ?: "", &signal) < 0)
                return;
        r = engine_kill(container, signal, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
        } else if (signal != SIGKILL) {
                api_respond_empty(request, 204);
        } else {
                wait = api_wait_new(api, request, WAIT_NEXT_EXIT, on_killed);
                if (wait)
                        engine_wait(container, wait);
        }
}

void api_container_resize(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        int64_t rows = 0, columns = 0;

        if (!container || api_query_number(request, "h", &rows) < 0 || api_query_number(request, "w", &columns) < 0)
                return;
        if (rows < 0 || rows > UINT16_MAX || columns < 0 || columns > UINT16_MAX) {
                api_fail(request, 400, "h and w must be numbers from 0 to 65535");
        } else if (!container->link || !container_is_running(container)) {
                char message[128];

                (void)snprintf(message, sizeof(message), "container %s is not running", container->id);
                api_fail(request, 409, message);
        } else {
                (void)shim_link_resize(container->link, (uint16_t)rows, (uint16_t)columns);
                engine_emit_with(container, "resize",
                                 json_pack("{s:o, s:o}", "height", json_sprintf("%d", (int)rows), "width",
                                           json_sprintf("%d", (int)columns)));
                api_respond_empty(request, 200);
        }
}

/* ---- prune ---- */

typedef struct Prune {
        Engine *engine;
        HttpRequest *request; /* NULL: nobody waits any more */
        StringList removed;
        uint64_t freed;
        size_t left; /* calls under way */
} Prune;

typedef struct PruneCall {
        EngineCall call;
        Prune *prune;
        Container *container;
} PruneCall;

/* One call less; the last one answers. */
static void prune_step(Prune *prune) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        if (--prune->left > 0)
                return;
        engine_emit_prune(prune->engine, "container", prune->freed);
        if (prune->request) {
                json_begin_object(&json);
                json_field_strings(&json, "ContainersDeleted", &prune->removed);
                json_field_u64(&json, "SpaceReclaimed", prune->freed);
                json_end_object(&json);
                http_request_set_gone(prune->request, NULL, false);
                api_respond_json(prune->request, 200, &text);
        }
        string_list_deinit(&prune->removed);
        free(prune);
}

static void on_pruned(EngineCall *call, int r, const Error *error) {
        PruneCall *one = container_of(call, PruneCall, call);

        (void)error; /* what could not be removed is not named */
        if (r >= 0 && string_list_add(&one->prune->removed, one->container->id) >= 0)
                one->prune->freed += one->container->freed;
        prune_step(one->prune);
        free(one);
}

static void on_prune_gone(HttpRequest *request) {
        ((Prune *)http_request_data(request))->request = NULL;
}

static void prune_one(Prune *prune, Container *container) {
        PruneCall *one = calloc(1, sizeof(*one));

        if (!one)
                return;
        *one = (PruneCall){.call.done = on_pruned, .prune = prune, .container = container};
        prune->left++;
        engine_remove(container, false, false, &one->call);
}

void api_containers_prune(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"label", "label!", "until", NULL};
        _cleanup_free_ Container **list = calloc(api->engine->by_id.length + 1, sizeof(*list));
        Prune *prune = calloc(1, sizeof(*prune));
        json_auto_t *filters = NULL;
        Error error = ERROR_NONE;
        WallUsec until;
        size_t count = 0;

        (void)argument;
        if (!list || !prune || api_filters(request, known, &filters) < 0) {
                if (!list || !prune)
                        api_fail(request, 500, "out of memory");
                free(prune);
                return;
        }
        if (filters_until(filters, clock_wall(), &until, &error) < 0) {
                api_fail(request, 400, error.text);
                free(prune);
                return;
        }
        *prune = (Prune){.engine = api->engine, .request = request, .left = 1};
        http_request_set_data(request, prune);
        http_request_set_gone(request, on_prune_gone, false);
        map_foreach (&api->engine->by_id, entry) {
                Container *container = entry->value;

                if ((container->state == CONTAINER_EXITED || container->state == CONTAINER_CREATED) &&
                    container->created < until &&
                    filters_labels(filters, filters_object_has_label, json_object_get(container->config, "Labels")))
                        list[count++] = container;
        }
        for (size_t i = 0; i < count; i++)
                prune_one(prune, list[i]);
        prune_step(prune);
}
