/* What `secure` does to a cluster that was founded without certificates. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/everywhere.h"
#include "cli/cluster/this-machine.h"
#include "cluster/rules/conversion.h"

static const Everywhere follower = {.unit = "faering-secure.service",
                                    .description = "Gets certificates for this machine's store",
                                    .command = "secure --follow"};

bool cluster_can_convert(void) {
        return geteuid() == 0 && services_systemd.is_active(NULL, MACHINE_STORE_UNIT);
}

static int look(const json_t *member, TlsContext *tls, Error *error) {
        const char *text = json_string_value(json_array_get(json_object_get(member, "clientURLs"), 0)) ?: "";
        _cleanup_store_link_ StoreLink link = {0};
        char by_tls[URL_TEXT_MAX];
        Url url = {0};
        int r = url_parse(text, 2379, &url, error);

        url.scheme = URL_HTTPS;
        if (r >= 0) {
                url_format(&url, by_tls);
                r = store_link_open(&link, by_tls, tls, error);
        }
        if (r >= 0)
                r = store_link_check_health(&link, error);
        return r < 0 ? error_prefix(error, r, "member %s does not answer by TLS", json_text(member, "name")) : 0;
}

int cluster_check_tls(Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        json_auto_t *members = NULL;
        TlsContext *tls = NULL;
        json_t *member;
        size_t i;
        int r = access(MACHINE_CERTIFICATE, F_OK) < 0
                        ? error_set_errno(error, -errno, "this machine has no certificates")
                        : this_machine_tls(&tls, error);

        if (r >= 0)
                r = this_machine_store(&store, error);
        if (r >= 0)
                r = store_link_list_members(&store, &members, error);
        json_array_foreach (members, i, member)
                r = r < 0 ? r : look(member, tls, error);
        (void)tls_context_free(tls);
        return r;
}

static void tell(const char *address) {
        printf("%s has a certificate, and accepts both TLS and plain HTTP.\n", address);
        cli_flush();
}

static int list_addresses(StoreLink *store, StringList *addresses, Error *error) {
        json_auto_t *members = NULL;
        json_t *member;
        size_t i;
        int r = store_link_list_members(store, &members, error);

        json_array_foreach (members, i, member) {
                char address[MACHINE_ADDRESS_MAX];

                r = r < 0 ? r : conversion_address(member, address, error);
                r = r < 0 ? r : string_list_add(addresses, address);
        }
        return r;
}

int cluster_convert(Error *error) {
        _cleanup_string_list_ StringList addresses = {0};
        _cleanup_store_link_ StoreLink store = {0};
        MachineHost host;
        int r = this_machine_host(&host, error);

        if (r >= 0)
                r = this_machine_store(&store, error);
        if (r >= 0)
                r = list_addresses(&store, &addresses, error);
        if (r >= 0)
                r = everywhere_start(&follower, error);
        if (r < 0)
                return r;
        r = conversion_lead(&store, &addresses, tell, error);
        everywhere_stop(&follower);
        return r;
}

/* The member that this machine is: by its address, as its name may be none that a certificate can have. */
static int identify(StoreLink *store, Identity *ret, Error *error) {
        _cleanup_string_list_ StringList addresses = {0};
        int r = list_addresses(store, &addresses, error);

        for (size_t i = 0; r >= 0 && i < addresses.length; i++)
                if (this_machine_has(addresses.items[i]))
                        return this_machine_identify(NULL, addresses.items[i], NULL, ret, error);
        return r < 0 ? r : 1;
}

int cluster_convert_follow(Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        Identity identity;
        MachineHost host;
        int r = this_machine_host(&host, error);

        if (r >= 0)
                r = this_machine_store(&store, error);
        if (r >= 0)
                r = identify(&store, &identity, error);
        return r != 0 ? r : conversion_follow(&store, &host, &identity, error);
}

int cluster_convert_finish(Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        int r = this_machine_store(&store, error);

        return r < 0 ? r : conversion_finish(&store, error);
}
