#pragma once
/* What fleet, deploys and the container engine must agree on about the containers of units with RecoverAfter=. */
#include <strings.h>

#include "base/str.h"
#include "base/util.h"

/* Stands before such a unit's name in the network's document. An engine without a fence then has no place for it. */
#define GUARDED_UNIT_PREFIX "guarded/"

/* `name` is as in --cap-add: in any case, and with or without "CAP_". */
static inline bool capability_evades_fence(const char *name) {
        static const char *const names[] = {"ALL", "BPF", "NET_ADMIN", "SYS_ADMIN", "SYS_MODULE"};

        if (strncasecmp(name, "CAP_", strlen("CAP_")) == 0)
                name += strlen("CAP_");
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (strcasecmp(name, names[i]) == 0)
                        return true;
        return false;
}
