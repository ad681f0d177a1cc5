#pragma once
/*
 * Turns a Compose project into the draft of an application's version: for each service its unit, the description of its
 * container, and the list of files that must travel with it. Pure. The caller then supplies what only the cluster knows:
 * each service's image, and the version of its sealed bundle.
 */
#include "app/compose/compose.h"
#include "app/model/version.h"

typedef enum AppSourceKind {
        APP_SOURCE_MISSING,
        APP_SOURCE_FILE,
        APP_SOURCE_FOLDER,
        APP_SOURCE_CLOSED,  /* a folder of which the user may not read all */
        APP_SOURCE_SPECIAL, /* a socket, a pipe or a device */
} AppSourceKind;

/* What lies at a path of the computer that deploys. */
typedef struct AppSource {
        AppSourceKind kind;
        size_t bytes, entries; /* below it; counting may end once either is above what a bundle holds */
} AppSource;

/* What the files of one service may take of its bundle. The rest is left for container.json and secrets. */
#define APP_BUNDLE_BYTES ((size_t)3 << 20)
enum { APP_BUNDLE_ENTRIES = 9000 };

/* What only the cluster knows. Each member may be NULL. */
typedef struct AppKnown {
        const Pairs *renamed;     /* Compose's name of a volume → the cluster's, after a takeover */
        const json_t *shared;     /* name of a network → its body, as other applications define it */
        const json_t *on_bridge;  /* name of a network → who needs the others in its bridge */
        const json_t *off_bridge; /* name of a network → who is in it only by the cluster network */
        const Pairs *publish;     /* the head's options for publishing */
        const Version *current;
        const StringList *old_placement; /* the services that are to be placed as 0.3.0 did */
        const StringList *host_sockets;  /* those that keep the machine's own docker.sock, unless the file chooses */
        const Pairs *data; /* an absolute path that is data so far → itself if it is a volume of its own, or else "" */
        const Pairs *shares;       /* an absolute path → the type of the network share that some machine has there */
        const StringList *empty;   /* absolute paths of which the machines have only empty directories */
        const StringList *missing; /* those that no machine has, nor expects a file system for */
        bool has_old_machine;      /* one does not know NeedsPath= */
} AppKnown;

typedef struct AppInput {
        ComposeProject *project; /* gets the warnings */
        const ComposeDisk *disk;
        int (*look)(void *userdata, const char *path, AppSource *ret, Error *error); /* with disk->userdata */
        bool (*is_missing)(void *userdata, const char *path); /* the same, without reading a folder; may be NULL */
        const char *home;                                     /* the user's home directory; may be NULL */
        WallUsec now;                                         /* only for warnings; may be 0 */
        AppKnown known;
        StringList *tied; /* only within app_draft(): the services that ask to be global, and cannot */
} AppInput;

typedef struct AppDraft {
        Version *version; /* it holds no secret */
        Pairs orders;     /* service → update_config.order, where the file has that */
        /*
         * For each service, what is not stored in clear:
         *   "container"  container.json
         *   "files"      [{"path" in the bundle, and "source" or "text"; optional "mode", "uid", "gid", "keepsOwner"}]
         *   "uploads"    [{"source", "to" in the folder volume, "mirror"}], which are too large for the bundle
         *   "folders"    {place in the folder volume: whether the service writes to it}, for those that are directories
         *   "user"       [UID, GID], once the caller has looked that up
         *   "closed"     {source: its place in the folder volume} for writable folders that the user may not read
         *   "external"   the names of the volumes that must exist already
         *   "binds"      its absolute paths, but for those of the system
         *   "image"      {"name", "platform", "pull": "always", "never" or "missing"}; for a build also "arguments" of
         *                "docker build", the Dockerfile's "text" if it is inline, and the "variables" of its secrets.
         *                With "buildsLast", it is built only if the named image cannot be had. With "isKept", the same build
         *                has given the image that runs
         *   "unit"       the settings that unit-text.c writes
         *   "bundle"     the entries of its bundle, once the caller has gathered them
         *   "model"      the service in Compose's model
         */
        json_t *work;
} AppDraft;

void app_draft_deinit(AppDraft *draft);
#define _cleanup_app_draft_ _cleanup_(app_draft_deinit)

/* Fills the zeroed `draft`. -EINVAL with "FILE:LINE:COLUMN: reason". */
int app_draft(const AppInput *input, AppDraft *draft, Error *error);

/*
 * `record` has "name" as people read it, "use" for the container, "tag", and from the image's settings "volumes" and
 * "health". The paths of its VOLUME lines get volumes, unless the service mounts something there or is a job that shares nothing.
 */
int app_draft_set_image(AppDraft *draft, Service *service, const json_t *record, Error *error);

/* The part of that which needs no draft: puts the service's image into its container.json, and sets `health_msec`. -ENOMEM. */
int app_apply_image(Service *service, json_t *container);

/* The key of a service in Compose's model that 0.3.0 ignored, and that places it now. NULL: it has none. */
const char *app_placement_key(const json_t *model);

/* Whether a service in Compose's model has "endpoint_mode: dnsrr". */
bool app_wants_own_addresses(const json_t *model);

/* Appends a name that may have any character as one that Network= and Together= take. Different names stay so. */
void app_encode_name(const char *name, Buffer *to);

/* What a service's units depend on besides its draft. */
typedef struct AppEarlier {
        const Version *version;    /* that runs; may be NULL */
        const StringList *lacking; /* the draft's volumes that the cluster does not have; may be NULL */
        unsigned number;           /* of the version that the draft would become */
} AppEarlier;

/*
 * Writes the service's units into the version. A job is marked with the number, so that it runs again, if it has changed or
 * if a service that it depends on gets a new volume. Services must be finished in the version's order. -ENOMEM.
 */
int app_draft_finish(AppDraft *draft, Service *service, const char *bundle, const AppEarlier *earlier);
