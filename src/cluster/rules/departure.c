/* Looks below every prefix of fleet's (base/fleet-keys.h). */
#include "cluster/rules/departure.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/fleet-keys.h"
#include "base/json.h"
#include "cluster/rules/keys.h"

static int list_volumes(System *system, Freshness freshness, const char *prefix, const char *id, Buffer *names,
                        Error *error) {
        _cleanup_keys_ Keys volumes = {0};
        int r = system_get(system, STORE_HERE, key_in(prefix, FLEET_VOLUMES_KEY).text, freshness, &volumes, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < volumes.values.length; i++) {
                json_auto_t *volume = json_loads(volumes.values.items[i], 0, NULL);

                if (str_equals(json_text(volume, "machine"), id))
                        text_list(names, json_text(volume, "name"));
        }
        return buffer_failed(names);
}

static bool is_copy_key(const char *path) {
        const char *folder = strstr(path, "/" FLEET_COPIES_KEY "/");

        return folder && strrchr(path, '/') == folder + strlen("/" FLEET_COPIES_KEY);
}

/* Adds the volumes that only this machine has copies of, and the copies with data that was replaced or set aside. */
static int list_last_copies(System *system, Freshness freshness, const char *prefix, const char *id, Buffer *names,
                            Error *error) {
        const Key machines = key_in(prefix, "machines"), own = key_in(key_in(machines.text, id).text, FLEET_COPIES_KEY);
        json_auto_t *here = json_object(), *elsewhere = json_object();
        _cleanup_keys_ Keys held = {0}, all = {0};
        const char *name;
        json_t *value;
        int r = system_get(system, STORE_HERE, own.text, freshness, &held, error);

        if (r < 0 || held.values.length == 0)
                return r;
        r = system_get(system, STORE_HERE, machines.text, freshness, &all, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < all.values.length; i++) {
                json_auto_t *copy = is_copy_key(all.paths.items[i]) ? json_loads(all.values.items[i], 0, NULL) : NULL;
                const bool is_here = str_starts_with(all.paths.items[i], own.text);

                if (!str_equals(json_text(copy, "reason"), "replaced") &&
                    !str_equals(json_text(copy, "reason"), "set-aside"))
                        (void)json_object_update(is_here ? here : elsewhere, json_object_get(copy, "volumes"));
                else if (is_here)
                        text_list(names, json_text(copy, "id"));
        }
        json_object_foreach (here, name, value)
                if (!json_object_get(elsewhere, name))
                        text_list(names, name);
        return buffer_failed(names);
}

/* Adds the applications with an image that no registry and no other machine has. */
static int list_last_images(System *system, Freshness freshness, const char *id, Buffer *names, Error *error) {
        json_auto_t *here = json_object(), *elsewhere = json_object(), *named = json_object();
        _cleanup_keys_ Keys all = {0};
        const char *tag;
        json_t *entry;
        const int r = system_get(system, STORE_HERE, APPLICATION_IMAGE_HOLDERS, freshness, &all, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < all.values.length; i++) {
                json_auto_t *record = json_loads(all.values.items[i], 0, NULL);
                const bool is_here = str_equals(strrchr(all.paths.items[i], '/') + 1, id);

                json_object_foreach (json_object_get(record, "images"), tag, entry)
                        if (json_flag(entry, "has") && str_starts_with(tag, APPLICATION_TAG_PREFIX))
                                (void)json_object_set(is_here ? here : elsewhere, tag, entry);
        }
        json_object_foreach (here, tag, entry) {
                const char *app = tag + strlen(APPLICATION_TAG_PREFIX);

                if (!json_object_get(elsewhere, tag))
                        (void)json_object_setn(named, app, strcspn(app, "."), entry);
        }
        json_object_foreach (named, tag, entry)
                text_list(names, tag);
        return buffer_failed(names);
}

int departure_describe_volumes(System *system, Freshness freshness, const Machine *machine, char **ret, Error *error) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT, copies = BUFFER_INIT, images = BUFFER_INIT, text = BUFFER_INIT;
        _cleanup_string_list_ StringList prefixes = {0};
        int r = *machine->id ? keys_fleet_prefixes(system, STORE_HERE, freshness, &prefixes, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = list_volumes(system, freshness, prefixes.items[i], machine->id, &names, error)
                            ?: list_last_copies(system, freshness, prefixes.items[i], machine->id, &copies, error);
                if (r < 0)
                        return r;
        }
        r = list_last_images(system, freshness, machine->id, &images, error);
        if (r < 0)
                return r;
        *ret = NULL;
        if (buffer_length(&names) > 0)
                (void)buffer_printf(
                        &text,
                        "The data of these volumes would stay behind on %s: %s. It is not deleted. Their units wait "
                        "until that machine has joined again, until \"faering volume recover\" starts them from a "
                        "copy, "
                        "or until \"faering volume abandon\" lets them start without the data.",
                        machine_label(machine), text_of(&names));
        if (buffer_length(&copies) > 0)
                (void)buffer_printf(&text,
                                    "%sThe cluster would lose these copies on %s, which no other machine has: %s. "
                                    "\"faering volume copies\" lists them.",
                                    buffer_length(&text) > 0 ? " " : "", machine_label(machine), text_of(&copies));
        if (buffer_length(&images) > 0)
                (void)buffer_printf(&text,
                                    "%sOnly %s has images of these applications, which are in no registry: %s. "
                                    "\"faering status\" says when another machine has them, too.",
                                    buffer_length(&text) > 0 ? " " : "", machine_label(machine), text_of(&images));
        if (buffer_length(&text) == 0)
                return buffer_failed(&text);
        *ret = buffer_steal_string(&text, NULL);
        return *ret ? 0 : -ENOMEM;
}

static int clear_below(System *system, const char *at, const char *folder, const char *id, Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        int r = machine_id_is_valid(id) ? keys_fleet_prefixes(system, at, READ_QUORUM, &prefixes, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = system_clear(system, at, key_in(key_in(prefixes.items[i], folder).text, id).text, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int departure_forget_secrets(System *system, const char *at, const char *id, Error *error) {
        return clear_below(system, at, "secrets", id, error);
}

/* A worker that leaves may not delete its permission. The voters' fleet daemons do that when its record has gone. */
int departure_forget(System *system, const char *at, const char *id, Error *error) {
        return clear_below(system, at, "machines", id, error) ?: departure_forget_secrets(system, at, id, error);
}
