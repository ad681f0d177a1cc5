/* Reads Docker's database of networks and its settings. Nothing there is locked or written, so dockerd may run meanwhile. */
#include "containers/network/docker-ranges.h"

#include <errno.h>
#include <glob.h>
#include <unistd.h>

#include "base/json.h"
#include "containers/network/bolt.h"
#include "containers/network/subnet.h"
#include "os/file.h"

#define BRIDGE_KEYS "docker/network/v1.0/bridge/"
#define ENABLED_UNIT "/etc/systemd/system/multi-user.target.wants/docker.service"
#define DATABASE_MAX ((size_t)256 << 20)

enum { VALUE_INDEX_SIZE = 8 }; /* dockerd puts a counter before each value */

void docker_ranges_deinit(DockerRanges *ranges) {
        string_list_deinit(&ranges->fixed);
        string_list_deinit(&ranges->owners);
        string_list_deinit(&ranges->pools);
}

bool docker_is_installed(void) {
        return access("/usr/sbin/dockerd", X_OK) == 0 || access("/usr/bin/dockerd", X_OK) == 0;
}

/* The owner comes first, so that no range lacks one after a failure. */
static int add_fixed(DockerRanges *ranges, const char *owner, const char *range) {
        return *range ? string_list_add(&ranges->owners, owner) ?: string_list_add(&ranges->fixed, range) : 0;
}

static int add_bridge(void *ranges, Slice key, Slice value) {
        json_auto_t *bridge = NULL;

        if (key.length < strlen(BRIDGE_KEYS) || memcmp(key.data, BRIDGE_KEYS, strlen(BRIDGE_KEYS)) != 0)
                return 0;
        if (value.length > VALUE_INDEX_SIZE)
                bridge = json_loadb(value.data + VALUE_INDEX_SIZE, value.length - VALUE_INDEX_SIZE, 0, NULL);
        if (!bridge)
                return -EBADMSG;
        return add_fixed(ranges, json_text(bridge, "BridgeName"), json_text(bridge, "AddressIPv4"))
                       ?: add_fixed(ranges, json_text(bridge, "BridgeName"), json_text(bridge, "AddressIPv6"));
}

int docker_ranges_parse(DockerRanges *ranges, Slice database) {
        return database.length > 0 ? bolt_walk(database, add_bridge, ranges) : 0;
}

/* With userns-remap, dockerd's files are one level deeper, in UID.GID. "graph" is the older name of "data-root". */
static int read_databases(DockerRanges *ranges, const json_t *settings, Error *error) {
        const char *root = json_text(settings, *json_text(settings, "data-root") ? "data-root" : "graph");
        _cleanup_free_ char *pattern =
                str_printf("%s{,/[0-9]*.[0-9]*}/network/files/local-kv.db", *root ? root : "/var/lib/docker");
        _cleanup_(globfree) glob_t found = {0};

        if (!pattern || glob(pattern, GLOB_BRACE, NULL, &found) == GLOB_NOSPACE)
                return error_set_errno(error, -ENOMEM, "cannot look for its database");
        for (size_t i = 0; i < found.gl_pathc; i++) {
                _cleanup_buffer_ Buffer file = BUFFER_INIT;
                const int r = file_read(found.gl_pathv[i], DATABASE_MAX, &file, NULL)
                                      ?: docker_ranges_parse(ranges, buffer_slice(&file));

                if (r < 0)
                        return error_set_errno(error, r, "cannot read %s", found.gl_pathv[i]);
        }
        return 0;
}

static int read_settings(DockerRanges *ranges, const json_t *settings) {
        static const char *const keys[] = {"bip", "fixed-cidr", "fixed-cidr-v6"};
        const json_t *pool;
        size_t i;

        json_array_foreach (json_object_get(settings, "default-address-pools"), i, pool)
                if (string_list_add(&ranges->pools, json_text(pool, json_object_get(pool, "Base") ? "Base" : "base")) <
                    0)
                        return -ENOMEM;
        for (i = 0; i < ARRAY_SIZE(keys); i++)
                if (add_fixed(ranges, keys[i], json_text(settings, keys[i])) < 0)
                        return -ENOMEM;
        return 0;
}

int docker_ranges_read(DockerRanges *ranges, const json_t *settings, Error *error) {
        const int r = read_databases(ranges, settings, error);
        const bool is_installed = docker_is_installed();
        /* A dockerd that starts at boot without a database here is new, or has a --data-root. docker0 has its usual range then. */
        const bool is_unknown = r < 0 || (is_installed && ranges->fixed.length == 0 && access(ENABLED_UNIT, F_OK) == 0);

        if ((is_unknown && string_list_add(&ranges->pools, SUBNET_DEFAULT) < 0) ||
            (is_installed && read_settings(ranges, settings) < 0))
                return error_set_errno(error, -ENOMEM, "cannot read its settings");
        return r;
}

int docker_ranges_find(const DockerRanges *ranges, const char *range) {
        for (size_t i = 0; i < ranges->fixed.length; i++)
                if (subnet_overlaps(ranges->fixed.items[i], range))
                        return (int)i;
        return -1;
}
