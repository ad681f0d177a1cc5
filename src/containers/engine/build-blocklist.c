/* Lists the networks of containers for a blocklist, and writes it into a container's network namespace. */
#include "containers/engine/build-blocklist.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "containers/engine/networks.h"
#include "containers/network/dns-servers.h"
#include "containers/network/nft.h"
#include "net/blocklist.h"
#include "os/file.h"
#include "os/link.h"

#define TABLE "inet faering-fence"

/* `network` may be NULL. */
static int add_network(const ContainerNetwork *network, StringList *blocklist) {
        char subnet6[ADDRESS6_TEXT + 4];

        if (!network)
                return 0;
        if (string_list_add(blocklist, container_network_subnet(network)) < 0)
                return -ENOMEM;
        if (!container_network_ipv6(network))
                return 0;
        subnet6_format(container_network_ipv6(network), subnet6);
        return string_list_add(blocklist, subnet6);
}

int build_blocklist_make(const Engine *engine, StringList *blocklist, Error *error) {
        const ContainerNetwork *routed = engine->cluster ? cluster_network_routed(engine->cluster) : NULL;
        int r;

        string_list_deinit(blocklist);
        r = blocklist_add_machine(blocklist);
        if (r < 0)
                return error_set_errno(error, r, "cannot list the addresses of this machine");
        if (add_network(engine->network, blocklist) < 0 || add_network(routed, blocklist) < 0)
                return -ENOMEM;
        map_foreach (&engine->networks, entry)
                if (add_network(((const Network *)entry->value)->network, blocklist) < 0)
                        return -ENOMEM;
        return 0;
}

/* A name server may be the machine itself, or have a link-local address as in some clouds. */
static int format_name_servers(const Container *container, Buffer *rules, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/resolv.conf", container->directory);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const StringList none = {0};
        DnsWishes wishes = {.servers = &none, .options = &none, .has_way_out = true};
        DnsServers servers;
        const int r = path ? file_read(path, FILE_SMALL_MAX, &text, error) : -ENOMEM;

        if (r < 0)
                return r;
        wishes.host_resolv = buffer_slice(&text);
        if (dns_servers_choose(&wishes, &servers) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < servers.count; i++)
                if (!strchr(servers.addresses[i], ':')) /* the default bridge has no IPv6 */
                        (void)buffer_printf(rules, "ip daddr %s meta l4proto { tcp, udp } th dport 53 accept\n",
                                            servers.addresses[i]);
        return 0;
}

static int apply_inside(void *rules, Error *error) {
        return nft_apply(buffer_string(rules), error);
}

int build_blocklist_apply(const Container *container, Error *error) {
        _cleanup_string_list_ StringList blocklist = {0};
        _cleanup_buffer_ Buffer rules = BUFFER_INIT;
        _cleanup_free_ char *path = NULL;
        _cleanup_close_ int inside = -1;
        int r;

        if (!container->has_blocklist || container->spec.network == NETWORK_NONE)
                return 0;
        if (!container->has_network)
                return error_set(error, -EPERM, "a build of a deploy key needs a network of its own");
        r = build_blocklist_make(container->engine, &blocklist, error);
        if (r < 0)
                return r;
        (void)buffer_append_string(&rules, "table " TABLE "\nflush table " TABLE "\ntable " TABLE " {\nchain output {\n"
                                           "type filter hook output priority filter; policy accept;\n"
                                           "oifname \"lo\" accept\n");
        r = format_name_servers(container, &rules, error);
        if (r < 0)
                return r;
        blocklist_format_rules(&blocklist, &rules);
        (void)buffer_append_string(&rules, "}\n}\n");
        path = container_network_namespace(container->engine->network, container->id);
        if (!path || buffer_failed(&rules) < 0 || !buffer_string(&rules))
                return -ENOMEM;
        inside = open(path, O_RDONLY | O_CLOEXEC);
        if (inside < 0)
                return error_set_errno(error, -errno, "cannot open %s", path);
        return net_namespace_run(inside, apply_inside, &rules, error);
}

void build_blocklist_renew(Engine *engine) {
        map_foreach (&engine->by_id, entry) {
                Container *container = entry->value;
                Error error = ERROR_NONE;

                if (container->link && container->has_network && build_blocklist_apply(container, &error) < 0)
                        (void)shim_link_signal(container->link, SIGKILL);
        }
}
