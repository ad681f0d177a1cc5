#pragma once
/* The hosts that the entrance answers for, and which of them can get a certificate. Pure. */
#include "base/str.h"

/* The ACME server that the first use proposes. */
#define ENTRANCE_ACME_DEFAULT "https://acme-v02.api.letsencrypt.org/directory"
#define ENTRANCE_ACME_NONE "none"

enum { ENTRANCE_HOST_MAX = 253 };

/* Whether it consists of labels of lower-case letters, digits and -. Such a text is one word in any file. */
bool entrance_host_is_valid(const char *host);

/* *.example.org stands for each name with one more label than example.org. */
bool entrance_host_is_wildcard(const char *host);

/* A route of a TCP port has a host such as ":2222". Returns that port, or 0 for any other text. */
uint16_t entrance_host_port(const char *host);

/* Whether it is a host, a wildcard, or a TCP port other than 80 and 443. */
bool entrance_host_is_routable(const char *host);

/* Whether a public CA could issue for it: it is not an address, a single label, or in a reserved domain. */
bool entrance_host_is_public(const char *host);

/* Whether a name of a certificate, such as *.example.org, covers the host. */
bool entrance_host_matches(const char *pattern, const char *host);
