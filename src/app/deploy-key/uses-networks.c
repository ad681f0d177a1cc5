/* Lists a service's networks, its names there, its ports, and what the entrance publishes for it. */
#include "app/deploy-key/listing.h"
#include "app/draft/publish.h"
#include "base/json.h"

/* A network that a service is in. */
typedef struct Place {
        const char *network;
        bool is_own;      /* the application defines it, under a name that begins with its own */
        bool is_internal; /* it has no way out */
} Place;

static Place place_in_cluster(const UseListing *listing, const ServiceNetwork *network) {
        const bool is_defined = json_object_get(listing->version->networks, network->network);

        return (Place){network->network, is_defined && is_named_after(listing->version->name, network->network, '_'),
                       network->is_internal};
}

/* Unless the runner makes it for this service, a bridge of any name may be somebody else's. */
static Place place_in_bridge(const UseListing *listing, const char *name) {
        const json_t *entry;
        size_t i;

        json_array_foreach (json_object_get(listing->container, "networks"), i, entry) {
                const json_t *body = json_object_get(entry, "create");

                if (str_equals(json_text(body, "Name"), name))
                        return (Place){name,
                                       !json_flag(entry, "external") &&
                                               is_named_after(listing->version->name, name, '_'),
                                       json_flag(body, "Internal")};
        }
        return (Place){.network = name};
}

static UseFinding finding_in(Place place) {
        return (UseFinding){USE_GRANTED, "networks", place.network, place.is_own ? place.network : NULL,
                            .detail = NULL};
}

static void add_membership(const UseListing *listing, Place place) {
        uses_add(listing, finding_in(place), "a place in the shared network %s", place.network);
}

static void add_name(const UseListing *listing, Place place, const char *name) {
        uses_add(listing, finding_in(place), "the name %s in the shared network %s", name, place.network);
}

/* `endpoint` may be NULL. Returns whether the service has a way out there. */
static bool add_endpoint(const UseListing *listing, const char *network, const json_t *endpoint) {
        const json_t *aliases = json_object_get(endpoint, "Aliases"), *value;
        const Place place = place_in_bridge(listing, network);
        const char *field;

        if (is_listed("none disabled", slice_from(network)) && !json_object_get(listing->version->networks, network))
                return false;
        if (str_equals(network, "host")) {
                uses_add(listing, (UseFinding){USE_ROOT, .key = "network_mode"}, "the machine's network");
                return true;
        }
        add_membership(listing, place);
        for (size_t i = 0; i < json_array_size(aliases); i++)
                add_name(listing, place, json_item(aliases, i));
        if (*json_text(listing->body, "Hostname"))
                add_name(listing, place, json_text(listing->body, "Hostname"));
        json_object_foreach ((json_t *)endpoint, field, value)
                if (!str_equals(field, "Aliases"))
                        uses_add(listing, (UseFinding){USE_GRANTED, "networks", network, .detail = value},
                                 "this %s in the network %s", field, network);
        return !place.is_internal;
}

/* Returns the same. A published service without a network gets one for itself alone, in which it has no names. */
static bool add_cluster_network(const UseListing *listing, const ServiceNetwork *network) {
        const AppName own = app_container_name(listing->version->name, listing->service->name, 0);
        const Place place = place_in_cluster(listing, network);

        if (!str_starts_with(place.network, own.text) || !str_equals(place.network + strlen(own.text), ":published"))
                add_membership(listing, place);
        for (size_t i = 0; i < network->names.length; i++)
                add_name(listing, place, network->names.items[i]);
        return !place.is_internal;
}

/* A bridge takes addresses from its machine, and may be one that a person has made. So even an own one must be granted. */
static void add_bridge(const UseListing *listing, const json_t *body) {
        json_auto_t *settings = json_copy((json_t *)body);
        const char *name = json_text(body, "Name");

        listing->uses->lacks_memory |= !settings;
        (void)json_object_del(settings, "Labels");
        uses_add(listing, (UseFinding){USE_GRANTED | USE_COPIABLE, "networks", name, .detail = settings},
                 "the bridge %s with these settings", name);
}

/* Returns whether the service has a way out. */
static bool add_all(const UseListing *listing) {
        const Service *service = listing->service;
        const AppName unit = app_unit_pattern(listing->version->name, service->name);
        json_t *endpoints = json_object_get(json_object_get(listing->body, "NetworkingConfig"), "EndpointsConfig");
        const char *mode = json_text(listing->host, "NetworkMode"), *name;
        _cleanup_free_ char *own = str_printf(APP_CLUSTER_NETWORK "%s", unit.text);
        bool has_way_out = str_starts_with(mode, "container:");
        const json_t *value;
        size_t i;

        listing->uses->lacks_memory |= !own;
        if (!own)
                return true;
        if (str_starts_with(mode, "container:"))
                uses_add_sharing(listing, "network_mode", mode + strlen("container:"));
        else if (!str_equals(mode, own))
                has_way_out |= add_endpoint(listing, *mode ? mode : "default", NULL);
        json_object_foreach (endpoints, name, value)
                if (!str_equals(name, own))
                        has_way_out |= add_endpoint(listing, name, value);
        json_array_foreach (json_object_get(listing->container, "networks"), i, value)
                if (!json_flag(value, "external"))
                        add_bridge(listing, json_object_get(value, "create"));
        for (i = 0; i < service->n_cluster; i++)
                has_way_out |= add_cluster_network(listing, &service->cluster[i]);
        return has_way_out;
}

/* The service whose network namespace this one ends up in. The bound ends a circle. */
static UseListing find_holder(const UseListing *listing) {
        UseListing holder = *listing;

        for (size_t steps = 0; steps < listing->version->n_services; steps++) {
                const char *mode = json_text(holder.host, "NetworkMode");
                const Service *other = NULL;

                if (str_starts_with(mode, "container:"))
                        other = uses_find_service(listing->version, mode + strlen("container:"));
                if (!other)
                        break;
                holder = uses_listing_of((KeyVersion){listing->version, listing->containers}, other);
        }
        return holder;
}

/* A service is as isolated as the holder of its namespace, whose grants do not become its own. */
void uses_add_networks(const UseListing *listing) {
        UseListing holder = find_holder(listing);
        _cleanup_uses_ Uses theirs = {0};

        (void)add_all(listing);
        holder.uses = &theirs;
        if (!add_all(&holder))
                uses_add(listing, (UseFinding){USE_KEPT, .key = "networks"}, "its isolation from the outside");
        if (theirs.length == 0)
                uses_add(listing, (UseFinding){USE_KEPT, .key = "networks"}, "its isolation from all networks");
        listing->uses->lacks_memory |= theirs.lacks_memory;
}

void uses_add_ports(const UseListing *listing) {
        const Pairs *const published[] = {&listing->service->publish, &listing->service->redirects};
        const json_t *bindings, *binding;
        const char *port;
        size_t i;

        json_object_foreach (json_object_get(listing->host, "PortBindings"), port, bindings)
                json_array_foreach (bindings, i, binding) {
                        const char *address = json_text(binding, "HostIp"), *number = json_text(binding, "HostPort");
                        const UseFinding finding = {USE_GRANTED, .key = "ports", .entry = number};

                        if (*number)
                                uses_add(listing, finding, "the port %s%s%s%s", address, *address ? ":" : "", number,
                                         strchrnul(port, '/'));
                        else
                                uses_add(listing, finding, "a free port for %s%s%s", port, *address ? " on " : "",
                                         address);
                }
        for (size_t k = 0; k < ARRAY_SIZE(published); k++)
                for (i = 0; i < published[k]->keys.length; i++) {
                        const char *name = published[k]->keys.items[i];

                        uses_add(listing,
                                 (UseFinding){USE_GRANTED, .key = "x-faering", .entry = k == 0 ? "publish" : "redirect",
                                              .published = name},
                                 "the published %s%s", app_publish_is_tcp(name) ? "port " : "name ",
                                 app_publish_shown(name));
                        /* The service could then get a certificate that outlasts the key. */
                        if (app_publish_passes_through(pairs_get(&listing->service->publish_options, name)))
                                uses_add(listing, (UseFinding){USE_GRANTED, .key = "x-faering", .entry = "publish"},
                                         "passthrough for %s", name);
                }
}
