/*
 * The leader keeps HAProxy's global unit while something is published, and keepalived's if there are addresses, too. Port=
 * reserves the ports. Files= names an empty bundle, only so that a unit runs where secrets may be. A text is replaced only
 * when other machines are chosen, since that restarts the unit everywhere.
 */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/internal.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/secrets/bundle.h"

#define CONFIGURATION ENTRANCE_HOME "/current/" HAPROXY_MAIN_FILE
#define ADDRESS_FILE ADDRESS_HOME "/" KEEPALIVED_FILE
#define ADDRESS_PULSE ADDRESS_HOME "/" KEEPALIVED_PULSE
#define ADDRESS_MAIN_PID ADDRESS_HOME "/main.pid"

typedef struct OwnUnit {
        const char *name, *bundle;
        const char *text; /* Files= and MachineMetadata= follow */
} OwnUnit;

static const OwnUnit haproxy_unit = {
        ENTRANCE_UNIT, "faering-entrance",
        "[Unit]\nDescription=Passes HTTP and HTTPS to published services\nStartLimitIntervalSec=0\n\n"
        "[Service]\nExecStart=/bin/sh -c \"until [ -e " CONFIGURATION " ]; do sleep 0.2; done; "
        "exec haproxy -W -S " ENTRANCE_MASTER_SOCKET " -f " CONFIGURATION "\"\n"
        "KillMode=mixed\nSuccessExitStatus=143\nRestart=always\nRestartSec=1s\nLimitNOFILE=131072\n\n"
        "[X-Fleet]\nGlobal=true\nPort=80\nPort=443\n"};

/* It waits for a new pulse, so it does not start on a release that would leave its files as they are. */
static const OwnUnit keepalived_unit = {
        ADDRESS_UNIT, "faering-keepalived",
        "[Unit]\nDescription=Holds the addresses of the entrance\nAfter=" ENTRANCE_UNIT "\nStartLimitIntervalSec=0\n\n"
        "[Service]\nExecStart=/bin/sh -c \"rm -f " ADDRESS_PULSE "; "
        "until [ -e " ADDRESS_FILE " -a -e " ADDRESS_PULSE " ]; do sleep 0.5; done; "
        "exec keepalived --dont-fork --dont-respawn --vrrp --log-console --no-syslog -f " ADDRESS_FILE
        " -p " ADDRESS_MAIN_PID " -r " ADDRESS_VRRP_PID "\"\n"
        "ExecStopPost=/bin/rm -f " ADDRESS_MAIN_PID " " ADDRESS_VRRP_PID "\n"
        "Restart=always\nRestartSec=1s\nTimeoutStopSec=10s\n\n"
        "[X-Fleet]\nGlobal=true\n"};

enum { MIRROR_MSEC = 100 }; /* for the mirror to hear of a write */

/* The rest of the line that begins so. */
static Slice value_of(const char *text, const char *start) {
        const char *found = strstr(text, start);

        return found ? (Slice){found + strlen(start), strcspn(found + strlen(start), "\n")} : (Slice){"", 0};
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

static int run_add_bundle(SecretStore *secrets, SecretJob *job) {
        const char *machines = json_string_value(json_object_get(job->json, "machines"));
        const char *bundle = json_text(job->json, "bundle");
        _cleanup_buffer_ Buffer packed = BUFFER_INIT;
        char version[SEAL_ID_SIZE];

        return bundle_pack(slice_from("{\"format\":1,\"files\":[]}"), &packed, &job->error)
                       ?: secret_store_add_bundle(secrets, bundle, buffer_slice(&packed), false, version, &job->error)
                       ?: secret_store_allow_voter(secrets, job->config->machine, &job->error)
                       ?: buffer_printf(&job->out, "%sFiles=%s@%s\n%s%s%s", json_text(job->json, "text"), bundle, version, machines ? "MachineMetadata=" : "", machines ?: "",
                                        machines ? "\n" : "");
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

static void keep_unit(Entrance *entrance, const OwnUnit *own, bool is_needed) {
        const json_t *machines = json_object_get(json_object_get(entrance->state, "settings"), "machines");
        Registry *registry = entrance->config.registry;
        const RegistryUnit *unit = registry_unit(registry, own->name);
        const bool exists = unit && registry_unit_is_complete(unit);
        char files[sizeof("\nFiles=faering-keepalived@")];
        Slice version;

        (void)snprintf(files, sizeof(files), "\nFiles=%s@", own->bundle);
        version = value_of(exists ? unit->text : "", files);
        /* A unit of this name that somebody else has written is left alone. */
        if (entrance->writes_unit || (exists ? version.length == 0 : !is_needed) ||
            !entrance_may(entrance, &entrance->unit))
                return;
        entrance->written = own;
        if (!is_needed) {
                (void)snprintf(entrance->version, sizeof(entrance->version), "%.*s", (int)version.length, version.data);
                entrance->writes_unit = registry_destroy_unit(registry, own->name, on_destroyed, entrance) >= 0;
        } else if (!json_object_get(entrance->state, "authority")) {
                return; /* its first write makes the key of the sealed files */
        } else if (!exists ||
                   !slice_equals(value_of(unit->text, "\nMachineMetadata="), slice_from(json_as_text(machines)))) {
                entrance->writes_unit = entrance_submit(entrance, run_add_bundle, on_bundle_added,
                                                        json_pack("{ss,ss,ss*}", "bundle", own->bundle, "text",
                                                                  own->text, "machines", json_string_value(machines)));
        } else if (unit->desired_index == 0) {
                entrance->writes_unit =
                        registry_set_desired(registry, own->name, UNIT_LAUNCHED, on_written, entrance) >= 0;
        }
}

void entrance_lead_unit(Entrance *entrance, bool is_needed) {
        keep_unit(entrance, &haproxy_unit, is_needed);
        keep_unit(entrance, &keepalived_unit, is_needed && json_object_get(entrance->state, ADDRESS_RECORD));
}
