#pragma once
/*
 * A version of an application: its services with their units, images and bundles, and never data. A draft fills one, and
 * it does not change once it has a number. version-json.c has its stored form (docs/formats/applications.md). Pure.
 *
 * No text is ever NULL. One that a version or a service lacks is "".
 */
#include "app/model/commit.h"
#include "app/model/names.h"
#include "app/model/pairs.h"
#include "base/map.h"
#include "fleet/unit/fleet-options.h"

typedef enum ServiceKind {
        SERVICE_LASTING,
        SERVICE_JOB,       /* it runs once, to its end */
        SERVICE_SCHEDULED, /* a timer starts it */
} ServiceKind;

typedef enum CopyKey {
        COPY_KEY_EVERY,
        COPY_KEY_KEEP,
        COPY_KEY_PAUSE,
        COPY_KEY_TO,
        COPY_KEY_RECOVER,
        COPY_KEY_MIRROR,
        COPY_KEYS
} CopyKey;

extern const char *const copy_key_names[COPY_KEYS];
extern const char *const copy_file_keys[COPY_KEYS]; /* as under x-faering */

/* An entry of depends_on. */
typedef struct Dependency {
        const char *service;
        NeedKind kind;
        bool is_optional; /* it is not waited for while its machine is away */
} Dependency;

/* A service's place in one network of the cluster network. */
typedef struct ServiceNetwork {
        const char *network;
        bool is_internal;
        StringList names;
} ServiceNetwork;

typedef struct ServiceImage {
        const char *name; /* as people read it */
        const char *use;  /* for the container: a digest, or `tag` */
        const char *tag, *platform;
        bool is_built;
        StringList volumes; /* the paths of its VOLUME lines */
        json_t *health;     /* the times of its check, as the engine describes them; may be NULL */
} ServiceImage;

/* Whether it is fixed to a digest of a registry. Any other exists only in the cluster. */
static inline bool service_image_is_pinned(const ServiceImage *image) {
        return !str_equals(image->use, image->tag);
}

typedef enum WriteScope {
        WRITE_OWN,
        WRITE_INSTANCE, /* an unnamed volume, of which each instance has its own */
        WRITE_EXTERNAL,
        WRITE_SHARED, /* it is named under "shared" */
} WriteScope;

/* A mount with data that the service can change. writes.h finds them. */
typedef struct ServiceWrite {
        const char *source; /* a path, or a volume and perhaps a path in it */
        const char *target;
        WriteScope scope;
        const char *database,
                *files; /* the database that has its files in the mount, and their place in the source's spelling */
} ServiceWrite;

typedef enum InputsAuthor { INPUTS_UNKNOWN, INPUTS_OF_PERSON, INPUTS_OF_KEY } InputsAuthor;

/* What a service was deployed with besides its first Compose file, and what a push may lack. It has no values. */
typedef struct ServiceInputs {
        InputsAuthor author;
        Pairs variables;      /* name → its file, or "" for the shell and --env */
        Pairs lines;          /* a variable of the container → its env_file */
        StringList overrides; /* the further Compose files */
        StringList names;     /* that an option has published */
        StringList
                uploaded; /* the container's paths near the top of read-only folders that are too large for its bundle */
} ServiceInputs;

/* The edition of a shipped project that a service was made from. */
typedef struct ServiceEdition {
        const char *project; /* such as "postgres" */
        unsigned number;
        const char *digest; /* edition_digest() */
        const char *bundle; /* that has its files */
        bool is_built_from; /* they are the context of the service's build */
} ServiceEdition;

/* As a source: the service's Compose files use no variable, so they need not be kept. */
#define SERVICE_NO_VARIABLES "none"

typedef struct Service {
        const char *name;
        ServiceKind kind;
        unsigned replicas;
        const char *unit, *timer; /* the text of all its instances, without the settings for copies */
        const char *bundle, *schedule;
        const char *source; /* the bundle with its Compose files, or SERVICE_NO_VARIABLES; "": none was kept */
        ServiceImage image;
        ServiceInputs inputs;
        ServiceEdition *editions;
        size_t n_editions, editions_capacity;
        /* The mode of the top folder of its build's context as that was packed, or 0, and the checkout that had this mode. */
        unsigned context_mode;
        const char *context_checkout;
        bool has_buildkit_rules; /* its image was built by them */
        bool has_old_unit;       /* its unit is still the one that 0.3.0 has written */
        bool has_old_variables;  /* its env_file lacks the stored variables, as with 0.4.0 */
        unsigned recreated;      /* the last version that has asked for new containers; 0: none */
        uint64_t health_msec;    /* how long its health check may take to decide; 0: it has none */
        Dependency *needs;
        size_t n_needs, needs_capacity;

        StringList ports, bridges;
        ServiceNetwork *cluster;
        size_t n_cluster, cluster_capacity;
        Pairs publish;         /* HOST[/PATH] or :PORT → the container's port */
        Pairs publish_options; /* those of these names that have options → their words */
        Pairs redirects;       /* HOST → one of its hosts */
        StringList replaced;   /* the ports of the file that the entrance replaces */
        uint16_t link_port;    /* for a browser; 0: none */
        bool link_is_https;

        bool is_spread;         /* fleet places it by itself. Otherwise it is on bridges, with its whole application */
        StringList together;    /* the words of its Together= */
        bool is_global;         /* its one unit runs on each machine */
        bool is_apart;          /* its instances never share a machine with each other, nor with those of `apart` */
        StringList apart;       /* only in a draft: these services, and itself */
        bool has_old_placement; /* it is placed as by 0.3.0, which ignored "mode" and "max_replicas_per_node" */
        StringList volumes, own_volumes;
        Pairs data;                    /* path in the container → its source */
        bool writes_data;              /* it has data, or a device, that two containers must not write to at once */
        const char *copies[COPY_KEYS]; /* as the file has them; NULL: not set */
        const char *cleaned;           /* the digest of its files, if it removes those that their source has lost */

        StringList made_paths; /* absolute paths that it only reads, and that the engine makes if they are missing */
        ServiceWrite *writes;
        size_t n_writes, writes_capacity;
        bool has_guessed_writes;       /* its version is from before 0.5.0, and does not list them */
        bool has_same_data;            /* its instances hold the same data, each in volumes of its own */
        bool has_several_writers;      /* the file says that others may write to its data, too */
        StringList several_writers_at; /* the container's paths of the mounts for which alone it says so */
        bool may_overlap;              /* so two of its containers may run at once, although it has `writes_data` */
        uint64_t command; /* a digest, which is not stored because a command may have a password; 0: not known */

        StringList room; /* owns the texts */
} Service;

typedef struct Version {
        unsigned references;
        const char *name;
        unsigned number, previous; /* 0: none */
        int64_t time;              /* seconds since 1970 */
        const char *by;
        const char *folder; /* that it was deployed from, or its base was */
        unsigned base;      /* the version that it was made from without a source; 0: it has come from a deploy */
        Commit commit;
        const char *bound;  /* why it needs bridges */
        Service **services; /* each comes after those that it depends on */
        size_t n_services, capacity;
        Map by_name;
        json_t *networks; /* name → the body that creates that bridge */
        StringList uploads;
        StringList room;
} Version;

/* NULL without memory. */
Version *version_new(const char *name);

/* Both take NULL. */
Version *version_ref(Version *version);
Version *version_unref(Version *version);
CLEANUP_DEFINE(Version, version_unref)
#define _cleanup_version_ _cleanup_(version_unrefp)

/* Appends a lasting service with nothing in it. NULL without memory. */
Service *version_add_service(Version *version, const char *name);

/* NULL: it has none of that name, or `version` is NULL. */
Service *version_service(const Version *version, const char *name);

/* `version` may be NULL. */
#define version_foreach(version, service)                                                                              \
        for (Service *const *service##_at = (version) ? (version)->services : NULL, *service;                          \
             service##_at && service##_at < (version)->services + (version)->n_services && (service = *service##_at);  \
             service##_at++)

static inline unsigned version_number(const Version *version) {
        return version ? version->number : 0;
}

/* What follows its number in a sentence: ' (commit 1a2b3c4 "Mend the cart")', or "". It is written to the empty `room`. */
const char *version_mention_commit(const Version *version, Buffer *room);

/* Whether one of its services has a volume. */
bool version_is_tied(const Version *version);

/* Adds the service, and all that share its machine directly or by way of others, to the empty list. -ENOMEM. */
int version_group_of(const Version *version, const char *service, StringList *members);

/* Whether the service or another of its group has a volume, so that it waits for its machine. */
bool version_stays_with_data(const Version *version, const char *service);

/* Whether both define the bridge, and with different settings. Each is a version's `networks`, or NULL. */
bool bridge_changes(const json_t *from, const json_t *to, const char *name);

/* -ENOMEM. */
int service_add_need(Service *service, const char *other, NeedKind kind, bool is_optional);

#define service_editions_foreach(service, edition)                                                                     \
        for (const ServiceEdition *edition = (service)->editions;                                                      \
             (edition) && (edition) < (service)->editions + (service)->n_editions; (edition)++)

/* NULL: the service is NULL, or does not come from that shipped project. */
const ServiceEdition *service_edition(const Service *service, const char *project);

/* Adds a copy, which replaces the service's edition of the same project. -ENOMEM. */
int service_set_edition(Service *service, ServiceEdition edition);

/* Gives `to` the editions of `from`, and no others. 1 if it had others. -ENOMEM. */
int service_take_editions(Service *to, const Service *from);

/* The newest edition of that project that one of its services has, or NULL. `version` may be NULL. */
const ServiceEdition *version_edition(const Version *version, const char *project);

/* A service that is not `named`, and has an edition of the project before `number`; or NULL. They change editions together. */
const Service *version_find_left_behind(const Version *version, const char *project, unsigned number,
                                        const StringList *named);

/* The existing one, or else a new one. NULL without memory. */
ServiceNetwork *service_join(Service *service, const char *network);

/* NULL: it is not in that network. */
const ServiceNetwork *service_membership(const Service *service, const char *network);

/* Whether all its instances run on one machine. */
static inline bool service_shares_machine(const Service *service) {
        return !service->is_spread || service->together.length > 0;
}

/* Whether it has data that only one of its containers may write to at a time. */
static inline bool service_writes_alone(const Service *service) {
        return service->writes_data && !service->may_overlap;
}

/* Whether its unit has "KEY=VALUE" as a line, or as the first word of one. */
bool service_unit_has(const Service *service, const char *key, const char *value);

/* Appends the line of a unit that keeps it from the instances of that service. Those of "app run" do not count. */
void service_write_conflict(const char *app, const char *other, Buffer *to);

/* Whether its unit has that line. */
bool service_conflicts_with(const Service *service, const char *app, const char *other);

/* Whether it can run so many times. -EINVAL with `error`. */
int service_check_replicas(const Service *service, uint64_t replicas, Error *error);

/* ---- version-json.c. Readers return -ENOMEM, and writers NULL without memory ---- */

const char *service_kind_name(ServiceKind kind);
const char *need_kind_name(NeedKind kind);

int version_read(const json_t *record, Version **ret);
json_t *version_write(const Version *version);
json_t *service_write(const Service *service);

/* The form that a service's record has. */
int service_read_image(Service *service, const json_t *image);
json_t *service_write_image(const Service *service);

/* Appends a service of another version. */
int version_copy_service(Version *to, const Service *service);

/* Whether they run the same. Either may be NULL. */
bool service_equals(const Service *a, const Service *b);
bool version_has_same_services(const Version *a, const Version *b);
