#pragma once
/* The values of Network=, InternalNetwork= and Publish=. docs/units.md says what they mean. Pure. */
#include "base/error.h"
#include "base/str.h"

enum {
        NETWORK_NAME_MAX = 200,
        DNS_NAME_MAX = 253,
        PUBLISH_PATH_MAX = 1024,
        UNIT_NETWORKS_MAX = 256, /* lines of both keys */
        UNIT_NAMES_MAX = 256,    /* in one network */
        UNIT_PUBLISHED_MAX = 1024,
};

typedef struct UnitNetwork {
        char *name;
        StringList names; /* in lower case, each once */
        bool internal;
} UnitNetwork;

typedef struct UnitPublished {
        char *host; /* in lower case, without a dot at its end */
        char *path; /* "/", or else without a slash at its end */
        uint16_t port;
} UnitPublished;

typedef struct UnitNetworking {
        UnitNetwork *networks; /* each once */
        size_t n_networks;
        UnitPublished *published;
        size_t n_published;
} UnitNetworking;

void unit_networking_deinit(UnitNetworking *networking);

/* Fills the zeroed `to`. -ENOMEM. */
int unit_networking_copy(const UnitNetworking *from, UnitNetworking *to);

/* Add one line. -EINVAL with `error`, -ENOMEM. */
int unit_networking_add_network(UnitNetworking *to, const char *line, bool internal, Error *error);
int unit_networking_add_published(UnitNetworking *to, const char *line, Error *error);

/* Whether that can be a unit's name in a network. -EINVAL with `error`. */
int unit_network_name_check(const char *name, Error *error);

/* Reads HOST[/PATH] into heap strings, in the form of UnitPublished. -EINVAL with `error`, -ENOMEM. */
int unit_publish_parse(const char *text, char **ret_host, char **ret_path, Error *error);
