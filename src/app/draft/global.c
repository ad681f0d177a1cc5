/*
 * "deploy: {mode: global}" makes a service one global unit of fleet. Such a unit belongs to no machine, so its volumes and
 * paths are those of whichever machine it runs on, as in Swarm. If something ties it to one machine, it runs
 * as one instance, as under Compose. Only a service that is global already is refused then, since it would leave its machines.
 */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "base/text.h"

#define IS_GLOBAL "%s is global, and should run on each machine. "

static bool asks_for_global(const json_t *model) {
        return str_equals(json_text(json_object_get(model, "deploy"), "mode"), "global");
}

const char *app_placement_key(const json_t *model) {
        const json_t *placement = json_object_get(json_object_get(model, "deploy"), "placement");

        if (asks_for_global(model))
                return "mode: global";
        return json_int(placement, "max_replicas_per_node") == 1 ? "max_replicas_per_node: 1" : NULL;
}

static bool has_old_placement(const AppInput *input, const char *service) {
        return input->known.old_placement && string_list_contains(input->known.old_placement, service);
}

bool app_is_global(const AppInput *input, const char *service) {
        return asks_for_global(json_object_get(json_object_get(input->project->model, "services"), service)) &&
               !has_old_placement(input, service) && !(input->tied && string_list_contains(input->tied, service));
}

void app_draft_mode(Drafting *service) {
        service->record->is_global = app_is_global(service->input, service->name);
        service->record->has_old_placement = has_old_placement(service->input, service->name);
}

/* ---- what it cannot have ---- */

static const json_t *model_of(const AppDraft *draft, const Service *service) {
        return json_object_get(json_object_get(draft->work, service->name), "model");
}

/* The key by which the one service shares a namespace or the mounts of the other, or NULL. */
static const char *find_joining_key(const json_t *model, const char *other) {
        static const char *const modes[] = {"network_mode", "ipc", "pid"};
        const json_t *from = json_object_get(model, "volumes_from");

        for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
                if (str_starts_with(json_text(model, modes[i]), "service:") &&
                    str_equals(json_text(model, modes[i]) + strlen("service:"), other))
                        return modes[i];
        for (size_t i = 0; i < json_array_size(from); i++)
                if (slice_equals((Slice){json_item(from, i), strcspn(json_item(from, i), ":")}, slice_from(other)))
                        return "volumes_from";
        return NULL;
}

static int check_partner(const ComposeProject *project, const AppDraft *draft, const Service *service,
                         const Service *other, Error *error) {
        const Service *pair[] = {service, other};

        for (size_t i = 0; i < ARRAY_SIZE(pair); i++) {
                const char *key = find_joining_key(model_of(draft, pair[i]), pair[1 - i]->name);

                if (key)
                        return compose_refuse(project, model_of(draft, pair[i]), key, error,
                                              IS_GLOBAL "So it cannot share a container with %s by %s", service->name,
                                              other->name, key);
        }
        for (size_t i = 0; i < service->data.values.length; i++) {
                const char *source = service->data.values.items[i];

                if (source[0] != '/' && string_list_contains(&other->volumes, source))
                        return compose_refuse(project, model_of(draft, service), "volumes", error,
                                              IS_GLOBAL "So it cannot share the volume %s with %s, which has it on one "
                                                        "machine. Give both an absolute path instead",
                                              service->name, source, other->name);
        }
        return 0;
}

static int check_data(const ComposeProject *project, const AppDraft *draft, const Service *service, Error *error) {
        const json_t *external = json_object_get(json_object_get(draft->work, service->name), "external");
        const json_t *model = model_of(draft, service), *own = json_object_get(model, "x-faering");

        if (json_object_get(own, "data"))
                return compose_refuse(project, own, "data", error,
                                      IS_GLOBAL "Each has its own files at these paths, and none is copied",
                                      service->name);
        for (size_t i = 0; i < service->data.values.length; i++) {
                const char *source = service->data.values.items[i];
                _cleanup_buffer_ Buffer place = BUFFER_INIT;

                if (app_describe_place(draft->version->name, source, &place))
                        return compose_refuse(project, model, "volumes", error,
                                              IS_GLOBAL "But %s would lie on one, since it is writable, empty or too "
                                                        "large for the store. Add \":ro\", or use a named volume, of "
                                                        "which each machine gets its own",
                                              service->name, text_of(&place));
                if (json_has_text(external, source))
                        return compose_refuse(project, model, "volumes", error,
                                              IS_GLOBAL "But the external volume %s lies on one. If each has it, name "
                                                        "it under \"x-faering: shared:\"",
                                              service->name, source);
        }
        return 0;
}

static int check_global(const ComposeProject *project, const AppDraft *draft, const Service *service, Error *error) {
        const json_t *deploy = json_object_get(model_of(draft, service), "deploy");

        if (service->kind != SERVICE_LASTING)
                return compose_refuse(project, deploy, "mode", error,
                                      IS_GLOBAL "So it can be neither a job nor have a schedule", service->name);
        if (service->bridges.length > 0)
                return compose_refuse(project, deploy, "mode", error,
                                      IS_GLOBAL "But its network %s is a bridge on one, because %s. Deploy it as a "
                                                "project of its own, or give it \"network_mode: host\"",
                                      service->name, service->bridges.items[0],
                                      *draft->version->bound ? draft->version->bound : "others need it there");
        version_foreach (draft->version, other) {
                const int r = other == service ? 0 : check_partner(project, draft, service, other, error);

                if (r < 0)
                        return r;
        }
        return check_data(project, draft, service, error);
}

static int run_once(const AppInput *input, const Service *service, const Error *why) {
        _cleanup_free_ char *warning = str_printf("%s. For now, %s runs as one instance", why->text, service->name);

        if (!warning || list_add_once(&input->project->warnings, warning) < 0 ||
            string_list_add(input->tied, service->name) < 0)
                return -ENOMEM;
        return -EAGAIN;
}

int app_check_globals(const AppInput *input, AppDraft *draft, Error *error) {
        version_foreach (draft->version, service) {
                const Service *old = version_service(input->known.current, service->name);
                Error why = ERROR_NONE;
                const int r = service->is_global ? check_global(input->project, draft, service, &why) : 0;

                if (r < 0)
                        return old && old->is_global ? error_set(error, r, "%s", why.text)
                                                     : run_once(input, service, &why);
                service->is_spread |= service->is_global; /* it is in none of the bridges that the others need */
        }
        return 0;
}
