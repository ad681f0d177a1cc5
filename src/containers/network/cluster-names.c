/*
 * Looks names and addresses up in the document. A name may be followed by one of the asker's networks. It is one of the
 * asker's own, a service's, "tasks." before a service's, or that of a single container.
 */
#include "containers/network/cluster-names.h"

#include <stdio.h>

#include "base/json.h"

enum { NAME_SIZE = 256 };

typedef struct Search {
        const ClusterAsker *asker;
        const char *network; /* NULL: any of the asker's */
        StringList *addresses;
} Search;

static void add_address(const Search *search, uint32_t address) {
        char room[ADDRESS_TEXT];

        if (!string_list_contains(search->addresses, cluster_address_format(address, room)))
                (void)string_list_add(search->addresses, room);
}

/* ---- the asker ---- */

static bool is_container_name(const ClusterAsker *asker, const char *name) {
        for (size_t i = 0; i < asker->more_names->length; i++)
                if (strcasecmp(asker->more_names->items[i], name) == 0)
                        return true;
        return false;
}

static bool has_name(const ClusterMember *member, const char *name) {
        for (size_t i = 0; i < json_array_size(member->names); i++)
                if (strcasecmp(json_item(member->names, i), name) == 0)
                        return true;
        return false;
}

/* The document does not say in which of its networks a member has a name. If it has several, only the instances show that. */
static bool serves(const ClusterMember *member, const ClusterService *service) {
        return cluster_addresses_have(&cluster_service_offer(service, member->application)->tasks, member->address) ||
               (json_array_size(member->networks) == 1 && has_name(member, service->name));
}

/* NULL: they have no network in common that the search is for. */
static const char *common_network(const Search *search, const ClusterMember *other) {
        const json_t *networks = search->asker->member->networks;

        for (size_t i = 0; i < json_array_size(networks); i++)
                if (cluster_member_is_in(other, json_item(networks, i)) &&
                    (!search->network || str_equals(search->network, json_item(networks, i))))
                        return json_item(networks, i);
        return NULL;
}

/* ---- services ---- */

static bool is_own(const ClusterMember *member, const ClusterService *service) {
        const char *owner = cluster_service_offer(service, member->application)->application;

        return *owner && str_equals(owner, member->application);
}

/* The first network counts in which the asker's application has the name, and else the first that has it at all. */
static const ClusterService *choose_service(const Search *search, const char *name) {
        const ClusterMember *member = search->asker->member;
        const ClusterService *first = NULL;

        for (size_t i = 0; i < json_array_size(member->networks); i++) {
                const char *network = json_item(member->networks, i);
                const ClusterService *service = cluster_document_service(search->asker->document, network, name);

                if (!service || (search->network && !str_equals(network, search->network)))
                        continue;
                if (is_own(member, service))
                        return service;
                first = first ? first : service;
        }
        return first;
}

/* The asker runs, although the document may not say so yet. */
static ClusterAnswer answer_service(const Search *search, const ClusterService *service, bool wants_tasks) {
        const ClusterMember *member = search->asker->member;
        const ClusterOffer *offer = cluster_service_offer(service, member->application);
        const bool is_asker =
                !offer->is_role && (search->network ? serves(member, service) : has_name(member, service->name));

        if (is_asker)
                add_address(search, member->address);
        if (wants_tasks || offer->is_direct)
                for (size_t i = 0; i < offer->tasks.length; i++)
                        add_address(search, offer->tasks.items[i]);
        else if (!is_asker)
                add_address(search, service->address);
        return is_asker || is_own(member, service) ? CLUSTER_OWN : CLUSTER_FOREIGN;
}

/* ---- containers ---- */

/* A host name has the lasting address of its instance's name. A container's name has its own, or all of a global service. */
static ClusterAnswer answer_member(const Search *search, const char *name) {
        const ClusterDocument *document = search->asker->document;

        for (const ClusterMember *other = document->members; other < document->members + document->n_members; other++) {
                const bool is_host = str_equals(other->host_name, name);
                const char *network =
                        is_host || strcasecmp(other->container, name) == 0 ? common_network(search, other) : NULL;
                const ClusterService *service;

                if (!network)
                        continue;
                service = is_host ? cluster_document_service(document, network, other->instance) : NULL;
                add_address(search, service && !service->offers[0].is_direct ? service->address : other->address);
        }
        return search->addresses->length > 0 ? CLUSTER_FOREIGN : CLUSTER_UNKNOWN;
}

/* ---- questions ---- */

static ClusterAnswer answer(const Search *search, const char *name) {
        const ClusterAsker *asker = search->asker;
        const ClusterService *service = choose_service(search, name);
        const bool is_itself = is_container_name(asker, name) || (!search->network && has_name(asker->member, name));

        /* Programs listen on their own names, so these lead to the container. */
        if (is_itself && (!service || (!search->network && !has_name(asker->member, name)))) {
                add_address(search, asker->member->address);
                return CLUSTER_OWN;
        }
        if (service)
                return answer_service(search, service, false);
        service = str_starts_with(name, TASKS_PREFIX) ? choose_service(search, name + strlen(TASKS_PREFIX)) : NULL;
        return service ? answer_service(search, service, true) : answer_member(search, name);
}

ClusterAnswer cluster_names_resolve(const ClusterAsker *asker, const char *name, StringList *addresses) {
        const json_t *networks = asker->member->networks;
        const size_t length = strlen(name);
        Search search = {.asker = asker, .addresses = addresses};
        ClusterAnswer found = length > 0 ? answer(&search, name) : CLUSTER_UNKNOWN;

        for (size_t i = 0; found == CLUSTER_UNKNOWN && i < json_array_size(networks); i++) {
                const size_t tail = strlen(json_item(networks, i)) + 1;
                char brief[NAME_SIZE];

                search.network = json_item(networks, i);
                if (length <= tail || name[length - tail] != '.' ||
                    strcasecmp(name + length - tail + 1, search.network) != 0)
                        continue;
                (void)snprintf(brief, sizeof(brief), "%.*s", (int)(length - tail), name);
                found = answer(&search, brief);
        }
        return found;
}

char *cluster_names_find(const ClusterAsker *asker, uint32_t address) {
        const ClusterDocument *document = asker->document;
        const ClusterMember *other = cluster_document_member(document, address);
        const char *network = other ? common_network(&(Search){.asker = asker}, other) : NULL;

        if (network && *other->container)
                return str_printf("%s.%s", other->container, network);
        for (size_t i = 0; i < document->n_services; i++)
                if (document->services[i].address == address &&
                    cluster_member_is_in(asker->member, document->services[i].network))
                        return str_printf("%s.%s", document->services[i].name, document->services[i].network);
        return NULL;
}
