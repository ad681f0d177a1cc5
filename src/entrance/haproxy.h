#pragma once
/* Writes HAProxy's configuration, for its versions from 2.6 on. Pure. */
#include <jansson.h>

#include "base/error.h"

#define HAPROXY_MAIN_FILE "haproxy.cfg"

/* Below HaproxySite.home. */
#define HAPROXY_JAIL "jail"
#define HAPROXY_STATS_SOCKET "stats.sock"

/* All is borrowed. The paths and the mark are the caller's own, and are not checked. */
typedef struct HaproxySite {
        const json_t *state, *routes; /* as plan.h has them */
        int64_t now;
        const char *home;   /* the folder of what all configurations share */
        const char *folder; /* where the files of this one will lie */
        const char *mark;   /* what "show info" gives as the description */
        unsigned uid, gid;  /* of the workers */
        bool has_ipv6;
} HaproxySite;

/* *ret is an object with the content of each file, by its name. A host is left out until it has a certificate, so the
 * state that it is served with is never older than its route. -EINVAL: a text is not safe to write; -ENOMEM. */
int haproxy_configure(const HaproxySite *site, json_t **ret, Error *error);
