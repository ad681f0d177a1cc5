#include "cli/cluster/this-machine.h"

#include <errno.h>
#include <grp.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

#include "net/address.h"
#include "os/file.h"

#define FILE_MAX ((size_t)64 << 10)

/* No machine has it (RFC 5737), so that the way there is the default route. */
#define SOMEWHERE "192.0.2.1"

int this_machine_file(const char *path, Buffer *ret, Error *error) {
        int r = file_read(path, FILE_MAX, ret, error);

        if (r == -ENOENT)
                return error_set(error, r,
                                 "this machine belongs to no cluster: \"faering cluster init\" creates one, \"faering "
                                 "cluster join\" joins one");
        return r;
}

int this_machine_read(ThisMachine *ret, Error *error) {
        _cleanup_buffer_ Buffer authority = BUFFER_INIT, certificate = BUFFER_INIT;
        ThisMachine machine;
        int r = this_machine_file(MACHINE_CERTIFICATE, &certificate, error);

        if (r >= 0)
                r = this_machine_file(MACHINE_AUTHORITY, &authority, error);
        if (r >= 0)
                r = identity_read(buffer_slice(&certificate), &machine.identity, error);
        if (r >= 0)
                r = authority_read_name(buffer_slice(&authority), machine.cluster, error);
        if (r >= 0)
                r = authority_fingerprint(buffer_slice(&authority), machine.authority, error);
        machine.provisional = authority_is_provisional(buffer_slice(&authority));
        if (r >= 0)
                *ret = machine;
        return r;
}

int this_machine_host(MachineHost *ret, Error *error) {
        const struct group *group = getgrnam("faering-store");

        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can do this");
        if (!group)
                return error_set(error, -ENOENT, "the store's user is missing: \"systemd-sysusers\" makes it");
        *ret = (MachineHost){.root = "", .store_group = group->gr_gid, .services = &services_systemd};
        return 0;
}

/* Nothing is sent: the kernel only chooses the way. */
static int find_source(const char *towards, char address[static MACHINE_ADDRESS_MAX], Error *error) {
        struct sockaddr_storage target, own = {0};
        socklen_t length = sizeof(own);
        _cleanup_close_ int fd = -1;
        char text[80];
        Url url = {.scheme = URL_HTTPS, .port = JOIN_PORT};
        int r;

        (void)snprintf(url.host, sizeof(url.host), "%s", towards);
        r = address_resolve(&url, &target, error);
        if (r < 0)
                return r;
        fd = socket(target.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || connect(fd, (struct sockaddr *)&target, sizeof(target)) < 0 ||
            getsockname(fd, (struct sockaddr *)&own, &length) < 0)
                return -errno;
        address_format(&own, text, sizeof(text));
        *strrchr(text, ':') = '\0';
        text[strcspn(text, "]")] = '\0';
        return machine_address_check(text + (*text == '['), address, error);
}

bool this_machine_has(const char *address) {
        struct ifaddrs *all = NULL;
        bool found = false;

        if (getifaddrs(&all) < 0)
                return false;
        for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next) {
                int family = one->ifa_addr ? one->ifa_addr->sa_family : AF_UNSPEC;
                char text[NI_MAXHOST];

                found = (family == AF_INET || family == AF_INET6) &&
                        getnameinfo(one->ifa_addr,
                                    family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6), text,
                                    sizeof(text), NULL, 0, NI_NUMERICHOST) == 0 &&
                        str_equals(text, address);
        }
        freeifaddrs(all);
        return found;
}

static int find_name(char *name, size_t size) {
        if (gethostname(name, size) < 0)
                return -errno;
        name[size - 1] = '\0';
        name[strcspn(name, ".")] = '\0';
        return 0;
}

int this_machine_identify(const char *name, const char *address, const char *towards, Identity *ret, Error *error) {
        Identity identity = {.role = MACHINE_VOTER};
        char own[256];
        int r = name ? 0 : find_name(own, sizeof(own));

        if (r >= 0)
                r = machine_name_check(name ?: own, error);
        if (r < 0)
                return name ? r : error_prefix(error, r, "this host's name cannot be used; choose another with --name");
        memcpy(identity.name, name ?: own, strlen(name ?: own) + 1); /* the check has measured it */
        r = address ? machine_address_check(address, identity.address, error)
                    : find_source(towards ?: SOMEWHERE, identity.address, error);
        if (r < 0 && !address)
                return error_set(error, r,
                                 "cannot tell by which address other machines reach this one: give it with --address");
        if (r >= 0)
                *ret = identity;
        return r;
}

int this_machine_store(StoreLink *ret, Error *error) {
        static const char socket[] = "/run/faering/store/client.sock";

        if (access(socket, W_OK) < 0)
                return error_set(error, -errno, "%s",
                                 errno == EACCES ? "only root and the group faering may change the cluster"
                                                 : "the store of this machine does not run: \"systemctl status "
                                                   "faering-store\" says why");
        return store_link_open(ret, "unix:///run/faering/store/client.sock", NULL, error);
}

int this_machine_tls(TlsContext **ret, Error *error) {
        const TlsSettings settings = {
                .cert_file = MACHINE_CERTIFICATE, .key_file = MACHINE_KEY, .ca_file = MACHINE_AUTHORITY};

        return tls_context_new(&settings, ret, error);
}
