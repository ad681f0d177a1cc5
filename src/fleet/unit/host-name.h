#pragma once
/*
 * The host name of an application's instance. Programs file their data under it, so it must not depend on the container.
 * It looks like Docker's, which is the beginning of the container's ID. Pure.
 */
#include <stdbool.h>

enum { INSTANCE_HOST_LENGTH = 12 };

typedef struct InstanceHost {
        char text[INSTANCE_HOST_LENGTH + 1]; /* "": there is none */
} InstanceHost;

/* The name that an instance has unless the cluster has recorded another. Stored data depends on it: never change it. */
InstanceHost instance_host_of_unit(const char *unit);

/* The same for the instance of a global unit on the machine with that ID. It is never recorded. */
InstanceHost instance_host_of_global(const char *unit, const char *machine);

/* Empty unless the text is such a name. It may be NULL. */
InstanceHost instance_host_read(const char *text);

/* `label` is the container's APPLICATION_HOST_LABEL. One of 0.3.0 has none, and is named after its ID. */
InstanceHost instance_host_of_container(const char *label, const char *id);
