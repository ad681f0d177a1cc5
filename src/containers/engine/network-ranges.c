/* Bridges that do not exist yet have no routes. Their ranges are added to the kernel's list as if they had. */
#include "containers/engine/network-ranges.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "containers/engine/engine.h"
#include "containers/image/registry-config.h"
#include "containers/network/subnet.h"
#include "os/file.h"
#include "os/link.h"

/* Docker reads its own daemon.json, whatever our --config-file names. */
void network_ranges_read(const Engine *engine, DockerRanges *docker) {
        json_auto_t *settings = NULL;
        Error error = ERROR_NONE;
        const int loaded = registry_config_load_file(REGISTRY_CONFIG_DIRECTORY "/daemon.json", &settings, &error);

        if (docker_ranges_read(docker, settings, &error) == 0 && (loaded >= 0 || loaded == -ENOENT))
                return;
        (void)error_prefix(&error, -EIO, "networks may get ranges that Docker has stored");
        engine->settings->note(error.text);
}

static bool find_free(const Network *network, Slice routes, char ret[static SUBNET_TEXT]) {
        const unsigned first = (unsigned)strtoul(json_text(network->labels, APPLICATION_RANGE_LABEL), NULL, 10);

        return json_object_get(network->labels, APPLICATION_LABEL) ? subnet_choose_small(routes, first, ret)
                                                                   : subnet_choose(routes, ret);
}

/* Docker's pools may cover all that we choose from, and then give way. So does the database of a Docker that was removed. */
static bool choose(const Engine *engine, const DockerRanges *docker, const Network *network,
                   char ret[static SUBNET_TEXT]) {
        _cleanup_buffer_ Buffer routes = BUFFER_INIT;
        size_t without_docker, without_pools;

        (void)file_read("/proc/thread-self/net/route", FILE_SMALL_MAX, &routes, NULL);
        map_foreach (&engine->networks, entry)
                subnet_add_route(&routes, ((const Network *)entry->value)->address);
        without_docker = buffer_length(&routes);
        for (size_t i = 0; i < docker->fixed.length; i++)
                subnet_add_route(&routes, docker->fixed.items[i]);
        without_pools = buffer_length(&routes);
        for (size_t i = 0; i < docker->pools.length; i++)
                subnet_add_route(&routes, docker->pools.items[i]);
        if (buffer_failed(&routes))
                return false;
        if (find_free(network, buffer_slice(&routes), ret) ||
            find_free(network, (Slice){buffer_data(&routes), without_pools}, ret))
                return true;
        return !network->address && !docker_is_installed() &&
               find_free(network, (Slice){buffer_data(&routes), without_docker}, ret);
}

int network_ranges_settle(const Engine *engine, const DockerRanges *docker, Network *network, Error *error) {
        const bool needs_one = !network->address || docker_ranges_find(docker, network->address) >= 0;
        char address[SUBNET_TEXT], *copy;

        if (!network->is_chosen)
                return 0;
        if (!link_find_address(network->link, address) && !(needs_one && choose(engine, docker, network, address))) {
                if (network->address)
                        return 0;
                return error_set(error, -ENODEV,
                                 "could not find an available, non-overlapping IPv4 address pool among the defaults to "
                                 "assign to the network: give it a subnet, or remove unused networks%s",
                                 docker->fixed.length > 0 ? ", also those of Docker" : "");
        }
        if (network->address && str_equals(network->address, address))
                return 0;
        copy = strdup(address);
        if (!copy)
                return error_set_errno(error, -ENOMEM, "cannot choose the range of the network %.128s", network->name);
        free(network->address);
        network->address = copy;
        return 1;
}

Error network_ranges_warn(const Engine *engine, const DockerRanges *docker, const Network *network) {
        char subnet6[ADDRESS6_TEXT + 4] = "";
        const int four = docker_ranges_find(docker, network->address);
        Error warning = ERROR_NONE;
        int at;

        if (network->ipv6.gateway[0])
                subnet6_format(&network->ipv6, subnet6);
        at = four >= 0 ? four : docker_ranges_find(docker, subnet6);
        if (at < 0)
                return warning;
        (void)error_set(&warning, -EADDRINUSE,
                        "the network %.128s (%s) overlaps Docker's %.16s (%.64s), so the containers of one of them "
                        "lose their network while both exist. %s",
                        network->name, four >= 0 ? network->address : subnet6, docker->owners.items[at],
                        docker->fixed.items[at],
                        network->is_chosen && four >= 0 ? "It takes a free range at the next boot, if there is one"
                                                        : "Give one of them another range");
        engine->settings->note(warning.text);
        return warning;
}
