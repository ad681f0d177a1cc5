#pragma once
/* What a unit file asks of its machine's container engine. Pure. */
#include "units/file/unitfile.h"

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

/* `platform` is "" unless the command names one. Returns 0, or a negative errno that ends the search. */
typedef int (*ContainerImageFound)(void *userdata, const char *image, const char *platform);

/* Calls `each` for the images that the unit runs or pulls, as far as its text spells them out. The search ends at a
 * command that makes an image, such as "docker build", since no registry need have those that follow. -ENOMEM. */
int container_images_find(const char *text, const char *name, ContainerImageFound each, void *userdata);

/* Whether the unit called `name` cannot start without the unit `other`, or is stopped with it. */
bool unit_depends_on(const UnitFile *file, const char *name, const char *other);
