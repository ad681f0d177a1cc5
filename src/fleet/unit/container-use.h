#pragma once
/* What a unit file asks of its machine's container engine. Pure. */
#include "unitfile/unitfile.h"

enum { CONTAINER_NAMES_MAX = 16 };

typedef struct ContainerUse {
        bool any;             /* a command that starts the unit calls docker */
        bool attaches;        /* ExecStart= stays with a container until that ends */
        bool pulls;           /* one of the commands is "docker pull" */
        bool ignores_pull;    /* and the unit goes on if that fails */
        bool requires_engine; /* the service manager does not start the unit without the engine's service */
        char *pulled;         /* the first image that ExecStartPre= pulls; may be NULL */
        StringList names;     /* of the containers, as far as the file spells them out */
} ContainerUse;

void container_use_deinit(ContainerUse *use);
#define _cleanup_container_use_ _cleanup_(container_use_deinit)

/* Fills a zeroed `use` from the text of the unit of that name. A text that is not a unit file uses nothing. -ENOMEM. */
int container_use_read(const char *text, const char *name, ContainerUse *use);

/* Whether the unit called `name` cannot start without the unit `other`, or is stopped with it. */
bool unit_depends_on(const UnitFile *file, const char *name, const char *other);
