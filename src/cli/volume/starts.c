/* Follows the units of volumes that have just got their data, so that exit code 0 means that they work again. */
#include <unistd.h>

#include "app/model/instance.h"
#include "base/json.h"
#include "base/service-names.h"
#include "base/text.h"
#include "cli/fleet/log-tail.h"
#include "cli/volume/volume.h"
#include "fleet/unit/request-wait.h"

/* A unit that waits for a machine or for another unit fails once no unit has been starting for so long. */
#define STANDSTILL (20 * USEC_PER_SEC)
#define WAIT_MAX (900 * USEC_PER_SEC) /* the same, whatever other units do */
#define TELL_AFTER (5 * USEC_PER_SEC)

enum { LOOK_MSEC = 250 };

/* A database first repairs what its copy has left half done, and its clients may crash until then. */
static const WatchTerms terms = {.steady = VERDICT_STEADY,
                                 .timeout = 120 * USEC_PER_SEC,
                                 .patience = 180 * USEC_PER_SEC,
                                 .undecided = WAIT_MAX,
                                 .crashing = 30 * USEC_PER_SEC};

typedef struct Start {
        const char *unit;
        UnitRequirements requirements;
        ServiceKind kind;
        Usec stop_time; /* with the wait for its requests */
        Watch watch;
        WatchOutcome outcome;
        VerdictReason told;
} Start;

typedef struct Starts {
        FleetGroup *group;
        json_t *units; /* all of the cluster's; owns the names */
        Start *items;
        size_t length;
        Usec begun, last_progress;
        Usec stop_time;    /* the longest that one of the followed units may take to stop */
        bool has_all_data; /* no unit waits for another recovery, and images have only just come back */
} Starts;

static void starts_deinit(Starts *starts) {
        for (size_t i = 0; i < starts->length; i++)
                unit_requirements_deinit(&starts->items[i].requirements);
        free(starts->items);
        json_decref(starts->units);
}

/* None is followed yet. */
static int read_units(Starts *starts) {
        FleetGroup *group = starts->group;
        const int r = fleet_client_list(&group->client, "units", "units", &starts->units, &group->error);
        json_t *unit;
        size_t i;

        if (r < 0)
                return fleet_check(group, r);
        starts->items = calloc(json_array_size(starts->units) + 1, sizeof(*starts->items));
        if (!starts->items)
                return fleet_fail(group, "out of memory");
        json_array_foreach (starts->units, i, unit) {
                Start *start = &starts->items[starts->length++];
                _cleanup_unitfile_ UnitFile file = {0};

                start->unit = json_text(unit, "name");
                start->kind = fleet_unit_is_oneshot(unit) ? SERVICE_SCHEDULED : SERVICE_LASTING;
                start->outcome = WATCH_PASSED;
                if (fleet_read_options(unit, &file) < 0 ||
                    unit_requirements_read(&file, start->unit, &start->requirements) < 0)
                        return fleet_fail(group, "cannot read the unit %s", start->unit);
                start->stop_time = 2 * unit_request_wait(&file);
        }
        return 0;
}

static bool has_one_of(const StringList *list, const json_t *names) {
        for (size_t i = 0; i < list->length; i++)
                if (json_has_text(names, list->items[i]))
                        return true;
        return false;
}

/* The users of the volumes, and the units that must share their machine. */
static void choose_units(Starts *starts, const json_t *volumes) {
        json_auto_t *groups = json_array();

        for (bool has_grown = true; has_grown;) {
                has_grown = false;
                for (size_t i = 0; i < starts->length; i++) {
                        Start *start = &starts->items[i];
                        const StringList *together = &start->requirements.together;

                        if (start->outcome == WATCH_OPEN ||
                            (!has_one_of(&start->requirements.volumes, volumes) && !has_one_of(together, groups)))
                                continue;
                        start->outcome = WATCH_OPEN;
                        starts->stop_time = max_of(starts->stop_time, start->stop_time);
                        has_grown = true;
                        for (size_t k = 0; k < together->length; k++)
                                (void)json_array_append_new(groups, json_string(together->items[k]));
                }
        }
}

static bool is_blocked(const UnitVerdict *verdict) {
        return verdict->reason == REASON_UNPLACEABLE || verdict->reason == REASON_HELD ||
               (verdict->reason == REASON_WAITS && !str_starts_with(verdict->why, PROGRESS_PULLING));
}

static WatchOutcome judge(Starts *starts, Start *start, UnitVerdict verdict, Usec now, Buffer *why) {
        /* A member of a replicated database may be healthy only once the others have their data. With SameData=, they have. */
        const bool awaits_others = start->requirements.networking.n_roles > 0 && !start->requirements.has_same_data;
        const bool only_has_to_run = !starts->has_all_data && (awaits_others || verdict.reason == REASON_AT_WORK);
        WatchTerms own = terms;

        if (verdict.reason == REASON_AT_WORK) /* a job may take long */
                own.patience = WAIT_MAX;
        own.may_cycle = start->requirements.n_ports == 0 && start->requirements.networking.n_published == 0;
        /* A member of the group without a volume may still be stopping when the data has arrived. */
        if (str_equals(verdict.why, PROGRESS_GROUP) && now < starts->begun + starts->stop_time)
                starts->last_progress = now;
        if (is_blocked(&verdict) || (starts->has_all_data && verdict.reason == REASON_RETRYING)) {
                start->watch = (Watch){0};
                verdict_describe(&verdict, why);
                if (now >= starts->begun + starts->stop_time + WAIT_MAX)
                        return WATCH_FAILED;
                return now < starts->last_progress + STANDSTILL ? WATCH_OPEN : WATCH_FAILED;
        }
        starts->last_progress = now;
        if (only_has_to_run && verdict_is_running(&verdict)) {
                verdict.kind = VERDICT_WORKS;
                verdict.reason = REASON_RUNS;
        }
        return verdict_watch(&start->watch, &own, &verdict, now, why);
}

static void tell(Starts *starts, const Start *start, const char *news) {
        _cleanup_free_ char *line = str_printf("%s: %s", start->unit, news);
        _cleanup_free_ char *named = line ? service_names_apply(&starts->group->services, line) : NULL;
        _cleanup_free_ char *placed = named ? machine_names_apply(fleet_names(), named) : NULL;

        ui_remark(fleet_ui(starts->group), "  %s\n", placed ?: news);
}

static void follow(Starts *starts, Start *start, const Instance *instance, Usec now) {
        const UnitVerdict verdict = instance_verdict(instance, start->kind);
        _cleanup_buffer_ Buffer why = BUFFER_INIT, news = BUFFER_INIT;

        start->outcome = instance->desired == UNIT_LAUNCHED ? judge(starts, start, verdict, now, &why) : WATCH_PASSED;
        verdict_describe(&verdict, &news);
        if (start->outcome == WATCH_PASSED && start->told != REASON_NOT_STARTED) /* its last line was about a wait */
                tell(starts, start, text_of(&news));
        if (start->outcome == WATCH_PASSED)
                return;
        if (start->outcome != WATCH_OPEN) {
                fleet_complain(starts->group, "%s cannot start: %s", start->unit,
                               buffer_length(&why) > 0 ? text_of(&why) : "no machine has taken it");
                if (instance->is_present && !is_blocked(&verdict))
                        fleet_print_own_lines(starts->group, start->unit, instance->machine, FLEET_TAIL_LINES, 0);
                return;
        }
        if (now < starts->begun + TELL_AFTER || verdict.kind == VERDICT_WORKS || verdict.reason <= start->told ||
            buffer_length(&news) == 0)
                return;
        start->told = verdict.reason;
        tell(starts, start, text_of(&news));
}

static int look(Starts *starts) {
        const FleetRequest request = {.method = "GET", .target = "/faering/v1/instances", .key = "units"};
        _cleanup_(instances_deinit) Instances instances = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = fleet_send(starts->group, &request, &answer);
        const Usec now = clock_monotonic();

        if (code != 0)
                return code;
        if (instances_read(&instances, "", json_object_get(answer.json, "units")) < 0)
                return fleet_fail(starts->group, "out of memory");
        instances_foreach (&instances, instance) {
                const UnitVerdict verdict = instance_verdict(instance, SERVICE_LASTING);

                if (verdict.kind == VERDICT_STARTING && !is_blocked(&verdict) && !*verdict.crash)
                        starts->last_progress = now;
        }
        for (size_t i = 0; i < starts->length; i++)
                if (starts->items[i].outcome == WATCH_OPEN)
                        follow(starts, &starts->items[i], instances_find(&instances, starts->items[i].unit), now);
        return 0;
}

static size_t count_with(const Starts *starts, WatchOutcome outcome) {
        size_t count = 0;

        for (size_t i = 0; i < starts->length; i++)
                count += starts->items[i].outcome == outcome;
        return count;
}

/* A command that has joined an earlier transfer has shown no plan, and so knows no services yet. */
static void learn_services(Starts *starts) {
        _cleanup_buffer_ Buffer units = BUFFER_INIT;

        for (size_t i = 0; i < starts->length; i++)
                if (starts->items[i].outcome == WATCH_OPEN)
                        text_list(&units, starts->items[i].unit);
        volume_learn_services(starts->group, text_of(&units));
}

static int follow_all(Starts *starts) {
        learn_services(starts);
        while (count_with(starts, WATCH_OPEN) > 0) {
                (void)usleep(LOOK_MSEC * 1000);
                if (look(starts) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

int volume_wait_units(FleetGroup *group, const StringList *units, StringList *failed) {
        const Usec now = clock_monotonic();
        _cleanup_(starts_deinit)
                Starts starts = {.group = group, .begun = now, .last_progress = now, .has_all_data = true};

        cli_flush();
        if (read_units(&starts) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < starts.length; i++)
                if (string_list_contains(units, starts.items[i].unit))
                        starts.items[i].outcome = WATCH_OPEN;
        if (follow_all(&starts) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < starts.length; i++)
                if (starts.items[i].outcome != WATCH_PASSED && string_list_add(failed, starts.items[i].unit) < 0)
                        return fleet_fail(group, "out of memory");
        return 0;
}

int volume_wait_started(FleetGroup *group, const json_t *names) {
        const Usec now = clock_monotonic();
        _cleanup_(starts_deinit) Starts starts = {.group = group, .begun = now, .last_progress = now};

        cli_flush();
        if (read_units(&starts) != 0)
                return CLI_FAILED;
        choose_units(&starts, names);
        if (follow_all(&starts) != 0)
                return CLI_FAILED;
        if (count_with(&starts, WATCH_PASSED) == starts.length)
                return CLI_OK;
        return fleet_fail(group, "the data is in place, but not all of its services work. Do not repeat this command; "
                                 "\"faering status\" says what to do next");
}
