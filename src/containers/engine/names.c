/* Names of containers: finding by them, making and changing them. */
#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/random.h"
#include "containers/engine/engine.h"

enum { NAME_LENGTH_MAX = 4096 };

bool container_has_id(const Container *container, const char *start) {
        const char *host = json_text(json_object_get(container->config, "Labels"), APPLICATION_HOST_LABEL);

        return str_starts_with(container->id, start) || (*host && str_equals(host, start));
}

/* "shop.db.1" and "shop.db.2" */
static bool are_of_one_service(const Container *a, const Container *b) {
        const char *dot = strrchr(a->name, '.');

        return dot && strncmp(a->name, b->name, (size_t)(dot + 1 - a->name)) == 0;
}

/* While a deploy runs an additional instance, the name stays with the first one that runs. */
static int find_by_second_name(const Engine *engine, const char *name, Container **ret, Error *error) {
        Container *found = NULL;

        map_foreach (&engine->by_id, entry) {
                Container *container = entry->value;

                if (!*name || !str_equals(container_second_name(container), name))
                        continue;
                if (found && !are_of_one_service(found, container))
                        return error_set(
                                error, -ENOTUNIQ,
                                "both %.128s and %.128s have the container_name %.128s: use one of these names",
                                found->name, container->name, name);
                if (!found || (container_is_running(found) == container_is_running(container)
                                       ? strcmp(container->name, found->name) < 0
                                       : container_is_running(container)))
                        found = container;
        }
        *ret = found;
        return 0;
}

int engine_find(Engine *engine, const char *name, Container **ret, Error *error) {
        Container *found = NULL;
        size_t length;
        int r;

        if (name[0] == '/')
                name++;
        length = strlen(name);
        *ret = map_get(&engine->by_id, slice_from(name));
        if (!*ret)
                *ret = map_get(&engine->by_name, slice_from(name));
        if (*ret)
                return 0;
        r = find_by_second_name(engine, name, ret, error);
        if (r < 0 || *ret)
                return r;
        map_foreach (&engine->by_id, entry) {
                Container *container = entry->value;

                if (length == 0 || !container_has_id(container, name))
                        continue;
                if (found)
                        return error_set(error, -ENOTUNIQ, "Multiple IDs found with provided prefix: %.80s", name);
                found = container;
        }
        if (!found)
                return error_set(error, -ENOENT, "No such container: %.200s", name);
        *ret = found;
        return 0;
}

char *engine_make_name(const Engine *engine) {
        static const char *const qualities[] = {"brisk",  "calm",  "clear", "deep",  "fair",  "fresh", "grey",
                                                "keen",   "light", "mild",  "north", "quick", "quiet", "salty",
                                                "steady", "stout", "swift", "tidal", "trim",  "wide"};
        static const char *const things[] = {"anchor", "beacon", "bight", "bollard", "buoy",  "cleat",   "cove",
                                             "drift",  "fjord",  "gull",  "harbour", "keel",  "lantern", "mooring",
                                             "oar",    "petrel", "reef",  "rudder",  "sound", "tern"};

        for (unsigned round = 0; round < 64; round++) {
                char *name;
                uint32_t draw;

                random_secret(&draw, sizeof(draw));
                name = str_printf(round < 8 ? "%s_%s" : "%s_%s%u", qualities[draw % ARRAY_SIZE(qualities)],
                                  things[draw / 64 % ARRAY_SIZE(things)], draw >> 16);
                if (!name || !map_get(&engine->by_name, slice_from(name)))
                        return name;
                free(name);
        }
        return NULL;
}

static bool is_name(const char *name) {
        for (size_t i = 0; name[i]; i++) {
                char c = name[i];
                bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');

                if (i >= NAME_LENGTH_MAX || (!plain && (i == 0 || !strchr("_.-", c))))
                        return false;
        }
        return name[0] && name[1];
}

int engine_check_name(const Engine *engine, const char *name, Error *error) {
        const Container *other;

        if (!is_name(name))
                return error_set(error, -EINVAL,
                                 "Invalid container name (%.128s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed", name);
        other = map_get(&engine->by_name, slice_from(name));
        if (other)
                return error_set(error, -EEXIST,
                                 "Conflict. The container name \"/%s\" is already in use by container \"%s\". You have "
                                 "to remove (or rename) that "
                                 "container to be able to reuse that name.",
                                 name, other->id);
        return 0;
}

int engine_rename(Container *container, const char *name, Error *error) {
        Engine *engine = container->engine;
        _cleanup_free_ char *old_path = str_printf("/%s", container->name);
        char *copy, *old = container->name;
        int r;

        if (name[0] == '/')
                name++;
        if (str_equals(name, old))
                return error_set(error, -EINVAL, "Renaming a container with the same name as its current name");
        r = engine_check_name(engine, name, error);
        if (r < 0)
                return error_prefix(error, r, "Error when allocating new name");
        copy = strdup(name);
        if (!copy)
                return -ENOMEM;
        r = map_put(&engine->by_name, slice_from(copy), container, NULL);
        if (r < 0) {
                free(copy);
                return r;
        }
        container->name = copy;
        r = container_save(container, error);
        if (r < 0) {
                map_remove(&engine->by_name, slice_from(copy));
                container->name = old;
                free(copy);
                return r;
        }
        map_remove(&engine->by_name, slice_from(old));
        engine_emit(container, "rename", "oldName", old_path ?: old);
        free(old);
        return 0;
}
