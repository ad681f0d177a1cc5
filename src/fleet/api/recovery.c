/* Says whether a group would recover by itself. While its home is away, the leader's note counts. */
#include "fleet/api/recovery.h"

#include <errno.h>

#include "fleet/api/volume-waits.h"
#include "fleet/recovery/choice.h"
#include "fleet/recovery/story.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/recorder.h"

int fleet_admit_guarded(const Registry *registry, const char *unit, Error *error) {
        const char *older = fleet_name_below(registry, APPLICATIONS_RECOVER);
        const size_t voters = registry_roles(registry)->voters;

        if (older)
                return error_set(error, -EINVAL,
                                 "%s is to recover by itself, and machine %s runs a release that cannot do that. "
                                 "Upgrade all machines first",
                                 unit, older);
        if (voters == 0)
                return error_set(error, -EINVAL,
                                 "%s is to recover by itself, and the store has not listed its voters yet. Try again",
                                 unit);
        if (voters < RECOVERY_VOTERS_MIN)
                return error_set(error, -EINVAL,
                                 "%s cannot recover by itself in a cluster with fewer than three voters: the loss of "
                                 "one would silence it, and nobody could recover it. Add voters first",
                                 unit);
        return 0;
}

static void write_state(JsonWriter *json, const char *state, const char *why) {
        json_field_string(json, "state", state);
        json_field_string(json, "why", why);
}

static void write_note(JsonWriter *json, const json_t *note) {
        const uint64_t due = json_amount(note, "dueMsec"), now = (uint64_t)clock_wall() / USEC_PER_MSEC;

        write_state(json, due > 0 ? "waiting" : "held", json_text(note, "why"));
        if (due > 0)
                json_field_u64(json, "inSec", due > now ? (due - now + 999) / 1000 : 0);
}

static int write_outlook(JsonWriter *json, const Registry *registry, const Picture *picture, const CopyGroup *group,
                         const RegistryVolume *volume) {
        const RegistryMachine *home = registry_machine(registry, volume->record.machine);
        const bool is_unreadable = registry_group_harm(registry, group) == VOLUME_HARM_UNREADABLE;
        _cleanup_free_ char *name = registry_group_key(REGISTRY_JOB_RECOVERY, group);
        const RegistryNote *copy = NULL, *note = NULL;
        Error why = ERROR_NONE;
        const int r = recovery_choose(registry, picture, group, &copy, &why);
        const char *slowness = copy ? registry_holder_slowness(registry, group, copy) : NULL;

        if (r == -ENOMEM || !name)
                return -ENOMEM;
        if (home && (!home->has_key || is_unreadable))
                note = registry_note(registry_jobs(registry), home->id, name);
        json_field_object(json, "recovery");
        json_field_u64(json, "afterSec", recovery_seconds(registry, group));
        json_field_string(json, "to", copy ? copy->machine : "");
        json_field_string(json, "slow", slowness ?: "");
        if (!recovery_is_wanted(group))
                write_state(json, "idle", why.text);
        else if (note)
                write_note(json, note->json);
        else if (r < 0)
                write_state(json, "held", why.text);
        else
                write_state(json, home && home->present && !is_unreadable ? "ready" : "waiting", "");
        json_end_object(json);
        return 0;
}

static int write_mirrored_outlook(JsonWriter *json, const Registry *registry, const Picture *picture,
                                  const CopyGroup *group, const RegistryPair *pair) {
        const RegistryMachine *home = registry_machine(registry, pair->record.home.machine);
        Error why = ERROR_NONE;
        const int r = recovery_check_partner(registry, picture, group, pair, &why);

        if (r == -ENOMEM)
                return r;
        json_field_object(json, "recovery");
        json_field_u64(json, "afterSec", recovery_seconds(registry, group));
        json_field_string(json, "to", r >= 0 ? pair->record.partner.machine : "");
        json_field_string(json, "slow", "");
        if (r < 0)
                write_state(json, recovery_is_wanted(group) ? "held" : "idle", why.text);
        else
                write_state(json, home && home->present ? "ready" : "waiting", "");
        json_end_object(json);
        return 0;
}

void fleet_write_jobs(JsonWriter *json, const Registry *registry, const Picture *picture, const char *volume) {
        const ApplicationName application = recorder_application_of_volume(registry, picture, volume);

        json_field_array(json, "jobs");
        map_foreach (registry_all_runs(registry), entry) {
                const RegistryRuns *runs = entry->value;
                const RegistryUnit *unit = registry_unit(registry, runs->unit);
                const uint64_t end =
                        unit && unit->hash && *application.text ? done_record_end(&runs->done, unit->hash) : 0;

                if (end == 0 || !str_equals(recorder_application_of(unit->text).text, application.text))
                        continue;
                json_begin_object(json);
                json_field_string(json, "application", application.text);
                json_field_string(json, "unit", unit->name);
                json_field_u64(json, "finishedAt", end);
                json_field_u64(json, "lastFinishedAt", done_record_last_end(&runs->done));
                json_end_object(json);
        }
        json_end_array(json);
}

static int write_recovered(JsonWriter *json, const Registry *registry, const Picture *picture, const char *volume,
                           const Transfer *transfer) {
        _cleanup_free_ char *story = recovery_describe(registry, transfer);

        if (!story)
                return -ENOMEM;
        json_begin_object(json);
        json_field_string(json, "id", transfer->id);
        json_field_string(json, "from", transfer_former_home(transfer));
        json_field_string(json, "to", transfer->to);
        json_field_u64(json, "lostFromMsec", transfer->lost_from);
        json_field_u64(json, "lostUntilMsec", transfer->lost_until);
        json_field_string(json, "text", story);
        fleet_write_jobs(json, registry, picture, volume);
        json_end_object(json);
        return 0;
}

int fleet_write_recovery(JsonWriter *json, const Registry *registry, const Picture *picture, const CopyGroup *group,
                         const char *name) {
        const RegistryPair *pair = registry_pair_of_any(registry, &group->volumes);

        json_field_array(json, "recovered");
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer_is_automatic(transfer) && recovery_has_switched(transfer) &&
                    json_object_get(transfer->volumes, name) &&
                    write_recovered(json, registry, picture, name, transfer) < 0)
                        return -ENOMEM;
        }
        json_end_array(json);
        if (pair && pair_record_is_readable(&pair->record) && group->recover_after > 0)
                return write_mirrored_outlook(json, registry, picture, group, pair);
        return group->recover_after > 0 ? write_outlook(json, registry, picture, group, registry_volume(registry, name))
                                        : 0;
}

int fleet_write_costs(JsonWriter *json, const Loss *loss, Forecast *forecast) {
        static const char *const outages[OUTAGES] = {
                [OUTAGE_NONE] = "none",     [OUTAGE_MOVES] = "moves",     [OUTAGE_RECOVERS] = "recovers",
                [OUTAGE_PERSON] = "person", [OUTAGE_MACHINE] = "machine", [OUTAGE_ROLE] = "role",
        };
        _cleanup_(costs_deinit) Costs costs = {0};

        if (costs_find(loss, forecast, &costs) < 0)
                return -ENOMEM;
        if (costs.length == 0)
                return 0;
        json_field_array(json, "applications");
        for (const Cost *cost = costs.items; cost < costs.items + costs.length; cost++) {
                json_begin_object(json);
                json_field_string(json, "application", cost->application.text);
                json_field_string(json, "outage", outages[cost->outage]);
                json_field_u64(json, "outageSec", cost->outage < OUTAGE_PERSON ? cost->seconds : 0);
                json_field_bool(json, "losesAll", cost->lost_seconds == COST_ALL_DATA);
                json_field_u64(json, "lostSec", cost->lost_seconds == COST_ALL_DATA ? 0 : cost->lost_seconds);
                if (cost->relies_on_role)
                        json_field_bool(json, "reliesOnRole", true);
                if (cost->needs_majority)
                        json_field_bool(json, "needsMajority", true);
                json_end_object(json);
        }
        json_end_array(json);
        return 0;
}
