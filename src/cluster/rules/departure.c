/* Looks below every prefix of fleet's (base/fleet-keys.h). */
#include "cluster/rules/departure.h"

#include <errno.h>

#include "base/fleet-keys.h"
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

int departure_describe_volumes(System *system, Freshness freshness, const Machine *machine, char **ret, Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        int r = *machine->id ? keys_fleet_prefixes(system, STORE_HERE, freshness, &prefixes, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = list_volumes(system, freshness, prefixes.items[i], machine->id, &names, error);
                if (r < 0)
                        return r;
        }
        *ret = NULL;
        if (buffer_length(&names) == 0)
                return 0;
        *ret = str_printf("The data of these volumes would stay behind on %s: %s. It is not deleted. Their units wait "
                          "until that machine has joined again, or until \"faering volume abandon\" lets them start "
                          "without the data.",
                          machine_label(machine), text_of(&names));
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
