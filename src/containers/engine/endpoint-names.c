/* Looks names and addresses up among the engine's containers, for the name server of one of them. */
#include "containers/engine/endpoint-names.h"

#include "base/json.h"
#include "containers/engine/endpoint-list.h"
#include "containers/engine/engine.h"
#include "containers/engine/networks.h"
#include "containers/network/cluster-names.h"

enum { SHORT_ID_LENGTH = 12 };

typedef void (*Finder)(const Container *asker, const Endpoint *endpoint, const Network *network, const char *name,
                       StringList *addresses);

/* NULL for the network "bridge", which has no names. */
static const Network *network_of(const Container *container, const Endpoint *endpoint) {
        Network *network;

        return !str_equals(endpoint->network, NETWORK_BRIDGE_ID) &&
                               network_find(container->engine, endpoint->network, &network, NULL) >= 0
                       ? network
                       : NULL;
}

static void add_addresses(const Endpoint *endpoint, StringList *addresses) {
        if (!endpoint || !endpoint->up || !endpoint->address[0])
                return;
        (void)string_list_add(addresses, endpoint->address);
        if (endpoint->address6[0])
                (void)string_list_add(addresses, endpoint->address6);
}

static bool is_called(const Container *container, const Endpoint *endpoint, const char *name) {
        if (strcasecmp(container->name, name) == 0 ||
            strcasecmp(container->spec.host_name ?: container->name, name) == 0 ||
            (strlen(name) == SHORT_ID_LENGTH && strncmp(container->id, name, SHORT_ID_LENGTH) == 0))
                return true;
        for (size_t i = 0; i < endpoint->aliases.length; i++)
                if (strcasecmp(endpoint->aliases.items[i], name) == 0)
                        return true;
        return false;
}

static bool is_own_in(const Container *asker, const Endpoint *endpoint, const char *name) {
        if (!container_is_of_application(asker))
                return false;
        map_foreach (&asker->engine->by_id, entry) {
                const Endpoint *there = endpoint_find(entry->value, endpoint->network);

                if (there && is_called(entry->value, there, name) &&
                    str_equals(container_application(entry->value), container_application(asker)))
                        return true;
        }
        return false;
}

bool endpoint_names_is_own(const Container *asker, const char *name) {
        for (size_t i = 0; i < asker->n_endpoints; i++)
                if (network_of(asker, &asker->endpoints[i]) && is_own_in(asker, &asker->endpoints[i], name))
                        return true;
        return false;
}

/* --link: the other may come, go and come again. */
static void find_link(const Container *asker, const Endpoint *endpoint, const Network *network, const char *name,
                      StringList *addresses) {
        (void)network;
        for (size_t i = 0; i < endpoint->links.length; i++) {
                const char *text = endpoint->links.items[i], *colon = strchr(text, ':');
                _cleanup_free_ char *other_name = slice_dup((Slice){text, strcspn(text, ":")});
                Container *other;

                if (other_name && strcasecmp(colon ? colon + 1 : text, name) == 0 &&
                    engine_find(asker->engine, other_name, &other, NULL) >= 0)
                        add_addresses(endpoint_find(other, endpoint->network), addresses);
        }
}

static void add_called(const Container *asker, const Endpoint *endpoint, const char *name, bool only_own,
                       StringList *addresses) {
        map_foreach (&asker->engine->by_id, entry) {
                const Endpoint *there = endpoint_find(entry->value, endpoint->network);

                if (there && is_called(entry->value, there, name) &&
                    (!only_own || str_equals(container_application(entry->value), container_application(asker))))
                        add_addresses(there, addresses);
        }
}

static void find_name(const Container *asker, const Endpoint *endpoint, const Network *network, const char *name,
                      StringList *addresses) {
        (void)network;
        add_called(asker, endpoint, name, endpoint_names_is_own(asker, name), addresses);
}

static void find_name_with_network(const Container *asker, const Endpoint *endpoint, const Network *network,
                                   const char *name, StringList *addresses) {
        const size_t length = strlen(name), tail = strlen(network->name) + 1;
        _cleanup_free_ char *brief = NULL;

        if (length <= tail || name[length - tail] != '.' || strcasecmp(name + length - tail + 1, network->name) != 0)
                return;
        brief = slice_dup((Slice){name, length - tail});
        if (brief)
                add_called(asker, endpoint, brief, is_own_in(asker, endpoint, brief), addresses);
}

/* Docker's order. */
static bool comes_before(const Network *one, const Network *other) {
        if (one->internal != other->internal)
                return other->internal;
        if (!one->ipv6.gateway[0] != !other->ipv6.gateway[0])
                return one->ipv6.gateway[0];
        return strcmp(one->name, other->name) < 0;
}

static bool find_in_first_network(const Container *asker, Finder find, const char *name, StringList *addresses) {
        const Network *first = NULL;

        for (size_t i = 0; i < asker->n_endpoints; i++) {
                const Network *network = network_of(asker, &asker->endpoints[i]);
                _cleanup_string_list_ StringList found = {0};

                if (!network || (first && !comes_before(network, first)))
                        continue;
                find(asker, &asker->endpoints[i], network, name, &found);
                if (found.length == 0)
                        continue;
                first = network;
                string_list_swap(&found, addresses);
        }
        return first != NULL;
}

static bool find_container(const Container *asker, const char *name, StringList *addresses) {
        return find_in_first_network(asker, find_name, name, addresses) ||
               find_in_first_network(asker, find_name_with_network, name, addresses);
}

/* "tasks." is for applications alone. In Docker, only the services of a swarm have such names. */
bool endpoint_names_find(const Container *asker, const char *name, StringList *addresses) {
        if (find_in_first_network(asker, find_link, name, addresses) || find_container(asker, name, addresses))
                return true;
        return container_is_of_application(asker) && str_starts_with(name, TASKS_PREFIX) &&
               find_container(asker, name + strlen(TASKS_PREFIX), addresses);
}

char *endpoint_names_find_by_address(const Container *asker, const char *address) {
        map_foreach (&asker->engine->by_id, entry) {
                const Container *other = entry->value;

                for (size_t i = 0; i < other->n_endpoints; i++) {
                        const Endpoint *endpoint = &other->endpoints[i];

                        if (endpoint->up && endpoint_find(asker, endpoint->network) &&
                            (str_equals(endpoint->address, address) || str_equals(endpoint->address6, address)) &&
                            network_of(other, endpoint))
                                return str_printf("%s.%s", other->name, network_of(other, endpoint)->name);
                }
        }
        return NULL;
}
