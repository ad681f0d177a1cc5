#pragma once
/*
 * The ranges of addresses that a dockerd on this machine uses, also while it does not run. At its start it gives each stored
 * network its old range without a look at the routes, and the link that came first then gets the traffic of both.
 */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

/* Zeroed is empty and valid. Ranges are texts such as "172.17.0.1/16", of either family. */
typedef struct DockerRanges {
        StringList fixed;  /* dockerd takes these, whoever has them */
        StringList owners; /* for each of them the name of its bridge, or its key in daemon.json */
        StringList pools;  /* dockerd takes parts of these that are free */
} DockerRanges;

void docker_ranges_deinit(DockerRanges *ranges);
#define _cleanup_docker_ranges_ _cleanup_(docker_ranges_deinit)

bool docker_is_installed(void);

/* Adds the bridge networks of a local-kv.db. -EBADMSG, -ENOMEM. */
int docker_ranges_parse(DockerRanges *ranges, Slice database);

/* Fills a zeroed `ranges` from Docker's files. `settings` is its daemon.json, which is NULL if there is none. After a failure
 * `ranges` has all that could be read. */
int docker_ranges_read(DockerRanges *ranges, const json_t *settings, Error *error);

/* Returns the index of a fixed range that has addresses in common with `range`, or -1. */
int docker_ranges_find(const DockerRanges *ranges, const char *range);
