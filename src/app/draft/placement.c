/*
 * Gives each service the words of its Together=. A word names the thing that is shared, and not the services that share it,
 * so a new service rarely changes the unit of another.
 */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

static Service *record_of(const AppDraft *draft, const char *service) {
        return version_service(draft->version, service);
}

static const json_t *host_config_of(const json_t *work) {
        return json_object_get(json_object_get(json_object_get(work, "container"), "create"), "HostConfig");
}

/* `app` is NULL for a word that holds across applications. */
static int add_word(Service *record, const char *app, const char *kind, const char *name) {
        _cleanup_buffer_ Buffer word = BUFFER_INIT;

        (void)buffer_printf(&word, "%s:%s%s", kind, app ?: "", app && *name ? ":" : "");
        app_encode_name(name, &word);
        return buffer_string(&word) ? list_add_once(&record->together, buffer_string(&word)) : -ENOMEM;
}

/* The volumes and paths that the service has in common with whoever else mounts them. Those of one instance are left out. */
static int list_sources(const AppDraft *draft, const char *service, json_t *sources) {
        json_auto_t *volumes = json_from_list(&record_of(draft, service)->volumes);
        json_t *lists[] = {volumes,
                           json_object_get(json_object_get(json_object_get(draft->work, service), "unit"), "local")};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                for (size_t k = 0; k < json_array_size(lists[i]); k++)
                        if (!strstr(json_item(lists[i], k), APP_INSTANCE) &&
                            app_list_add(sources, json_item(lists[i], k)) < 0)
                                return -ENOMEM;
        return 0;
}

/* The shortest of all `sources` that contains this one. *ret_shared: another service sees some of its files. */
static const char *find_outermost(const json_t *sources, const char *service, const char *source, bool *ret_shared) {
        const char *other, *outermost = source;
        const json_t *list;

        json_object_foreach ((json_t *)sources, other, list)
                for (size_t i = 0; i < json_array_size(list); i++) {
                        const char *theirs = json_item(list, i);

                        *ret_shared |= !str_equals(other, service) &&
                                       (volume_contains(theirs, source) || volume_contains(source, theirs));
                        if (volume_contains(theirs, outermost))
                                outermost = theirs;
                }
        return outermost;
}

/* A path that ties nothing, such as a socket in /run, is the machine's own unless two services have it. */
static int share_data(AppDraft *draft) {
        json_auto_t *sources = json_object();
        const char *service;
        json_t *value;

        json_object_foreach (draft->work, service, value)
                if (json_object_set_new(sources, service, json_array()) < 0 ||
                    list_sources(draft, service, json_object_get(sources, service)) < 0)
                        return -ENOMEM;
        json_object_foreach (sources, service, value)
                for (size_t i = 0; i < json_array_size(value); i++) {
                        const char *source = json_item(value, i);
                        Service *record = record_of(draft, service);
                        bool counts = !volume_is_path(source) || string_list_contains(&record->volumes, source);
                        const char *outermost = find_outermost(sources, service, source, &counts);

                        if (counts && add_word(record, draft->version->name, "data", outermost) < 0)
                                return -ENOMEM;
                }
        return 0;
}

/* `container` is "APP.SERVICE.1", perhaps with a mode behind a colon, or else it is not the application's. */
static int join_container(AppDraft *draft, const char *service, const char *container) {
        const char *app = draft->version->name, *other;
        const Slice name = {container, strcspn(container, ":")};
        const json_t *work;

        json_object_foreach (draft->work, other, work)
                if (slice_equals(name, slice_from(app_container_name(app, other, 1).text)))
                        return add_word(record_of(draft, service), app, "container", other)
                                       ?: add_word(record_of(draft, other), app, "container", other);
        return 0;
}

static int share_containers(AppDraft *draft, const char *service, const json_t *host) {
        static const char *const modes[] = {"NetworkMode", "IpcMode", "PidMode"};
        const json_t *from = json_object_get(host, "VolumesFrom");

        for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
                if (str_starts_with(json_text(host, modes[i]), "container:") &&
                    join_container(draft, service, json_text(host, modes[i]) + strlen("container:")) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < json_array_size(from); i++)
                if (join_container(draft, service, json_item(from, i)) < 0)
                        return -ENOMEM;
        return 0;
}

/* Whether the service may reach others through its machine: by a namespace of the host, or by its address. */
static bool reaches_host(const json_t *host) {
        const json_t *names = json_object_get(host, "ExtraHosts");

        for (size_t i = 0; i < json_array_size(names); i++)
                if (str_ends_with(json_item(names, i), ":host-gateway"))
                        return true;
        return str_equals(json_text(host, "NetworkMode"), "host") || str_equals(json_text(host, "IpcMode"), "host") ||
               str_equals(json_text(host, "PidMode"), "host");
}

/* A service in the host's network finds the others only at their published ports. A global one is on their machine anyway. */
static int share_host(AppDraft *draft) {
        json_auto_t *members = json_array();
        bool has_host_network = false, has_namespace = false;
        const char *service;
        const json_t *work;

        json_object_foreach (draft->work, service, work) {
                const json_t *host = host_config_of(work);

                if (record_of(draft, service)->is_global)
                        continue;
                has_host_network |= str_equals(json_text(host, "NetworkMode"), "host");
                has_namespace |= str_equals(json_text(host, "IpcMode"), "host") ||
                                 str_equals(json_text(host, "PidMode"), "host");
        }
        json_object_foreach (draft->work, service, work)
                if (!record_of(draft, service)->is_global &&
                    (reaches_host(host_config_of(work)) ||
                     (has_host_network && record_of(draft, service)->ports.length > 0)) &&
                    app_list_add(members, service) < 0)
                        return -ENOMEM;
        if (json_array_size(members) < 2 || (!has_host_network && !has_namespace))
                return 0;
        for (size_t i = 0; i < json_array_size(members); i++)
                if (add_word(record_of(draft, json_item(members, i)), draft->version->name, "host", "") < 0)
                        return -ENOMEM;
        return 0;
}

int app_draft_groups(AppDraft *draft) {
        const char *service;
        const json_t *work;

        if (*draft->version->bound)
                return 0;
        json_object_foreach (draft->work, service, work) {
                Service *record = record_of(draft, service);

                for (size_t i = 0; i < record->bridges.length; i++)
                        if (add_word(record, NULL, "network", record->bridges.items[i]) < 0)
                                return -ENOMEM;
                if (share_containers(draft, service, host_config_of(work)) < 0)
                        return -ENOMEM;
        }
        return share_data(draft) ?: share_host(draft);
}
