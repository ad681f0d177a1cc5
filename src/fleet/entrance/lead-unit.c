/*
 * The leader keeps HAProxy's global unit while something is published, and keepalived's if there are addresses, too. Port=
 * reserves the ports. Files= names an empty bundle, only so that a unit runs where secrets may be. A text is replaced only
 * when other machines are chosen, since that restarts the unit everywhere.
 */
#include <errno.h>

#include "base/json.h"
#include "base/own-units.h"
#include "base/text.h"
#include "fleet/entrance/internal.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/secrets/bundle.h"

enum { MIRROR_MSEC = 100 }; /* for the mirror to hear of a write */

/* "" if [X-Fleet] lacks the key. */
static const char *value_of(const UnitFile *file, const char *key) {
        const UnitOption *option = unitfile_next(file, "X-Fleet", key, NULL);

        return option ? option->value : "";
}

/* "" if the unit does not name that bundle. */
static const char *version_of(const UnitFile *file, const char *bundle) {
        const char *files = value_of(file, "Files");

        return str_starts_with(files, bundle) && files[strlen(bundle)] == '@' ? files + strlen(bundle) + 1 : "";
}

static void finish(Entrance *entrance, const char *failure) {
        entrance->writes_unit = false;
        entrance_note(entrance, &entrance->unit, "keep the entrance's units", failure);
        if (!failure)
                entrance->unit.not_before = clock_monotonic() + MIRROR_MSEC * USEC_PER_MSEC;
}

static void on_written(void *userdata, const StoreReply *reply) {
        finish(userdata, reply->r < 0 ? reply->error.text : NULL);
}

static void on_text_put(void *userdata, const StoreReply *reply) {
        Entrance *entrance = userdata;
        const RegistryUnit *unit;

        if (reply->r < 0 || entrance->closed) {
                on_written(entrance, reply);
                return;
        }
        unit = registry_unit(entrance->config.registry, entrance->written->name);
        if ((unit && unit->hash ? registry_replace_unit : registry_create_unit)(
                    entrance->config.registry, entrance->written->name, entrance->unit_hash, on_written, entrance) < 0)
                finish(entrance, "out of memory");
}

static int write_text(OwnUnit own, const char *version, const char *machines, Buffer *to) {
        _cleanup_free_ char *files = str_printf("%s@%s", own_unit_info(own)->bundle, version);
        _cleanup_free_ char *text = files ? own_unit_text(own, files) : NULL;

        if (!text)
                return -ENOMEM;
        return machines ? buffer_printf(to, "%sMachineMetadata=%s\n", text, machines) : buffer_append_string(to, text);
}

static int run_add_bundle(SecretStore *secrets, SecretJob *job) {
        const OwnUnit own = (OwnUnit)json_int(job->json, "unit");
        _cleanup_buffer_ Buffer packed = BUFFER_INIT;
        char version[SEAL_ID_SIZE];
        int r = bundle_pack(slice_from("{\"format\":1,\"files\":[]}"), &packed, &job->error);

        if (r < 0)
                return r;
        r = secret_store_add_bundle(secrets, own_unit_info(own)->bundle, buffer_slice(&packed), false, version,
                                    &job->error);
        if (r < 0)
                return r;
        r = secret_store_allow_voter(secrets, job->config->machine, &job->error);
        if (r < 0)
                return r;
        return write_text(own, version, json_string_value(json_object_get(job->json, "machines")), &job->out);
}

static void on_bundle_added(SecretJob *job) {
        Entrance *entrance = job->userdata;
        _cleanup_unitfile_ UnitFile file = {0};
        UnitHash hash;

        if (job->r < 0 || unitfile_parse(&file, buffer_text(&job->out), NULL, &job->error) < 0 ||
            unit_hash(&file, &hash) < 0) {
                finish(entrance, job->error.text);
                return;
        }
        unit_hash_to_hex(&hash, entrance->unit_hash);
        if (registry_put_text(entrance->config.registry, entrance->unit_hash, text_of(&job->out), on_text_put,
                              entrance) < 0)
                finish(entrance, "out of memory");
}

static int run_remove_bundle(SecretStore *secrets, SecretJob *job) {
        const int r = secret_store_remove_bundle(secrets, json_as_text(job->json), &job->error);

        return r == -ENOENT ? 0 : r;
}

static void on_bundle_removed(SecretJob *job) {
        finish(job->userdata, job->r < 0 ? job->error.text : NULL);
}

static void on_destroyed(void *userdata, const StoreReply *reply) {
        Entrance *entrance = userdata;

        if (reply->r < 0 || entrance->closed ||
            !entrance_submit(entrance, run_remove_bundle, on_bundle_removed,
                             json_sprintf("%s@%s", entrance->written->bundle, entrance->version)))
                on_written(entrance, reply);
}

static void keep_unit(Entrance *entrance, OwnUnit which, bool is_needed) {
        const OwnUnitInfo *own = own_unit_info(which);
        const json_t *machines = json_object_get(json_object_get(entrance->state, "settings"), "machines");
        Registry *registry = entrance->config.registry;
        const RegistryUnit *unit = registry_unit(registry, own->name);
        const bool exists = unit && registry_unit_is_complete(unit);
        _cleanup_unitfile_ UnitFile file = {0};
        const char *version;

        if (exists && unitfile_parse(&file, slice_from(unit->text), NULL, NULL) < 0)
                return;
        version = version_of(&file, own->bundle);
        /* A unit of this name that somebody else has written is left alone. */
        if (entrance->writes_unit || (exists ? !*version : !is_needed) || !entrance_may(entrance, &entrance->unit))
                return;
        entrance->written = own;
        if (!is_needed) {
                (void)snprintf(entrance->version, sizeof(entrance->version), "%s", version);
                entrance->writes_unit = registry_destroy_unit(registry, own->name, on_destroyed, entrance) >= 0;
        } else if (!json_object_get(entrance->state, "authority")) {
                return; /* its first write makes the key of the sealed files */
        } else if (!exists || !str_equals(value_of(&file, "MachineMetadata"), json_as_text(machines))) {
                entrance->writes_unit = entrance_submit(
                        entrance, run_add_bundle, on_bundle_added,
                        json_pack("{si,ss*}", "unit", (int)which, "machines", json_string_value(machines)));
        } else if (unit->desired_index == 0) {
                entrance->writes_unit =
                        registry_set_desired(registry, own->name, UNIT_LAUNCHED, on_written, entrance) >= 0;
        }
}

void entrance_lead_unit(Entrance *entrance, bool is_needed) {
        keep_unit(entrance, OWN_UNIT_ENTRANCE, is_needed);
        keep_unit(entrance, OWN_UNIT_ADDRESS, is_needed && json_object_get(entrance->state, ADDRESS_RECORD));
}
