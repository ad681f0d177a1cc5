#pragma once
/* Which name servers are asked for a container, in which order and for how long, as resolv.conf(5) has it. Pure. */
#include "base/str.h"

#define RESOLVER_ADDRESS "127.0.0.11"

enum { DNS_SERVERS_MAX = 3 /* as for glibc and Docker */, DNS_SERVER_TEXT = 64 };

typedef struct DnsServers {
        char addresses[DNS_SERVERS_MAX][DNS_SERVER_TEXT];
        size_t count;
        bool from_inside;  /* they are asked from the container's network namespace, and not from the machine's */
        unsigned timeout;  /* seconds for one question to one server */
        unsigned attempts; /* of each server */
} DnsServers;

typedef struct DnsWishes {
        Slice host_resolv;         /* the machine's resolv.conf */
        const StringList *servers; /* --dns, which replaces the machine's servers */
        const StringList *options; /* --dns-option, which replaces the machine's options */
        bool has_way_out;          /* false: the container is in internal networks only */
} DnsWishes;

/* -ENOMEM. */
int dns_servers_choose(const DnsWishes *wishes, DnsServers *ret);

/* Adds the options for the container's own resolv.conf. -ENOMEM. */
int dns_options_choose(const DnsWishes *wishes, StringList *options);

/* After this time the next server is asked, too. */
unsigned dns_servers_step_msec(const DnsServers *servers);

/* After this time a look-up has failed. */
unsigned dns_servers_patience_msec(const DnsServers *servers);
