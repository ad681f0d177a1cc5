#pragma once
/* For tests: makes all requests of a project, with the mounts that Compose would use. */
#include "app/compose/container.h"

static inline json_t *mounts_of(const ComposeProject *project, const json_t *service) {
        json_t *mounts = json_deep_copy(json_object_get(service, "volumes")), *mount;
        size_t i;

        json_array_foreach (mounts, i, mount) {
                const char *source = json_string_value(json_object_get(mount, "source")) ?: "";
                const json_t *volume = json_object_get(json_object_get(project->model, "volumes"), source);

                if (volume)
                        (void)json_object_set(mount, "source", json_object_get(volume, "name"));
        }
        return mounts;
}

/* Sets "services", "networks" and "volumes" in `result`, each with the bodies by their keys. */
static inline int make_requests(ComposeProject *project, const ComposeDisk *disk, json_t *result, Error *error) {
        static const char *const kinds[] = {"services", "networks", "volumes"};
        const char *key;
        json_t *value;

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
                (void)json_object_set_new(result, kinds[i], json_object());
                json_object_foreach (json_object_get(project->model, kinds[i]), key, value) {
                        json_t *mounts = mounts_of(project, value), *body = NULL;
                        const int r = i == 0   ? compose_container(project, key, mounts, disk, &body, error)
                                      : i == 1 ? compose_network(project, key, &body, error)
                                               : compose_volume(project, key, &body, error);

                        json_decref(mounts);
                        if (r < 0)
                                return r;
                        (void)json_object_set_new(json_object_get(result, kinds[i]), key, body);
                }
        }
        return 0;
}
