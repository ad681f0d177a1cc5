/* Ranks the addresses of this machine. The link of a default route comes first, and bridges of containers come last. */
#include "net/own-address.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LINE_BYTES = 256, WORDS_MAX = 11, HEX6_DIGITS = 32 };

typedef struct Line {
        char text[LINE_BYTES];
        const char *words[WORDS_MAX]; /* "" after the last */
} Line;

static bool read_line(FILE *file, Line *line) {
        char *rest = line->text;

        if (!fgets(line->text, sizeof(line->text), file))
                return false;
        for (size_t i = 0; i < WORDS_MAX; i++)
                line->words[i] = strtok_r(i == 0 ? line->text : NULL, " \t\n", &rest) ?: "";
        return true;
}

/* The tables are read under /proc/self, which a unit with ProcSubset=pid still has. */
static bool has_default_route(const char *link, bool six) {
        FILE *file = fopen(six ? "/proc/self/net/ipv6_route" : "/proc/self/net/route", "re");
        bool found = false;
        Line line;

        if (!file)
                return false;
        while (!found && read_line(file, &line))
                found = six ? str_equals(line.words[9], link) && str_equals(line.words[1], "00")
                            : str_equals(line.words[0], link) && str_equals(line.words[7], "00000000");
        (void)fclose(file);
        return found;
}

/* Temporary and deprecated addresses of IPv6 go away within days. */
static bool is_short_lived(const struct in6_addr *address) {
        FILE *file = fopen("/proc/self/net/if_inet6", "re");
        char hex[HEX6_DIGITS + 1];
        bool found = false;
        Line line;

        if (!file)
                return false;
        for (size_t i = 0; i < sizeof(address->s6_addr); i++)
                (void)snprintf(hex + 2 * i, 3, "%02x", address->s6_addr[i]);
        while (!found && read_line(file, &line))
                found = str_equals(line.words[0], hex) &&
                        (strtoul(line.words[4], NULL, 16) & (IFA_F_TEMPORARY | IFA_F_DEPRECATED));
        (void)fclose(file);
        return found;
}

bool own_address_is_shared(const char *address) {
        char path[sizeof(OWN_ADDRESS_SHARED_FOLDER "/") + INET6_ADDRSTRLEN];

        (void)snprintf(path, sizeof(path), OWN_ADDRESS_SHARED_FOLDER "/%s", address);
        return *address && access(path, F_OK) == 0;
}

static bool is_for_guests(const char *link) {
        static const char *const prefixes[] = {"docker", "faering", "br-", "veth", "virbr"};

        for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
                if (str_starts_with(link, prefixes[i]))
                        return true;
        return false;
}

/* Higher is better; 0: of no use to other machines. `address` is that of `one`. */
static unsigned rank(const struct ifaddrs *one, const void *address, bool six) {
        char text[INET6_ADDRSTRLEN];

        if (!inet_ntop(six ? AF_INET6 : AF_INET, address, text, sizeof(text)) || own_address_is_shared(text))
                return 0;
        if (!(one->ifa_flags & IFF_UP) || (one->ifa_flags & IFF_LOOPBACK))
                return 0;
        if (six && IN6_IS_ADDR_LINKLOCAL((const struct in6_addr *)address))
                return 0;
        return 1 + 8U * has_default_route(one->ifa_name, six) + 4U * !is_for_guests(one->ifa_name) +
               2U * !(six && is_short_lived(address)) + !six;
}

void own_address_fill(Url *url) {
        const bool serves_six = strchr(url->host, ':') && !strchr(url->host, '.');
        struct ifaddrs *all;
        unsigned best = 0;

        assert(url_is_wildcard(url));
        (void)snprintf(url->host, sizeof(url->host), "127.0.0.1");
        if (getifaddrs(&all) < 0)
                return;
        for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
                const void *socket_address = one->ifa_addr, *address;
                const int family = one->ifa_addr ? one->ifa_addr->sa_family : AF_UNSPEC;
                unsigned own;

                if (family == AF_INET)
                        address = &((const struct sockaddr_in *)socket_address)->sin_addr;
                else if (family == AF_INET6 && serves_six)
                        address = &((const struct sockaddr_in6 *)socket_address)->sin6_addr;
                else
                        continue;
                own = rank(one, address, family == AF_INET6);
                if (own <= best)
                        continue;
                best = own;
                (void)inet_ntop(family, address, url->host, sizeof(url->host));
        }
        freeifaddrs(all);
}
