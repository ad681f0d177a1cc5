/* Makes and frees versions, and answers what follows from one version alone. */
#include "app/model/version.h"

#include <errno.h>

#include "base/array.h"
#include "base/json.h"

const char *const copy_key_names[COPY_KEYS] = {"every", "keep", "pause", "to", "recover", "mirror"};
const char *const copy_file_keys[COPY_KEYS] = {"copy_every", "copy_keep",     "copy_pause",
                                               "copy_to",    "recover_after", "mirror"};

Version *version_new(const char *name) {
        _cleanup_version_ Version *version = calloc(1, sizeof(*version));

        if (!version)
                return NULL;
        *version = (Version){.references = 1, .by = "", .folder = "", .bound = "", .networks = json_object()};
        if (!version->networks || keep_text(&version->room, name, &version->name) < 0)
                return NULL;
        return take_ptr(version);
}

Version *version_ref(Version *version) {
        if (version)
                version->references++;
        return version;
}

static void service_free(Service *service) {
        StringList *lists[] = {&service->image.volumes,      &service->ports,    &service->bridges,
                               &service->replaced,           &service->together, &service->volumes,
                               &service->own_volumes,        &service->apart,    &service->made_paths,
                               &service->several_writers_at, &service->room};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
        for (size_t i = 0; i < service->n_cluster; i++)
                string_list_deinit(&service->cluster[i].names);
        json_decref(service->image.health);
        pairs_deinit(&service->inputs.variables);
        pairs_deinit(&service->inputs.lines);
        string_list_deinit(&service->inputs.overrides);
        string_list_deinit(&service->inputs.names);
        string_list_deinit(&service->inputs.uploaded);
        pairs_deinit(&service->publish);
        pairs_deinit(&service->publish_options);
        pairs_deinit(&service->redirects);
        pairs_deinit(&service->data);
        free(service->cluster);
        free(service->editions);
        free(service->needs);
        free(service->writes);
        free(service);
}

Version *version_unref(Version *version) {
        if (!version || --version->references > 0)
                return NULL;
        for (size_t i = 0; i < version->n_services; i++)
                service_free(version->services[i]);
        free(version->services);
        map_deinit(&version->by_name);
        json_decref(version->networks);
        string_list_deinit(&version->uploads);
        string_list_deinit(&version->room);
        free(version);
        return NULL;
}

Service *version_add_service(Version *version, const char *name) {
        Service *service = calloc(1, sizeof(*service));

        if (!service)
                return NULL;
        *service = (Service){.unit = "",
                             .timer = "",
                             .bundle = "",
                             .source = "",
                             .schedule = "",
                             .cleaned = "",
                             .context_checkout = "",
                             .image = {.name = "", .use = "", .tag = "", .platform = ""}};
        if (keep_text(&service->room, name, &service->name) < 0 ||
            array_reserve(&version->services, &version->capacity, version->n_services + 1) < 0 ||
            map_put(&version->by_name, slice_from(service->name), service, NULL) < 0) {
                service_free(service);
                return NULL;
        }
        version->services[version->n_services++] = service;
        return service;
}

Service *version_service(const Version *version, const char *name) {
        return version ? map_get(&version->by_name, slice_from(name)) : NULL;
}

const char *version_mention_commit(const Version *version, Buffer *room) {
        if (!*version->commit.id && !*version->commit.subject)
                return "";
        (void)buffer_append_string(room, " (");
        commit_describe(&version->commit, room);
        (void)buffer_append_byte(room, ')');
        return buffer_string(room) ?: "";
}

bool version_is_tied(const Version *version) {
        version_foreach (version, service)
                if (service->volumes.length > 0)
                        return true;
        return false;
}

static bool share_machine(const Service *a, const Service *b) {
        for (size_t i = 0; i < a->together.length; i++)
                if (string_list_contains(&b->together, a->together.items[i]))
                        return true;
        return !a->is_spread && !b->is_spread;
}

int version_group_of(const Version *version, const char *service, StringList *members) {
        if (!version_service(version, service))
                return 0;
        if (string_list_add(members, service) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < members->length && members->length < version->n_services; i++) {
                const Service *member = version_service(version, members->items[i]);

                version_foreach (version, other)
                        if (share_machine(member, other) && list_add_once(members, other->name) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* Without memory for the whole group, it judges by a part. */
bool version_stays_with_data(const Version *version, const char *service) {
        _cleanup_string_list_ StringList members = {0};

        (void)version_group_of(version, service, &members);
        for (size_t i = 0; i < members.length; i++)
                if (version_service(version, members.items[i])->volumes.length > 0)
                        return true;
        return false;
}

bool bridge_changes(const json_t *from, const json_t *to, const char *name) {
        const json_t *old = json_object_get(from, name), *new = json_object_get(to, name);

        return old && new &&
               !str_equals(json_text(json_object_get(old, "Labels"), APP_SETTINGS_LABEL),
                           json_text(json_object_get(new, "Labels"), APP_SETTINGS_LABEL));
}

/* ---- a service ---- */

int service_add_need(Service *service, const char *other, NeedKind kind, bool is_optional) {
        Dependency need = {.kind = kind, .is_optional = is_optional};

        if (array_reserve(&service->needs, &service->needs_capacity, service->n_needs + 1) < 0 ||
            keep_text(&service->room, other, &need.service) < 0)
                return -ENOMEM;
        service->needs[service->n_needs++] = need;
        return 0;
}

const ServiceNetwork *service_membership(const Service *service, const char *network) {
        for (size_t i = 0; i < service->n_cluster; i++)
                if (str_equals(service->cluster[i].network, network))
                        return &service->cluster[i];
        return NULL;
}

ServiceNetwork *service_join(Service *service, const char *network) {
        const ServiceNetwork *known = service_membership(service, network);
        ServiceNetwork membership = {0};

        if (known)
                return &service->cluster[known - service->cluster];
        if (array_reserve(&service->cluster, &service->cluster_capacity, service->n_cluster + 1) < 0 ||
            keep_text(&service->room, network, &membership.network) < 0)
                return NULL;
        service->cluster[service->n_cluster] = membership;
        return &service->cluster[service->n_cluster++];
}

bool service_unit_has(const Service *service, const char *key, const char *value) {
        for (const char *at = strchr(service->unit, '\n'); at; at = strchr(at, '\n')) {
                at++;
                if (!str_starts_with(at, key) || at[strlen(key)] != '=')
                        continue;
                at += strlen(key) + 1;
                if (str_starts_with(at, value) && strchr(" \n", at[strlen(value)]))
                        return true;
        }
        return false;
}

void service_write_conflict(const char *app, const char *other, Buffer *to) {
        const AppName prefix = app_unit_name(app, other, 0, "");
        const int length = (int)strlen(prefix.text) - 1;

        /* The instance 1000 matches no pattern, but a conflict holds in both directions. */
        (void)buffer_append_string(to, "Conflicts=");
        for (int digits = 1; digits <= 3; digits++)
                (void)buffer_printf(to, "\"%.*s%.*s.service\"%c", length, prefix.text, digits, "???",
                                    digits < 3 ? ' ' : '\n');
}

bool service_conflicts_with(const Service *service, const char *app, const char *other) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;

        service_write_conflict(app, other, &line);
        return buffer_string(&line) && strstr(service->unit, buffer_string(&line));
}

int service_check_replicas(const Service *service, uint64_t replicas, Error *error) {
        if (replicas > APP_REPLICAS_MAX)
                return error_set(error, -EINVAL, "a service can have 0 to %d instances", APP_REPLICAS_MAX);
        if (replicas > 1 && service->is_global)
                return error_set(
                        error, -EINVAL,
                        "%s is global, so the machines decide how often it runs. Its number can only be 1, or 0 "
                        "to turn it off",
                        service->name);
        if (replicas > 1 && service->is_apart && service_shares_machine(service))
                return error_set(error, -EINVAL, "the instances of %s must be apart, but they share %s", service->name,
                                 service->is_spread ? "a volume, a path or a namespace, which is on one machine. An "
                                                      "unnamed volume gives each instance data of its own"
                                                    : "the bridges of one machine");
        if (replicas > 1 && service->ports.length > 0 && service_shares_machine(service))
                return error_set(error, -EINVAL,
                                 "%s can have only one instance, because it publishes the port %s and its instances "
                                 "share a machine. Use --publish instead of the port, or give a range of ports",
                                 service->name, service->ports.items[0]);
        return 0;
}

/* ---- editions of shipped projects ---- */

const ServiceEdition *service_edition(const Service *service, const char *project) {
        if (!service)
                return NULL;
        service_editions_foreach (service, edition)
                if (str_equals(edition->project, project))
                        return edition;
        return NULL;
}

int service_set_edition(Service *service, ServiceEdition edition) {
        const ServiceEdition *earlier = service_edition(service, edition.project);
        const size_t place = earlier ? (size_t)(earlier - service->editions) : service->n_editions;

        if (keep_text(&service->room, edition.project, &edition.project) < 0 ||
            keep_text(&service->room, edition.digest, &edition.digest) < 0 ||
            keep_text(&service->room, edition.bundle, &edition.bundle) < 0 ||
            array_reserve(&service->editions, &service->editions_capacity, place + 1) < 0)
                return -ENOMEM;
        service->editions[place] = edition;
        service->n_editions = max_of(service->n_editions, place + 1);
        return 0;
}

int service_take_editions(Service *to, const Service *from) {
        bool differ = to->n_editions != from->n_editions;

        service_editions_foreach (from, edition) {
                const ServiceEdition *own = service_edition(to, edition->project);

                differ |= !own || !str_equals(own->bundle, edition->bundle) ||
                          own->is_built_from != edition->is_built_from;
        }
        if (!differ)
                return 0;
        to->n_editions = 0;
        service_editions_foreach (from, edition)
                if (service_set_edition(to, *edition) < 0)
                        return -ENOMEM;
        return 1;
}

const ServiceEdition *version_edition(const Version *version, const char *project) {
        const ServiceEdition *newest = NULL;

        version_foreach (version, service) {
                const ServiceEdition *edition = service_edition(service, project);

                if (edition && (!newest || edition->number > newest->number))
                        newest = edition;
        }
        return newest;
}

const Service *version_find_left_behind(const Version *version, const char *project, unsigned number,
                                        const StringList *named) {
        version_foreach (version, service) {
                const ServiceEdition *edition = service_edition(service, project);

                if (edition && edition->number < number && !string_list_contains(named, service->name))
                        return service;
        }
        return NULL;
}
