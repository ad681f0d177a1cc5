/*
 * Decides how the services reach each other. They use the cluster network, unless the project needs something that only a
 * bridge has: then all of them keep bridges, on one machine. Where applications of both kinds share a network, the one
 * that is deployed later joins both forms of it.
 */
#include <errno.h>

#include "app/compose/container.h"
#include "app/draft/internal.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "fleet/unit/network-keys.h"

enum { ENCODED_MAX = NETWORK_NAME_MAX - APP_DIGEST_TEXT - 1 };

static bool is_builtin(const char *network) {
        return slice_find_word(slice_from("bridge host none"), ' ', slice_from(network)) >= 0;
}

/* ---- what needs a bridge ---- */

/* Removes what only repeats a default, so that equal networks have equal digests. */
// NOLINTNEXTLINE(misc-no-recursion): the bodies of networks are three levels deep
static bool prune_defaults(json_t *value) {
        const char *key, *text = json_string_value(value);
        json_t *member;
        void *next;

        json_object_foreach_safe(value, next, key, member) {
                if (prune_defaults(member))
                        (void)json_object_del(value, key);
        }
        return json_is_null(value) || json_is_false(value) || (json_is_object(value) && json_object_size(value) == 0) ||
               (json_is_array(value) && json_array_size(value) == 0) ||
               (text && (!*text || str_equals(text, "bridge") || str_equals(text, "default")));
}

/* The first of the keys, which blanks separate, that the object sets to something. */
static const char *find_key(const json_t *object, const char *keys) {
        const json_t *value;
        const char *key;

        json_object_foreach ((json_t *)object, key, value)
                if (slice_find_word(slice_from(keys), ' ', slice_from(key)) >= 0 &&
                    (json_is_true(value) ||
                     json_string_length(value) + json_array_size(value) + json_object_size(value) > 0))
                        return key;
        return NULL;
}

static bool find_service_need(const AppInput *input, const char *name, const json_t *service, Buffer *why) {
        const ComposeProject *project = input->project;
        const char *key = find_key(service, "external_links mac_address"), *network;
        const json_t *value;
        size_t i;

        if (key) {
                (void)buffer_printf(why, "%s has %s", name, key);
                return true;
        }
        json_array_foreach (json_object_get(service, "volumes"), i, value)
                if (str_ends_with(json_text(value, "source"), "/docker.sock") && !app_is_global(input, name)) {
                        (void)buffer_printf(why, "%s uses docker.sock", name);
                        return true;
                }
        json_object_foreach (json_object_get(service, "networks"), network, value) {
                const json_t *declared = json_object_get(json_object_get(project->model, "networks"), network);

                key = find_key(value, "driver_opts ipv4_address ipv6_address link_local_ips mac_address");
                if (key) {
                        (void)buffer_printf(why, "%s has %s", name, key);
                        return true;
                }
                key = find_key(json_object_get(declared, "ipam"), "config")
                              ? "ipam"
                              : find_key(declared, "driver_opts enable_ipv6");
                if (key && !json_flag(declared, "external")) {
                        (void)buffer_printf(why, "the network %s has %s", network, key);
                        return true;
                }
        }
        return false;
}

int app_find_bridge_need(const AppInput *input, Version *version) {
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        const json_t *service;
        const char *name;

        json_object_foreach (json_object_get(input->project->model, "services"), name, service)
                if (find_service_need(input, name, service, &why))
                        return buffer_string(&why) ? keep_text(&version->room, buffer_string(&why), &version->bound)
                                                   : -ENOMEM;
        return 0;
}

/* ---- bridges ---- */

static int label_network(json_t *body, const char *app) {
        json_auto_t *settings = json_deep_copy(body);
        char digest[APP_DIGEST_TEXT];

        (void)json_object_del(settings, "Name");
        (void)json_object_del(settings, "Labels");
        (void)json_object_del(settings, "CheckDuplicate");
        (void)json_object_del(settings, "Attachable");
        (void)prune_defaults(settings);
        if (!settings || app_digest_json(settings, digest) < 0 ||
            (!json_is_object(json_object_get(body, "Labels")) &&
             json_object_set_new(body, "Labels", json_object()) < 0))
                return -ENOMEM;
        return json_object_update_new(json_object_get(body, "Labels"),
                                      json_pack("{s:s, s:s}", APPLICATION_LABEL, app, APP_SETTINGS_LABEL, digest)) < 0
                       ? -ENOMEM
                       : 0;
}

/* An external network is made on demand, as its own application defines it or else with the defaults. */
static int make_body(Drafting *service, const char *key, const json_t *declared, json_t **ret, Error *error) {
        const bool is_external = json_flag(declared, "external");
        json_t *defined = service->version->networks;
        const char *name = json_text(declared, "name");
        int r;

        *ret = json_incref(json_object_get(is_external ? service->input->known.shared : defined, name));
        if (*ret)
                return 0;
        if (is_external) {
                *ret = json_pack("{s:s}", "Name", name);
                return *ret ? label_network(*ret, service->app) : -ENOMEM;
        }
        r = compose_network(service->project, key, ret, error);
        if (r < 0)
                return r;
        return label_network(*ret, service->app) < 0 || json_object_set(defined, name, *ret) < 0 ? -ENOMEM : 0;
}

static int join_bridge(Drafting *service, json_t *network, bool is_external) {
        if (json_array_append_new(json_object_get(service->container, "networks"),
                                  json_pack("{s:O, s:b}", "create", network, "external", is_external)) < 0)
                return -ENOMEM;
        return list_add_once(&service->record->bridges, json_text(network, "Name"));
}

/* ---- the cluster network ---- */

void app_encode_name(const char *name, Buffer *to) {
        const size_t start = buffer_length(to);
        char digest[APP_DIGEST_TEXT] = "";
        const char *at = name;

        for (; *at && buffer_length(to) - start + 3 <= ENCODED_MAX && !buffer_failed(to); at++)
                if (strchr(APP_PLAIN_CHARACTERS, *at))
                        (void)buffer_append_byte(to, *at);
                else
                        (void)buffer_printf(to, "+%02x", (unsigned char)*at);
        if (*at && app_digest(slice_from(name), digest) == 0)
                (void)buffer_printf(to, "++%s", digest);
}

static int add_name(Drafting *service, const char *name, json_t *names) {
        Error why = ERROR_NONE;

        if (unit_network_name_check(name, &why) == 0)
                return app_list_add(names, name);
        return compose_warn(service->project, service->model, NULL, "no container finds %s by this name: %s",
                            service->name, why.text);
}

/* The names that Compose gives to the service's containers in a network. */
static int list_names(Drafting *service, const json_t *endpoint, json_t *names, Error *error) {
        const json_t *aliases = json_object_get(endpoint, "Aliases");
        _cleanup_free_ char *longest = str_printf("%s-%s-%d", service->app, service->name, APP_REPLICAS_MAX);

        for (size_t i = 0; i < json_array_size(aliases); i++)
                if (add_name(service, json_item(aliases, i), names) < 0)
                        return -ENOMEM;
        if (!longest || (*json_text(service->model, "hostname") &&
                         add_name(service, json_text(service->model, "hostname"), names) < 0))
                return -ENOMEM;
        if (unit_network_name_check(longest, NULL) == 0 &&
            json_array_append_new(names, json_sprintf("%s-%s-%s", service->app, service->name, APP_INSTANCE)) < 0)
                return -ENOMEM;
        if (json_array_size(names) > UNIT_NAMES_MAX)
                return compose_refuse(service->project, service->model, "networks", error,
                                      "a service can have %d names in a network", UNIT_NAMES_MAX);
        return 0;
}

bool app_wants_own_addresses(const json_t *model) {
        return str_equals(json_text(json_object_get(model, "deploy"), "endpoint_mode"), "dnsrr");
}

/* `names` may be NULL. */
static int add_membership(Drafting *service, const char *network, bool is_internal, const json_t *names) {
        ServiceNetwork *membership = service_join(service->record, network);

        if (!membership)
                return -ENOMEM;
        membership->is_internal = is_internal;
        string_list_deinit(&membership->names);
        return list_read(names, &membership->names);
}

static int join_cluster(Drafting *service, const json_t *network, const json_t *endpoint, Error *error) {
        json_auto_t *names = json_array();
        const int r = list_names(service, endpoint, names, error);

        if (r < 0)
                return r;
        if (service->record->n_cluster + 1 >= UNIT_NETWORKS_MAX)
                return compose_refuse(service->project, service->model, "networks", error,
                                      "a service can be in %d networks", UNIT_NETWORKS_MAX - 1);
        return add_membership(service, json_text(network, "Name"), json_flag(network, "Internal"), names);
}

/* ---- a service ---- */

static int read_network(Drafting *service, const char *key, json_t *endpoints, Error *error) {
        const json_t *declared = json_object_get(json_object_get(service->project->model, "networks"), key);
        const bool is_external = json_flag(declared, "external");
        const bool is_spread = service->record->is_spread;
        const char *name = json_text(declared, "name");
        const AppKnown *known = &service->input->known;
        json_auto_t *network = NULL;
        int r;

        if (is_external && is_builtin(name))
                return 0;
        r = make_body(service, key, declared, &network, error);
        if (r < 0)
                return r;
        if (is_spread || json_object_get(known->off_bridge, name)) {
                r = join_cluster(service, network, json_object_get(endpoints, name), error);
                if (r < 0)
                        return r;
        }
        if (!is_spread || json_object_get(known->on_bridge, name))
                return join_bridge(service, network, is_external);
        return 0;
}

/* Leaves only the bridges in the body's endpoints, and adds the container's place in the cluster network. */
static int attach(Drafting *service, json_t *body) {
        json_t *host = json_object_get(body, "HostConfig"), *endpoint;
        json_auto_t *endpoints = json_object(),
                    *place = json_sprintf(APP_CLUSTER_NETWORK "%s", app_unit_pattern(service->app, service->name).text);
        const StringList *bridges = &service->record->bridges;
        const char *mode = json_text(host, "NetworkMode"), *name;
        const bool keeps_mode = !service->record->is_spread || str_equals(mode, "bridge");

        json_object_foreach (json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig"), name,
                             endpoint)
                if ((string_list_contains(bridges, name) || is_builtin(name)) &&
                    json_object_set(endpoints, name, endpoint) < 0)
                        return -ENOMEM;
        if (keeps_mode && !json_object_get(endpoints, mode) && json_object_set_new(endpoints, mode, json_object()) < 0)
                return -ENOMEM;
        if (!place || json_object_set_new(endpoints, json_string_value(place), json_object()) < 0 ||
            json_object_set_new(body, "NetworkingConfig", json_pack("{s:O}", "EndpointsConfig", endpoints)) < 0)
                return -ENOMEM;
        return !keeps_mode && json_object_set(host, "NetworkMode", place) < 0 ? -ENOMEM : 0;
}

int app_draft_networks(Drafting *service, json_t *body, Error *error) {
        json_t *endpoints = json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig");
        const char *mode = json_text(json_object_get(body, "HostConfig"), "NetworkMode"), *key;
        const json_t *used = json_object_get(service->model, "networks"), *value;
        int r = !used && json_object_size(endpoints) > 0 ? read_network(service, "default", endpoints, error) : 0;

        if (r < 0)
                return r;
        json_object_foreach ((json_t *)used, key, value) {
                r = read_network(service, key, endpoints, error);
                if (r < 0)
                        return r;
        }
        /* The entrance reaches containers only by the cluster network. One of its own gives the service nothing else. */
        if (service->record->publish.keys.length > 0 && service->record->n_cluster == 0 && !str_equals(mode, "host")) {
                _cleanup_free_ char *own =
                        str_printf("%s:published", app_container_name(service->app, service->name, 0).text);

                if (!own || add_membership(service, own, true, NULL) < 0)
                        return -ENOMEM;
        }
        return service->record->n_cluster > 0 ? attach(service, body) : 0;
}
