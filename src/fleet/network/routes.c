/* Sorts all claims of published names, and makes one route of those for each host and path. */
#include "fleet/network/routes.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/array.h"

typedef struct Claim {
        const DirectoryUnit *unit;
        const UnitPublished *published;
        uint64_t order;
} Claim;

static int compare_names(const Claim *a, const Claim *b) {
        return strcmp(a->published->host, b->published->host) ?: strcmp(a->published->path, b->published->path);
}

static int compare_claims(const void *x, const void *y) {
        const Claim *a = x, *b = y;

        return compare_names(a, b) ?: (a->order > b->order) - (a->order < b->order);
}

/* NULL: the instance cannot be reached. */
static const char *address_of(const Registry *registry, const DirectoryInstance *instance, AddressText *room) {
        const RegistryMachine *machine = registry_machine(registry, instance->machine);
        const char *address = machine ? machine->record.address : NULL;
        struct in6_addr parsed;

        if (instance->text.networking.n_networks > 0) {
                *room = address_text(instance->address, 0);
                return registry_machine_owns(registry, instance->machine, instance->address) ? room->text : NULL;
        }
        return address && (address_from_text(address) || inet_pton(AF_INET6, address, &parsed) == 1) ? address : NULL;
}

/* For json_pack(), where "o*" leaves a member out. */
static json_t *true_if(const UnitPublished *published, PublishOption option) {
        return published->options & option ? json_true() : NULL;
}

static json_t *make_backend(const char *unit, const char *address, const UnitPublished *own) {
        const char *protocol = own->options & PUBLISH_HTTPS ? "https" : NULL;
        json_t *http_port = NULL;

        if (own->options & PUBLISH_H2C)
                protocol = "h2c";
        if (own->options & PUBLISH_PASSTHROUGH)
                http_port = json_integer(own->http_port ?: PUBLISH_HTTP_PORT);
        return json_pack("{s:s, s:s, s:i, s:s*, s:o*, s:o*}", "unit", unit, "address", address, "port", own->port,
                         "protocol", protocol, "proxyProtocol", true_if(own, PUBLISH_PROXY_PROTOCOL), "httpPort",
                         http_port);
}

/* Replaces the backends as soon as it finds a fitter instance. An instance of an earlier text keeps that text's port and
 * protocol, and is left out if it differs from the route's `first` claim in who has the certificate. */
static int add_backends(const Directory *directory, const Claim *claim, const UnitPublished *first, Fitness *best,
                        json_t *backends) {
        for (size_t i = 0; i < claim->unit->n_instances; i++) {
                const DirectoryInstance *instance = &claim->unit->instances[i];
                const UnitPublished *own = networking_find_published(&instance->text.networking, claim->published);
                const Fitness fitness = directory_fitness(directory, claim->unit, instance);
                AddressText room;
                const char *address = address_of(directory->registry, instance, &room);

                if (!own || own->redirect || !address || fitness < *best)
                        continue;
                if (instance->is_closed && claim->unit->awaited_until > 0) /* its visitors go on waiting */
                        continue;
                if ((own->options ^ first->options) & PUBLISH_PASSTHROUGH)
                        continue;
                if (fitness > *best)
                        (void)json_array_clear(backends);
                *best = fitness;
                if (json_array_append_new(backends, make_backend(claim->unit->name, address, own)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/*
 * The claim of a deploy's healthy stand-in, if its service has just one other instance. It then gets all visitors, so they
 * change to the new version at once and do not meet both in turn. It could not carry the load of several instances.
 */
static const Claim *find_sole_stand_in(const Directory *directory, const Claim *claims, size_t count) {
        for (size_t i = 0; count == 2 && i < count; i++) {
                const DirectoryUnit *unit = claims[i].unit;

                if (unit->wanted.is_stand_in && str_equals(unit->wanted.owner, claims[0].unit->wanted.owner) &&
                    unit->n_instances == 1 &&
                    directory_fitness(directory, unit, &unit->instances[0]) == FITNESS_HEALTHY)
                        return &claims[i];
        }
        return NULL;
}

/* The first of the claims is the oldest. */
static json_t *make_route(const Directory *directory, const Claim *claims, size_t count) {
        const char *owner = claims[0].unit->wanted.owner;
        const UnitPublished *first = claims[0].published;
        json_auto_t *backends = json_array();
        Fitness best = FITNESS_DOUBTFUL;
        const Claim *stand_in = first->redirect ? NULL : find_sole_stand_in(directory, claims, count);
        bool is_awaited = false, is_taken;

        if (stand_in && add_backends(directory, stand_in, first, &best, backends) < 0)
                return NULL;
        is_taken = json_array_size(backends) > 0;
        for (size_t i = 0; !first->redirect && !is_taken && i < count; i++) {
                if (!str_equals(claims[i].unit->wanted.owner, owner))
                        continue;
                if (add_backends(directory, &claims[i], first, &best, backends) < 0)
                        return NULL;
                is_awaited |= claims[i].unit->awaited_until > 0;
        }
        is_awaited &= json_array_size(backends) == 0;
        return json_pack("{s:s, s:s, s:o, s:O, s:o*, s:o*, s:s*, s:o*, s:o*}", "host", first->host, "path", first->path,
                         "owner", json_string(owner) ?: json_string(""), "backends", backends, "stripPrefix",
                         true_if(first, PUBLISH_STRIP_PREFIX), "hsts", true_if(first, PUBLISH_HSTS), "redirect",
                         first->redirect, "passthrough", true_if(first, PUBLISH_PASSTHROUGH), "awaited",
                         is_awaited ? json_true() : NULL);
}

json_t *routes_derive(const Directory *directory) {
        _cleanup_free_ Claim *claims = NULL;
        json_auto_t *routes = json_array();
        size_t length = 0, capacity = 0;

        map_foreach (&directory->units, entry) {
                const DirectoryUnit *unit = entry->value;
                const UnitNetworking *networking = &unit->wanted.networking;
                const RegistryUnit *known = registry_unit(directory->registry, unit->name);

                if (array_reserve(&claims, &capacity, length + networking->n_published) < 0)
                        return NULL;
                for (size_t i = 0; known && i < networking->n_published; i++)
                        claims[length++] = (Claim){unit, &networking->published[i], known->order};
        }
        if (length > 0)
                qsort(claims, length, sizeof(*claims), compare_claims);
        for (size_t first = 0, end = 0; first < length; first = end) {
                while (end < length && compare_names(&claims[first], &claims[end]) == 0)
                        end++;
                if (json_array_append_new(routes, make_route(directory, &claims[first], end - first)) < 0)
                        return NULL;
        }
        return take_ptr(routes);
}
