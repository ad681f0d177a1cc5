/* Goes through the engine's networks and containers whenever the mender asks for a look. */
#include "containers/engine/network-care.h"

#include <linux/capability.h>
#include <sys/stat.h>

#include "base/text.h"
#include "containers/engine/endpoints.h"
#include "containers/network/network-mend.h"
#include "containers/network/resolver.h"
#include "containers/runtime/capability.h"

static bool may_change_links(const Container *container) {
        const ContainerSpec *spec = &container->spec;
        uint64_t granted = 0;

        (void)capability_choose(&spec->cap_add, &spec->cap_drop, spec->privileged, UINT64_MAX, &granted, NULL);
        return granted >> CAP_NET_ADMIN & 1;
}

/* A VPN client, for one, removes the default route on purpose. It may run in a container that has joined this one. */
static bool minds_its_links(Container *container) {
        map_foreach (&container->engine->by_id, entry) {
                const Container *other = entry->value;

                if (container_network_owner(other) == container && may_change_links(other))
                        return true;
        }
        return false;
}

static void mend_container(Container *container, Mending *mending) {
        const MendedContainer mended = {.id = container->id,
                                        .name = container->name,
                                        .minds_its_links = (mending->is_thorough || mending->has_new_sizes) &&
                                                           minds_its_links(container)};
        const Endpoint *lead = endpoints_find_lead(container);
        Error error = ERROR_NONE;
        int r;

        for (size_t i = 0; i < container->n_endpoints; i++) {
                const Endpoint *endpoint = &container->endpoints[i];
                ContainerNetwork *network = endpoint_network(container, endpoint);
                NetworkPlace place = {
                        .no_route = endpoint != lead, .more = &endpoint->more, .is_guarded = endpoint->is_guarded};

                TEXT_COPY(place.mac, endpoint->mac);
                if (network && endpoint->up)
                        network_mend_member(network, &mended, &place, mending);
                else if (endpoint_unit(endpoint))
                        (void)string_list_take(
                                &mending->faults,
                                str_printf("the container %s has lost its address in the cluster network, "
                                           "and needs a restart",
                                           container->name));
        }
        r = mending->is_thorough && container->resolver ? resolver_mend(container->resolver, &error) : 0;
        if (r != 0)
                mending_add(mending, r, &error, "the container %s could not reach its name server", container->name);
}

/* Returns 0 if the container has no process any more. */
static ino_t find_namespace(const Container *container) {
        _cleanup_free_ char *path = str_printf("/proc/%d/ns/net", (int)container->pid);
        struct stat status;

        return path && stat(path, &status) == 0 ? status.st_ino : 0;
}

/* Each run of a container gets a new network namespace. Those who have joined the old one stay in it, without links. */
static void check_joined(const Container *container, Mending *mending) {
        const Container *owner = container_network_owner(container);
        ino_t ours, theirs;

        if (!container_is_running(owner) || owner->started <= container->started)
                return;
        ours = find_namespace(container);
        theirs = find_namespace(owner);
        if (ours == 0 || theirs == 0 || ours == theirs)
                return;
        (void)string_list_take(&mending->faults,
                               str_printf("the container %s lost its network when %s restarted, and needs "
                                          "\"faering containers restart %s\"",
                                          container->name, owner->name, container->name));
}

/* The bridges come before their ports. */
static void look(void *userdata, Mending *mending) {
        Engine *engine = userdata;

        if (engine->ending)
                return;
        network_mend_all(engine->network, mending);
        cluster_network_mend(engine->cluster, mending);
        map_foreach (&engine->by_id, entry) {
                Container *container = entry->value;

                if (!container_is_running(container))
                        continue;
                if (container->has_network)
                        mend_container(container, mending);
                else if (container->spec.network == NETWORK_CONTAINER)
                        check_joined(container, mending);
        }
}

void network_care_start(Engine *engine) {
        const MenderSettings settings = {
                .loop = engine->loop, .look = look, .note = engine->settings->note, .userdata = engine};
        Error error = ERROR_NONE;

        if (engine->network && mender_new(&settings, &engine->mender, &error) < 0)
                engine->settings->note(error.text);
}
