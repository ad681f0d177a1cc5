/* Matches the engine's containers with the members of the cluster network's document. */
#include "containers/engine/cluster-place.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>

#include "containers/engine/endpoint-list.h"
#include "containers/engine/engine.h"
#include "containers/engine/guarded.h"
#include "os/link.h"

enum { SHORT_ID_LENGTH = 12 };

static uint32_t parse_address(const char *text) {
        struct in_addr address;

        return inet_pton(AF_INET, text, &address) == 1 ? ntohl(address.s_addr) : 0;
}

int cluster_place_take(const Container *container, Endpoint *endpoint, Error *error) {
        const ClusterDocument *document = cluster_network_document(container->engine->cluster);
        const char *unit = endpoint_unit(endpoint);
        const ClusterMember *member = document && unit ? cluster_document_unit(document, unit) : NULL;

        if (!unit)
                return 0;
        if (!member)
                return error_set(error, -ENODEV,
                                 "the cluster network has no place for the unit %.255s on this machine. Only a unit "
                                 "that fleet runs "
                                 "here, with Network= in its section [X-Fleet], can use --network cluster:%%n",
                                 unit);
        map_foreach (&container->engine->by_id, entry) {
                const Container *other = entry->value;
                const Endpoint *place = endpoint_find_place(other);

                if (place && place->up && str_equals(place->network, endpoint->network))
                        return error_set(error, -EBUSY,
                                         "the container %s has the place of %s in the cluster network. Stop it first, "
                                         "or share its "
                                         "address with --network container:%s",
                                         other->name, unit, other->name);
        }
        (void)cluster_address_format(member->address, endpoint->address);
        endpoint->internal = member->internal;
        endpoint->is_guarded = member->is_guarded;
        return member->is_guarded ? container_check_guarded(container, unit, error) : 0;
}

/* ---- names ---- */

/* NULL: the container has no place, or the document has dropped it. */
static const ClusterMember *find_member(const Container *container) {
        const ClusterDocument *document = cluster_network_document(container->engine->cluster);
        const Endpoint *place = endpoint_find_place(container);

        return document && place && place->up ? cluster_document_unit(document, endpoint_unit(place)) : NULL;
}

ClusterAnswer cluster_place_resolve(const Container *container, const char *name, StringList *addresses) {
        _cleanup_string_list_ StringList own = {0};
        const ClusterAsker asker = {cluster_network_document(container->engine->cluster), find_member(container), &own};

        if (!asker.member || string_list_add(&own, container->name) < 0 ||
            string_list_add(&own, container->spec.host_name ?: container->name) < 0 ||
            string_list_add_slice(&own, (Slice){container->id, SHORT_ID_LENGTH}) < 0)
                return CLUSTER_UNKNOWN;
        return cluster_names_resolve(&asker, name, addresses);
}

char *cluster_place_find_name(const Container *container, const char *address) {
        const ClusterAsker asker = {.document = cluster_network_document(container->engine->cluster),
                                    .member = find_member(container)};
        const uint32_t wanted = parse_address(address);

        if (!asker.member)
                return NULL;
        if (asker.member->address == wanted && !*asker.member->container)
                return strdup(container->name);
        return cluster_names_find(&asker, wanted);
}

/* ---- a new document ---- */

/* A container that the document merely lacks keeps its link: the rules let nothing through, and it may be listed again. */
static bool is_displaced(const ClusterDocument *document, const Endpoint *place) {
        const ClusterMember *of_address = cluster_document_member(document, parse_address(place->address));

        if (of_address && of_address->is_guarded != place->is_guarded)
                return true;
        return of_address != cluster_document_unit(document, endpoint_unit(place));
}

static void displace(Container *container, Endpoint *place) {
        Error error = ERROR_NONE;

        container_network_part(cluster_network_routed(container->engine->cluster), container->id);
        place->up = false;
        (void)error_set(&error, 0,
                        "the container %s has lost its address %s in the cluster network: restart the unit %s",
                        container->name, place->address, endpoint_unit(place));
        container->engine->settings->note(error.text);
        if (container_save(container, &error) < 0)
                container->engine->settings->note(error.text);
}

void cluster_places_make_room(void *engine, const ClusterDocument *document, bool all) {
        const Engine *own = engine;

        if (!cluster_network_routed(own->cluster))
                return;
        map_foreach (&own->by_id, entry) {
                Endpoint *place = endpoint_find_place(entry->value);

                if (place && place->up && (all || is_displaced(document, place)))
                        displace(entry->value, place);
        }
}

static int abort_inside(void *ends, Error *error) {
        (void)error;
        return tcp_abort(ends);
}

static int abort_connection(const Engine *engine, TcpEnds ends) {
        map_foreach (&engine->by_id, entry) {
                const Container *container = entry->value;
                const Endpoint *place = endpoint_find_place(container);
                _cleanup_free_ char *path = NULL;
                _cleanup_close_ int inside = -1;

                if (!place || !place->up || parse_address(place->address) != ends.local)
                        continue;
                path = container_network_namespace(engine->network, container->id);
                if (!path)
                        return -ENOMEM;
                inside = open(path, O_RDONLY | O_CLOEXEC);
                return inside < 0 ? -errno : net_namespace_run(inside, abort_inside, &ends, NULL);
        }
        return tcp_abort(&ends);
}

void cluster_places_reset(void *engine, const TcpEnds *ends) {
        const Engine *own = engine;
        const int r = abort_connection(own, *ends);
        char room[ADDRESS_TEXT];
        Error error = ERROR_NONE;

        if (r >= 0)
                return;
        (void)error_set_errno(
                &error, r,
                "a connection of %s to the former holder of a role is cut, but is reset only when it next sends",
                cluster_address_format(ends->local, room));
        own->settings->note(error.text);
}
