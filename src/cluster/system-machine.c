/* What this machine is: its names, its hardware and its addresses. */
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <strings.h>

#include "cluster/system-internal.h"
#include "net/address.h"
#include "net/own-address.h"
#include "os/file.h"
#include "os/folder.h"

#define CARDS "/sys/class/net"
#define SOCKET_LIST_MAX ((size_t)64 << 20)

/* No machine has these (RFC 5737, RFC 3849), so that the way there is the default route. */
#define SOMEWHERE_IPV4 "192.0.2.1"
#define SOMEWHERE_IPV6 "2001:db8:ffff:ffff::1"

enum { LINE_MAX_BYTES = 4096, UUID_LENGTH = 36, UUID_DIFFERENT_DIGITS_MIN = 4, MAPPED_IPV4_OFFSET = 12 };

/* ---- names ---- */

int system_host_name(System *system, char ret_short[static HOST_TEXT_MAX], char ret_full[static HOST_TEXT_MAX]) {
        const struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
        struct addrinfo *found = NULL;
        char name[HOST_TEXT_MAX] = "";

        (void)system;
        if (gethostname(name, sizeof(name) - 1) < 0)
                return -errno;
        (void)snprintf(ret_short, HOST_TEXT_MAX, "%.*s", (int)strcspn(name, "."), name);
        if (!machine_host_is_valid(name) && getaddrinfo(name, NULL, &hints, &found) == 0) {
                (void)snprintf(name, sizeof(name), "%s", found->ai_canonname ?: "");
                freeaddrinfo(found);
        }
        (void)snprintf(ret_full, HOST_TEXT_MAX, "%s", machine_host_is_valid(name) ? name : "");
        return 0;
}

/* ---- hardware ---- */

/* The contents of a small file without blanks at their ends, to be freed. NULL: it cannot be read. */
static char *read_word(const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (file_read(path, LINE_MAX_BYTES, &text, NULL) < 0 || !buffer_string(&text))
                return NULL;
        return slice_dup(slice_trim(buffer_slice(&text)));
}

/* Some makers leave zeros there, or the same example in every board. */
static bool uuid_is_plausible(const char *uuid) {
        static const char *const examples[] = {"03000200-0400-0500-0006-000700080009",
                                               "00020003-0004-0005-0006-000700080009",
                                               "12345678-1234-5678-90ab-cddeefaabbcc"};
        size_t different = 0;

        for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
                if (strcasecmp(uuid, examples[i]) == 0)
                        return false;
        for (const char *digit = "0123456789abcdef"; *digit; digit++)
                different += strchr(uuid, *digit) != NULL;
        return strlen(uuid) == UUID_LENGTH && !strchr(uuid, ' ') && different >= UUID_DIFFERENT_DIGITS_MIN;
}

static char *card_read(const char *card, const char *file) {
        _cleanup_free_ char *path = str_printf(CARDS "/%s/%s", card, file);

        return path ? read_word(path) : NULL;
}

static bool card_has(const char *card, const char *file) {
        _cleanup_free_ char *path = str_printf(CARDS "/%s/%s", card, file);

        return path && access(path, F_OK) == 0;
}

/* A real card counts, unless the kernel draws its address anew at each boot. A container has none; there the veth that leads
 * out counts, with or without a route. Bridges and tunnels have a DEVTYPE, and the veths of its own containers are in a bridge. */
static bool card_counts(const char *card, bool in_container) {
        _cleanup_free_ char *type = card_read(card, "type"), *origin = card_read(card, "addr_assign_type"),
                            *event = card_read(card, "uevent");

        if (!type || !str_equals(type, "1")) /* ARPHRD_ETHER */
                return false;
        if (card_has(card, "device"))
                return !origin || !str_equals(origin, "1"); /* NET_ADDR_RANDOM */
        return in_container && event && !strstr(event, "DEVTYPE=") && !card_has(card, "brport") &&
               !card_has(card, "tun_flags");
}

static int list_cards(bool in_container, StringList *addresses) {
        _cleanup_(closedirp) DIR *cards = opendir(CARDS);
        const struct dirent *card;

        while (cards && (card = readdir(cards))) {
                _cleanup_free_ char *address = NULL;

                if (!card_counts(card->d_name, in_container))
                        continue;
                address = card_read(card->d_name, "bonding_slave/perm_hwaddr") ?: card_read(card->d_name, "address");
                if (address && address[strspn(address, "0:")] && string_list_add(addresses, address) < 0)
                        return -ENOMEM;
        }
        string_list_sort(addresses);
        return 0;
}

int system_hardware(System *system, char **ret) {
        bool in_container = access("/run/systemd/container", F_OK) == 0;
        _cleanup_free_ char *uuid = in_container ? NULL : read_word("/sys/class/dmi/id/product_uuid");
        _cleanup_string_list_ StringList addresses = {0};
        _cleanup_buffer_ Buffer words = BUFFER_INIT;
        char *text;
        int r;

        (void)system;
        if (uuid && uuid_is_plausible(uuid)) {
                *ret = take_ptr(uuid);
                return 0;
        }
        r = list_cards(in_container, &addresses);
        if (r < 0)
                return r;
        for (size_t i = 0; i < addresses.length; i++)
                (void)buffer_printf(&words, "%s%s", i > 0 ? " " : "", addresses.items[i]);
        text = buffer_steal_string(&words, NULL);
        if (!text)
                return -ENOMEM;
        *ret = text;
        return 0;
}

/* ---- addresses ---- */

static int format_address(const struct sockaddr *address, char ret[static MACHINE_ADDRESS_MAX]) {
        const struct sockaddr_in *four = (const void *)address;
        const struct sockaddr_in6 *six = (const void *)address;

        if (address->sa_family == AF_INET)
                (void)inet_ntop(AF_INET, &four->sin_addr, ret, MACHINE_ADDRESS_MAX);
        else if (address->sa_family != AF_INET6)
                return -EAFNOSUPPORT;
        else if (IN6_IS_ADDR_V4MAPPED(&six->sin6_addr))
                (void)inet_ntop(AF_INET, six->sin6_addr.s6_addr + MAPPED_IPV4_OFFSET, ret, MACHINE_ADDRESS_MAX);
        else
                (void)inet_ntop(AF_INET6, &six->sin6_addr, ret, MACHINE_ADDRESS_MAX);
        return 0;
}

int system_format_address(const struct sockaddr_storage *address, char ret[static MACHINE_ADDRESS_MAX]) {
        return format_address((const struct sockaddr *)address, ret);
}

static bool can_bind(const char *address) {
        struct sockaddr_storage own;
        _cleanup_close_ int fd = -1;

        if (address_parse(address, 0, &own) < 0)
                return false;
        fd = socket(own.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        return fd >= 0 && bind(fd, (struct sockaddr *)&own, sizeof(own)) == 0;
}

/* The list has tentative addresses too, and with ip_nonlocal_bind any address can be bound. So both are asked. */
bool system_has_address(System *system, const char *address) {
        struct ifaddrs *all = NULL;
        bool found = false;

        (void)system;
        if (!can_bind(address) || own_address_is_shared(address))
                return false;
        if (getifaddrs(&all) < 0)
                return true; /* faering-join may not use netlink */
        for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next) {
                char text[MACHINE_ADDRESS_MAX];

                found = one->ifa_addr && format_address(one->ifa_addr, text) == 0 && str_equals(text, address);
        }
        freeifaddrs(all);
        return found;
}

/* Connecting a datagram socket sends nothing: the kernel only chooses the way. */
static int find_source(const char *towards, char ret[static MACHINE_ADDRESS_MAX]) {
        const Url url = system_url(towards, JOIN_PORT);
        struct sockaddr_storage target, own = {0};
        socklen_t length = sizeof(own);
        _cleanup_close_ int fd = -1;
        char text[MACHINE_ADDRESS_MAX];
        int r = address_resolve(&url, &target, NULL);

        if (r < 0)
                return r;
        fd = socket(target.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || connect(fd, (struct sockaddr *)&target, sizeof(target)) < 0 ||
            getsockname(fd, (struct sockaddr *)&own, &length) < 0)
                return -errno;
        r = system_format_address(&own, text);
        if (r >= 0 && own_address_is_shared(text))
                return -EADDRNOTAVAIL;
        return r < 0 ? r : machine_address_check(text, ret, NULL);
}

int system_find_address(System *system, const char *towards, char ret[static MACHINE_ADDRESS_MAX]) {
        (void)system;
        if (towards)
                return find_source(towards, ret);
        return find_source(SOMEWHERE_IPV4, ret) == 0 ? 0 : find_source(SOMEWHERE_IPV6, ret);
}

bool system_has_docker(System *system) {
        _cleanup_buffer_ Buffer sockets = BUFFER_INIT;

        (void)system;
        return file_read("/proc/net/unix", SOCKET_LIST_MAX, &sockets, NULL) >= 0 && buffer_string(&sockets) &&
               strstr(buffer_string(&sockets), "/run/docker.sock\n");
}
