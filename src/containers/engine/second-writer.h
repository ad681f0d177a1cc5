#pragma once
/*
 * Keeps Docker Compose and "faering deploy" from writing to the same data. Both give a project's volumes the same names,
 * so "docker compose up" in a deployed project would start a second database on the live files.
 */
#include "containers/engine/container.h"

/*
 * Returns -EBUSY if the container is one of Compose and would write to a volume of an application, or if it is an
 * application's and Compose writes to one of its volumes now. Other containers are never refused. The container's
 * volumes must be settled.
 */
int container_refuse_second_writer(const Container *container, Error *error);

/* Whether Docker Compose has made the container. */
bool container_is_of_compose(const Container *container);
