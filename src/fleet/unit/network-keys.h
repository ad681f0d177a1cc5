#pragma once
/* The values of Network=, InternalNetwork=, Publish=, Redirect= and Role=. docs/units.md says what they mean. Pure. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

enum {
        NETWORK_NAME_MAX = 200,
        DNS_NAME_MAX = 253,
        PUBLISH_PATH_MAX = 1024,
        UNIT_NETWORKS_MAX = 256, /* lines of both keys */
        UNIT_NAMES_MAX = 256,    /* in one network */
        UNIT_PUBLISHED_MAX = 1024,
        UNIT_ROLES_MAX = 16,
        ROLE_CHECK_MAX = 1024,
        PUBLISH_HTTP_PORT = 80, /* unless passthrough names another */
};

typedef struct UnitNetwork {
        char *name;
        StringList names; /* in lower case, each once */
        bool internal;
} UnitNetwork;

/* The words that may follow the port in Publish=. */
typedef enum PublishOption {
        PUBLISH_HTTPS = 1 << 0,
        PUBLISH_H2C = 1 << 1,
        PUBLISH_STRIP_PREFIX = 1 << 2,
        PUBLISH_HSTS = 1 << 3,
        PUBLISH_PROXY_PROTOCOL = 1 << 4,
        PUBLISH_PASSTHROUGH = 1 << 5, /* the unit has the name's certificate, and gets its TLS and its plain HTTP */
} PublishOption;

/* A line of Publish= or Redirect=. */
typedef struct UnitPublished {
        char *host;       /* in lower case, without a dot at its end; also "*.example.org", or ":2222" for a TCP port */
        char *path;       /* "/", or else without a slash at its end */
        char *redirect;   /* the host name that visitors are sent to; NULL in Publish= */
        uint16_t port;    /* 0 in Redirect= */
        unsigned options; /* of PublishOption */

        uint16_t http_port; /* of "passthrough=PORT"; 0: none is given */
} UnitPublished;

/* A line of Role=: a name that leads to the unit only while it passes the check. */
typedef struct UnitRole {
        char *name;         /* in lower case. It is also among the names of each of the unit's networks */
        char *check;        /* for health_check_parse(); its host stands for the container */
        bool is_optional;   /* it is no problem if no instance holds it */
        bool is_for_status; /* StatusRole=: nobody connects to it, so its vacancy is a problem but no outage */
} UnitRole;

typedef struct UnitNetworking {
        UnitNetwork *networks; /* each once */
        size_t n_networks;
        UnitPublished *published;
        size_t n_published;
        UnitRole *roles; /* the most important first */
        size_t n_roles;
        bool is_guarded; /* the unit has RecoverAfter=, so its link needs a lease */
} UnitNetworking;

void unit_networking_deinit(UnitNetworking *networking);

/* Fills the zeroed `to`. -ENOMEM. */
int unit_networking_copy(const UnitNetworking *from, UnitNetworking *to);

/* Add one line. -EINVAL with `error`, -ENOMEM. */
int unit_networking_add_network(UnitNetworking *to, const char *line, bool internal, Error *error);
int unit_networking_add_published(UnitNetworking *to, const char *line, Error *error);
int unit_networking_add_redirect(UnitNetworking *to, const char *line, Error *error);
int unit_networking_add_role(UnitNetworking *to, const char *line, Error *error);
int unit_networking_add_status_role(UnitNetworking *to, const char *name, Error *error);

/* Whether the unit has that name in that network. Its roles count as names. */
bool networking_has_name(const UnitNetworking *networking, const char *network, const char *name);

/* NULL: the unit has no role of that name. */
const UnitRole *unit_networking_find_role(const UnitNetworking *networking, const char *name);

/* The first role that is neither optional nor only for the status, whose holder stands for the whole service. NULL: the unit has none. */
const UnitRole *unit_networking_main_role(const UnitNetworking *networking);

/* Leaves only those of `published` that lead to a port of the unit. */
void unit_networking_drop_redirects(UnitNetworking *networking);

/* Refuses a role without a network, and a TCP port that the entrance and the unit would both open on a machine. -EINVAL with `error`. */
int unit_networking_check(const UnitNetworking *networking, Error *error);

/* The first thing in these keys that 0.3.0 does not know, such as "Redirect="; NULL: there is none. */
const char *unit_networking_new_form(const UnitNetworking *networking);

/* Whether it has a name with passthrough, which 0.4.0 does not know. */
bool unit_networking_passes_through(const UnitNetworking *networking);

/* Whether both want one host and path. A name that is passed through has all paths of its host. */
bool unit_published_collide(const UnitPublished *a, const UnitPublished *b);

/* Appends the words for its options in a fixed order, each after a blank. */
void unit_publish_write_options(const UnitPublished *published, Buffer *to);

/* Whether that can be a unit's name in a network. -EINVAL with `error`. */
int unit_network_name_check(const char *name, Error *error);

/* Reads HOST[/PATH] or :PORT into heap strings, in the form of UnitPublished. -EINVAL with `error`, -ENOMEM. */
int unit_publish_parse(const char *text, char **ret_host, char **ret_path, Error *error);
