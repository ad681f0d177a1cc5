/* Turns a service's container.json into a container that has only the duplicate of its data, and the drill's network. */
#include <errno.h>

#include "data/drill/drill.h"
#include "fleet/copy/manifest.h"

enum { KILLED_FIRST = 1000 }; /* as OomScoreAdj */

typedef struct Rewrite {
        const DrillMember *member;
        const json_t *container;
        json_t *copied, *mounts;
        Error *error;
} Rewrite;

/* A volume that the engine makes with the container. Takes `options`. */
static json_t *mount_volume(const char *source, json_t *options, const char *part) {
        char digest[APP_DIGEST_TEXT] = "";

        return json_pack("{s:s, s:s+, s:{s:b, s:s*, s:{s:s}, s:{s:o}}}", "Type", "volume", "Source", DRILL_NAME ".",
                         app_digest(slice_from(source), digest) == 0 ? digest : NULL, "VolumeOptions", "NoCopy",
                         part != NULL, "Subpath", part, "Labels", DRILL_LABEL, "", "DriverConfig", "Options", options);
}

static json_t *mount_path(const char *path) {
        return json_pack("{s:s, s:s}", "Type", "bind", "Source", path);
}

/* A bind would follow a link in the data to the machine's own files. The engine keeps a Subpath within its volume. */
static json_t *mount_duplicate(const char *volume, const char *rest) {
        _cleanup_free_ char *key = copy_volume_key(volume), *path = key ? str_printf(DRILL_DATA "/data/%s", key) : NULL;

        if (!*rest)
                return mount_path(path);
        return mount_volume(volume, json_pack("{s:s, s:s, s:s}", "type", "none", "o", "bind", "device", path),
                            rest + 1);
}

/* Sets *ret to a mount that lacks only its target and its mode, or to NULL without memory. */
static int replace_source(const Rewrite *rewrite, const char *source, const char *part, bool is_read_only,
                          json_t **ret) {
        json_t *options = json_object_get(json_find(json_object_get(rewrite->container, "volumes"), "Name", source),
                                          "DriverOpts"),
               *value;
        const Service *service = rewrite->member->service;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *place = NULL;
        const char *volume;
        bool is_data = !is_read_only;

        if (str_starts_with(source, APP_IN_BUNDLE)) {
                place = str_printf(DRILL_FILES "/%s/%s", service->name, source + strlen(APP_IN_BUNDLE));
                *ret = mount_path(place);
                return 0;
        }
        if (str_equals(json_text(options, "type"), "tmpfs")) {
                *ret = mount_volume(source, json_incref(options), NULL);
                return 0;
        }
        if (str_starts_with(source, APP_IN_FOLDER))
                (void)buffer_printf(&text, "%s/%s", json_text(rewrite->container, "folder"),
                                    source + strlen(APP_IN_FOLDER));
        else
                app_put_instance(*json_text(options, "device") ? json_text(options, "device") : source,
                                 rewrite->member->number, &text);
        (void)buffer_printf(&text, "%s%s", *part ? "/" : "", part);
        place = buffer_steal_string(&text, NULL);
        if (!place)
                return -ENOMEM;
        volume_name_normalize(place);
        json_object_foreach (rewrite->copied, volume, value)
                if (volume_contains(volume, place) && copy_volume_is_outermost(rewrite->copied, volume)) {
                        *ret = mount_duplicate(volume, place + strlen(volume));
                        return 0;
                }
        for (size_t i = 0; i < service->volumes.length; i++)
                is_data |= volume_contains(service->volumes.items[i], place);
        if (is_data || !volume_is_path(place))
                return error_set(rewrite->error, -ENOENT, "the copy lacks %s, which %s uses", place, service->name);
        *ret = mount_path(place);
        return 0;
}

static int add_mount(const Rewrite *rewrite, json_t *old) {
        const char *part = json_text(json_object_get(old, "VolumeOptions"), "Subpath");
        json_auto_t *mount = str_equals(json_text(old, "Type"), "tmpfs") ? json_incref(old) : NULL;
        const int r =
                mount ? 0 : replace_source(rewrite, json_text(old, "Source"), part, json_flag(old, "ReadOnly"), &mount);

        if (r < 0)
                return r;
        if (json_object_update_new(mount, json_pack("{s:s, s:b}", "Target", json_text(old, "Target"), "ReadOnly",
                                                    json_flag(old, "ReadOnly"))) < 0)
                return -ENOMEM;
        return json_array_append(rewrite->mounts, mount) < 0 ? -ENOMEM : 0;
}

static int add_mounts(const Rewrite *rewrite, const json_t *host) {
        json_auto_t *all = json_copy(json_object_get(host, "Mounts")) ?: json_array();
        json_t *value;
        size_t i;

        json_array_foreach (json_object_get(host, "Binds"), i, value) {
                Slice rest = json_as_slice(value), source, target = {"", 0};

                (void)slice_split(&rest, ':', &source);
                (void)slice_split(&rest, ':', &target);
                if (json_array_append_new(all, json_pack("{s:s%, s:s%, s:b}", "Source", source.data, source.length,
                                                         "Target", target.data, target.length, "ReadOnly",
                                                         rest.data && str_starts_with(rest.data, "ro"))) < 0)
                        return -ENOMEM;
        }
        json_array_foreach (all, i, value) {
                const int r = add_mount(rewrite, value);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* Where the service joins another's container, it gets that one's container in the drill. */
static int rename_joined(json_t *host) {
        static const char *const modes[] = {"NetworkMode", "IpcMode", "PidMode"};
        json_t *from = json_object_get(host, "VolumesFrom");

        for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
                if (str_starts_with(json_text(host, modes[i]), "container:") &&
                    json_object_set_new(host, modes[i],
                                        json_sprintf("container:" DRILL_NAME ".%s",
                                                     json_text(host, modes[i]) + strlen("container:"))) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < json_array_size(from); i++)
                if (json_array_set_new(from, i, json_sprintf(DRILL_NAME ".%s", json_item(from, i))) < 0)
                        return -ENOMEM;
        return 0;
}

/* It has the names that it has in any of its real networks. */
static int join_network(const Rewrite *rewrite, json_t *body) {
        const json_t *old = json_object_get(json_object_get(rewrite->container, "create"), "NetworkingConfig"),
                     *endpoint;
        const Service *service = rewrite->member->service;
        json_auto_t *names = json_pack("[o]", json_sprintf("%s-%s-%u", json_text(rewrite->container, "application"),
                                                           service->name, rewrite->member->number));
        const char *network;

        json_object_foreach (json_object_get(old, "EndpointsConfig"), network, endpoint)
                (void)json_array_extend(names, json_object_get(endpoint, "Aliases"));
        for (size_t i = 0; i < service->n_cluster; i++)
                for (size_t k = 0; k < service->cluster[i].names.length; k++)
                        if (!strstr(service->cluster[i].names.items[k], APP_INSTANCE) &&
                            app_list_add(names, service->cluster[i].names.items[k]) < 0)
                                return -ENOMEM;
        if (json_object_set_new(json_object_get(body, "HostConfig"), "NetworkMode", json_string(DRILL_NAME)) < 0 ||
            json_object_set_new(body, "NetworkingConfig",
                                json_pack("{s:{s:{s:O}}}", "EndpointsConfig", DRILL_NAME, "Aliases", names)) < 0)
                return -ENOMEM;
        return 0;
}

/* An instance that usually has peers must know that it is to start alone. */
static int announce_drill(json_t *body) {
        if (!json_is_array(json_object_get(body, "Env")) && json_object_set_new(body, "Env", json_array()) < 0)
                return -ENOMEM;
        return app_list_add(json_object_get(body, "Env"), "FAERING_DRILL=1");
}

int drill_make_body(const DrillMember *member, const json_t *container, const char *host_name, json_t *copied,
                    json_t **ret, Error *error) {
        static const char *const dropped[] = {"Binds",        "CgroupParent",    "Links",        "LogConfig",
                                              "PortBindings", "PublishAllPorts", "RestartPolicy"};
        json_auto_t *body = json_deep_copy(json_object_get(container, "create")), *mounts = json_array();
        const Rewrite rewrite = {member, container, copied, mounts, error};
        json_t *host = json_object_get(body, "HostConfig");
        const bool joins = str_starts_with(json_text(host, "NetworkMode"), "container:");
        const int r = add_mounts(&rewrite, host) ?: rename_joined(host);

        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(dropped); i++)
                (void)json_object_del(host, dropped[i]);
        (void)json_object_del(body, "NetworkingConfig");
        if (!joins && !str_equals(json_text(host, "NetworkMode"), "none") && join_network(&rewrite, body) < 0)
                return -ENOMEM;
        /* Programs file their data under the host name. With the real labels, fleet or a proxy would take it for the service. */
        if (!joins && !*json_text(body, "Hostname") && !*json_text(host, "UTSMode") &&
            json_object_set_new(body, "Hostname", json_string(host_name)) < 0)
                return -ENOMEM;
        if (json_object_set_new(body, "Labels", json_pack("{s:s}", DRILL_LABEL, "")) < 0 ||
            json_object_update_new(host, json_pack("{s:O, s:i}", "Mounts", mounts, "OomScoreAdj", KILLED_FIRST)) < 0)
                return -ENOMEM;
        if (announce_drill(body) < 0)
                return -ENOMEM;
        *ret = take_ptr(body);
        return 0;
}
