#pragma once
/*
 * The names that an application's parts have in the cluster, and small helpers for its JSON records. Those that fleet
 * must know, too, are in fleet/unit/app-names.h.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"
#include "fleet/unit/app-names.h"

enum {
        APP_FORMAT = 1,          /* of heads, versions and container.json (docs/formats/applications.md) */
        APP_CONFLICTS_MAX = 100, /* in that label; the unit's log has all */
        APP_DIGEST_TEXT = 25,
};

/* In container.json, the sources of binds begin with one of these until the container is created. */
#define APP_IN_BUNDLE "/@bundle/"
#define APP_IN_FOLDER "/@folder/"

/* The "owners" of a container.json whose files come from a source without owners, such as an archive. */
#define APP_NO_OWNERS "none"

/* The usual umasks differ in the group's right to write. */
enum { APP_UMASK_BITS = 0020 };

static inline bool app_modes_are_alike(int64_t a, int64_t b) {
        return ((a ^ b) & ~(int64_t)APP_UMASK_BITS) == 0;
}

/* A volume that a deploy key has added is called "APP.added.KEY". */
#define APP_ADDED_VOLUME ".added."

/* The label of a network or container with the digest of its settings. */
#define APP_SETTINGS_LABEL "faering.settings"

/* The label of a container with the files that have changed both at the source and in the volume, one on a line. */
#define APP_CONFLICTS_LABEL "faering.conflicts"

/* The same for the paths that have not taken the owner or mode that they have in another checkout. */
#define APP_WITHHELD_LABEL "faering.withheld"

/* Followed by a unit's name, it is the network that gives a container that unit's place in the cluster network. */
#define APP_CLUSTER_NETWORK "cluster:"

/* In [X-Faering], this is followed by the service's endpoint_mode. */
#define APP_ENDPOINT "Endpoint="

/* It stands for the number of the instance in the names of volumes, and in that of the cluster network. */
#define APP_INSTANCE "%i"

/* "shop-web@%i.service". */
AppName app_unit_pattern(const char *app, const char *service);

/* "shop.folder": the volume with the data beside the Compose file. */
AppName app_folder_volume(const char *app);

/* If the source lies in that volume, it appends the path that the Compose file has for it, such as "./uploads". */
bool app_describe_place(const char *app, const char *source, Buffer *to);

/* "nginx" of "docker.io/library/nginx:1.27", as the engine writes it. */
Slice app_image_repository(const char *name);

/* Whether the text of a unit file says that the unit belongs to the application. */
bool app_owns_unit(const char *app, const char *text);

/* Appends `text` with the number in place of each APP_INSTANCE. */
void app_put_instance(const char *text, unsigned instance, Buffer *to);

/* The beginning of the SHA-256, in hexadecimal. For JSON the order of keys does not matter. -ENOMEM. */
int app_digest(Slice bytes, char ret[static APP_DIGEST_TEXT]);
int app_digest_json(const json_t *value, char ret[static APP_DIGEST_TEXT]);

/* Appends the text unless the array has it. -ENOMEM. */
int app_list_add(json_t *array, const char *text);
