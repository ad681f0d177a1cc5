/* Finds what needs attention, the worst first, and says for each problem why it is one and what to do next. */
#include <stdarg.h>

#include "base/json.h"
#include "base/release.h"
#include "base/service-names.h"
#include "base/text.h"
#include "cluster/rules/gate-report.h"
#include "data/offsite/notes.h"
#include "monitoring/notify/records.h"
#include "monitoring/status/amounts.h"
#include "monitoring/status/backup-record.h"
#include "monitoring/status/judge.h"
#include "monitoring/status/offsite.h"
#include "monitoring/status/report.h"

static json_t *name_services(const Judge *judge, const char *text) {
        _cleanup_free_ char *named = text ? service_names_apply(&judge->services, text) : NULL;

        return json_string(named);
}

void judge_add_problem(Judge *judge, ProblemKind kind, const char *subject, char *text, char *next) {
        _cleanup_free_ char *named = text ? machine_names_apply(&judge->names, text) : NULL;
        json_t *problem = problem_make(kind, subject, name_services(judge, named), name_services(judge, next));

        judge->lacks_memory |= json_array_append_new(judge->problems, problem) < 0;
        free(text);
        free(next);
}

void judge_amend_impact(Judge *judge, Impact impact) {
        json_t *last = json_array_get(judge->problems, json_array_size(judge->problems) - 1);

        judge->lacks_memory |= impact_write(last, impact) < 0;
}

void judge_add_note(Judge *judge, const char *format, ...) {
        json_auto_t *note = NULL;
        va_list args;

        va_start(args, format);
        note = json_vsprintf(format, args);
        va_end(args);
        judge->lacks_memory |= json_array_append_new(judge->notes, name_services(judge, json_string_value(note))) < 0;
}

/* ---- the cluster ---- */

static void judge_majority(Judge *judge) {
        const json_t *notes = json_object_get(judge->cluster, "notes"), *note;
        _cleanup_buffer_ Buffer next = BUFFER_INIT;
        size_t i;

        if (!judge->cluster || judge->has_majority)
                return;
        json_array_foreach (notes, i, note)
                if (i > 0)
                        (void)buffer_printf(&next, "%s%s", i > 1 ? " " : "", json_string_value(note));
        if (json_array_size(notes) == 0)
                (void)buffer_append_string(&next, "Start the voters that are down. If all of them run, \"journalctl -u "
                                                  "faering-store\" says why they do not reach each other.");
        judge_add_problem(
                judge, PROBLEM_NO_MAJORITY, "",
                json_array_size(notes) > 0
                        ? strdup(json_string_value(json_array_get(notes, 0)))
                        : str_printf("The cluster has no majority: %zu of its %zu voters answer, and it needs %zu.",
                                     judge->answering, judge->voters, judge->voters / 2 + 1),
                buffer_steal_string(&next, NULL));
        judge_add_note(judge,
                       "What works without a majority: running units go on, except those with OnPartition=stop. On a "
                       "machine that runs, you can use docker and journalctl, read keys, and run \"faering backup\".");
        judge_add_note(judge,
                       "What does not: writing keys, \"faering fleet\", and moving the units of a machine that fails.");
        if (json_int(judge->fleet, "guarded") > 0)
                judge_add_note(judge, "Services whose data recovers by itself are silent until there is a majority.");
}

static void judge_margin(Judge *judge) {
        if (!judge->has_majority || judge->answering != judge->voters / 2 + 1)
                return;
        if (judge->answering == judge->voters)
                judge_add_note(judge, "With fewer than three voters, the cluster stops when a voter fails.");
        else
                judge_add_problem(
                        judge, PROBLEM_NO_MARGIN, "",
                        str_printf("The majority is one failure away: %zu of %zu voters answer, and the cluster needs "
                                   "all of those.",
                                   judge->answering, judge->voters),
                        strdup("Do not restart another voter until the missing ones are back or replaced."));
}

static bool waits_for_data(const Judge *judge, const char *application) {
        const json_t *trouble;
        size_t i;

        json_array_foreach (json_object_get(judge->fleet, "troubles"), i, trouble)
                if (str_equals(json_text(trouble, "application"), application) &&
                    str_equals(json_text(trouble, "condition"), "waiting") && !*json_text(trouble, "machine"))
                        return true;
        return false;
}

static void judge_change(Judge *judge, const json_t *change) {
        const char *name = json_text(change, "application");
        const bool has_failed = json_flag(change, "failed");
        _cleanup_buffer_ Buffer next = BUFFER_INIT;

        if (waits_for_data(judge, name) && !str_equals(json_text(change, "verb"), "remove") &&
            !str_equals(json_text(change, "verb"), "stop"))
                (void)buffer_printf(
                        &next, "First bring back the data that %s waits for: \"faering app ps %s\" says how. Then ",
                        name, name);
        (void)buffer_printf(&next, "\"faering app resume %s\" %s", name, has_failed ? "tries it again" : "finishes it");
        if (json_flag(change, "canGoBack"))
                (void)buffer_printf(&next, ", and \"faering app rollback %s\" goes back", name);
        (void)buffer_append_byte(&next, '.');
        judge_add_problem(
                judge, PROBLEM_UNFINISHED, name,
                str_printf("The %s of %s %s.",
                           str_equals(json_text(change, "verb"), "remove") ? "removal" : json_text(change, "verb"),
                           name, has_failed ? "has failed, and was left as it is" : "was interrupted"),
                buffer_steal_string(&next, NULL));
}

/* The notes of "faering cluster status" name their next step themselves. */
static void judge_unfinished(Judge *judge) {
        const json_t *item;
        size_t i;

        if (judge->has_majority)
                json_array_foreach (json_object_get(judge->cluster, "notes"), i, item)
                        judge_add_problem(judge, PROBLEM_UNFINISHED, "", strdup(json_string_value(item)), strdup(""));
        json_array_foreach (json_object_get(judge->facts, "changes"), i, item)
                judge_change(judge, item);
        json_array_foreach (json_object_get(judge->fleet, "updating"), i, item)
                judge_add_problem(
                        judge, PROBLEM_UNFINISHED, json_as_text(item),
                        str_printf("The update of %s has not finished.", json_as_text(item)),
                        strdup("Unless that \"faering fleet update\" is still running, run it again to finish it, or "
                               "with --back to roll it back."));
}

/* ---- machines ---- */

static void judge_daemons(Judge *judge) {
        const char *name;
        json_t *daemon;

        json_object_foreach (json_object_get(judge->facts, "host"), name, daemon)
                if (!json_flag(daemon, "answers") && json_flag(daemon, "wanted"))
                        judge_add_problem(judge, PROBLEM_DAEMON, name,
                                          str_printf("faering-%s does not answer on this machine: %s.", name,
                                                     json_text(daemon, "why")),
                                          str_printf("\"systemctl status faering-%s\" says why.", name));
        if (fact_state(judge->facts, FACT_FLEET) == FACT_UNREADABLE)
                judge_add_problem(judge, PROBLEM_DAEMON, "fleet",
                                  str_printf("The units are not known: %s.", fact_reason(judge->facts, FACT_FLEET)),
                                  strdup(""));
        else if (judge->fleet && (judge->has_majority || !judge->cluster) && !json_flag(judge->fleet, "current"))
                judge_add_problem(
                        judge, PROBLEM_DAEMON, "fleet",
                        str_printf("fleet on %s is not in touch with the store, so what it says of units may be old.",
                                   machine_names_label(&judge->names, json_text(judge->fleet, "machine")).text),
                        strdup("If that lasts, \"journalctl -u faering-fleet\" there says why."));
}

static const char *explain_absence(const json_t *machine) {
        if (!*json_text(machine, "why"))
                return "its registration has expired";
        if (str_equals(json_text(machine, "absence"), "silent"))
                return "it does not answer";
        if (str_equals(json_text(machine, "absence"), "never-started"))
                return "its store has never started";
        return json_text(machine, "why");
}

static char *advise_on_absence(const Judge *judge, const json_t *machine) {
        const char *name = *json_text(machine, "id") && str_ends_with(json_text(machine, "name"), "...")
                                   ? json_text(machine, "id")
                                   : json_text(machine, "name");

        if (!judge->has_majority)
                return strdup("Switch it on, or check its network.");
        if (json_flag(machine, "listed") && json_flag(judge->cluster, "certificates"))
                return str_printf("Switch it on, or check its network. If it is gone for good, run \"faering machine "
                                  "remove %s\".",
                                  name);
        return str_printf(
                "Switch it on, or check its network. If it is gone for good, run %s\"faering volume forget %s\".",
                json_flag(machine, "listed") ? "\"faering store member remove\" and " : "", name);
}

static void judge_machine(Judge *judge, const json_t *machine) {
        const char *name = json_text(machine, "name"), *state = json_text(machine, "state");
        const char *address = json_text(machine, "address");
        const bool is_explained = !judge->has_majority && !str_equals(json_text(machine, "role"), "worker");

        if (str_equals(state, "down") && !is_explained)
                judge_add_problem(judge, PROBLEM_MACHINE_DOWN, name,
                                  str_printf("%s%s%s%s is down: %s.", name, *address ? " (" : "", address,
                                             *address ? ")" : "", explain_absence(machine)),
                                  advise_on_absence(judge, machine));
        else if (str_equals(state, "no-store"))
                judge_add_problem(judge, PROBLEM_DAEMON, name,
                                  str_printf("%s runs, but its store does not answer.", name),
                                  str_printf("\"systemctl status faering-store\" on %s says why.", name));
        else if (str_equals(state, "no-fleet"))
                judge_add_problem(
                        judge, PROBLEM_DAEMON, name,
                        str_printf("%s answers, but its fleet is not registered, so it gets no units.", name),
                        str_printf("Unless it has just booted, \"systemctl status faering-fleet\" on %s says why.",
                                   name));
        else if ((str_equals(state, "cordoned") || str_equals(state, "draining")) && !json_flag(machine, "voteOnly"))
                judge_add_note(judge, "%s gets no new units until you run \"faering machine uncordon %s\".", name,
                               name);
}

static void judge_versions(Judge *judge) {
        json_auto_t *versions = json_object(); /* for each version, the names of its machines as one text */
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        const json_t *machine;
        const char *version;
        json_t *names;
        size_t i;

        json_array_foreach (judge->machines, i, machine) {
                const char *own = json_text(machine, "version"), *others = json_text(versions, own);

                if (*own)
                        judge->lacks_memory |= json_object_set_new(versions, own,
                                                                   json_sprintf("%s%s%s", others, *others ? ", " : "",
                                                                                json_text(machine, "name"))) < 0;
        }
        if (json_object_size(versions) < 2)
                return;
        json_object_foreach (versions, version, names)
                (void)buffer_printf(&list, "%s%s on %s", buffer_length(&list) > 0 ? "; " : "", version,
                                    json_string_value(names));
        judge_add_problem(judge, PROBLEM_MIXED_VERSIONS, "",
                          str_printf("The machines run different versions: %s.", text_of(&list)),
                          strdup("Finish the upgrade, one machine after the other."));
}

/* Releases before 0.4 do not know the setting, but they honour a cordon. */
static void judge_vote_only(Judge *judge) {
        const json_t *machine, *older = NULL;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (release_is_before(json_text(machine, "version"), "0.4"))
                        older = machine;
        json_array_foreach (judge->machines, i, machine) {
                const char *name = json_text(machine, "name"), *state = json_text(machine, "state");

                if (older && json_flag(machine, "voteOnly") && (str_equals(state, "up") || str_equals(state, "ill")))
                        judge_add_problem(
                                judge, PROBLEM_MIXED_VERSIONS, name,
                                str_printf("%s only votes, but the release on %s does not know that. It may "
                                           "place units there, which then do not start.",
                                           name, json_text(older, "name")),
                                str_printf("Run \"faering machine drain %s\", and uncordon it after the upgrade.",
                                           name));
        }
}

/* A report stays in the store when its machine is off, or has ceased to vote. */
static void judge_gates(Judge *judge) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(judge->cluster, "machines"), i, machine) {
                const char *name = json_text(machine, "name");
                const json_t *report = json_object_get(json_object_get(judge->facts, "gates"), name);

                if (!json_flag(machine, "votes") || !json_flag(machine, "answers") ||
                    json_int(report, "format") != GATE_REPORT_FORMAT || !*json_text(report, "problem"))
                        continue;
                judge_add_problem(judge, PROBLEM_DEPLOY_KEYS, name,
                                  str_printf("%s admits no deploy keys: %s.", name, json_text(report, "problem")),
                                  strdup("Correct that. The machine tries again each minute."));
        }
}

/* ---- backups ---- */

/* The timer adds up to an hour at random, and a backup takes its time. */
static bool is_overdue(long long age, long long every) {
        return age > every + max_of(every / 10, 2 * 3600LL);
}

static void judge_backup(Judge *judge) {
        const json_t *backup = json_object_get(judge->facts, "backup");
        const long long age = max_of(json_int(judge->facts, "now") - json_int(backup, "time"), 0LL);
        const char *machine = json_text(backup, "machine"), *failure = json_text(backup, "failure");

        if (!backup)
                return;
        if (*failure)
                judge_add_problem(judge, PROBLEM_BACKUP, json_text(backup, "failedOn"),
                                  str_printf("The last regular backup has failed on %s: %s.",
                                             json_text(backup, "failedOn"), failure),
                                  strdup("Correct that, and run \"systemctl start faering-backup\" there."));
        else if (is_overdue(age, json_int(backup, "every")))
                judge_add_problem(
                        judge, PROBLEM_BACKUP, machine,
                        str_printf("The backup is overdue: %s made the last one %s ago, and one is due every %s.",
                                   machine, amount_of_seconds((uint64_t)age).text,
                                   amount_of_seconds((uint64_t)json_int(backup, "every")).text),
                        str_printf("\"systemctl status faering-backup.timer\" on %s says why. If you want no regular "
                                   "backups, run \"faering store rm " BACKUP_RECORD_KEY "\".",
                                   machine));
        else
                judge_add_note(judge, "%s made the last regular backup %s ago.", machine,
                               amount_of_seconds((uint64_t)age).text);
}

/* ---- the report ---- */

static void judge_offsite(Judge *judge) {
        judge->lacks_memory |= offsite_judge(json_object_get(judge->facts, "offsite"), json_int(judge->facts, "now"),
                                             judge->problems, judge->notes) < 0;
}

static void judge_all(Judge *judge) {
        const bool is_restored = offsite_is_paused(json_object_get(judge->facts, "offsite"));
        const json_t *item;
        size_t i;

        json_array_foreach (json_object_get(judge->cluster, "machines"), i, item) {
                judge->voters += json_flag(item, "votes");
                judge->answering += json_flag(item, "votes") && json_flag(item, "answers");
        }
        judge->lacks_memory |= report_add_names(judge->facts, judge->machines, &judge->names) < 0;
        judge->lacks_memory |= facts_list_services(judge->facts, &judge->services) < 0;

        judge_ill_machines(judge);
        judge_disks(judge, DISKS_WITHOUT_DAEMON);
        judge_majority(judge);
        judge_daemons(judge);
        json_array_foreach (judge->machines, i, item)
                judge_machine(judge, item);
        judge_margin(judge);
        judge_gaps(judge);
        judge_disks(judge, DISKS_WITH_DAEMONS);
        judge_memory(judge);
        judge_network(judge);
        if (is_restored) /* its advice brings back the data and images that the next problems miss */
                judge_offsite(judge);
        judge_data(judge);
        judge_mirrors_aside(judge);
        judge_writers(judge);
        judge_drills(judge);
        judge_images(judge);
        judge_units(judge);
        judge_roles(judge);
        judge_entrance(judge);
        judge_firewalls(judge);
        judge_untried_firewalls(judge);
        judge_entrance_addresses(judge);
        judge_entrance_errors(judge);
        judge_starts(judge);
        judge_unfinished(judge);
        judge_versions(judge);
        judge_vote_only(judge);
        judge_gates(judge);
        judge_quota(judge);
        judge_backup(judge);
        if (!is_restored)
                judge_offsite(judge);
        judge->lacks_memory |= notify_records_judge(json_object_get(judge->facts, "notify"), judge->problems) < 0;
        judge->lacks_memory |= notify_records_note(json_object_get(judge->facts, "notify"),
                                                   json_int(judge->facts, "now"), judge->notes) < 0;
        judge_impacts(judge);
        judge_consequences(judge);
}

json_t *report_list_obstacles(const json_t *facts) {
        json_auto_t *machines = report_list_machines(facts), *problems = json_array(), *notes = json_array();
        Judge judge = {.facts = facts, .machines = machines, .problems = problems, .notes = notes};
        json_auto_t *sentences = json_array();
        const json_t *problem, *why;
        const char *id;
        size_t i;

        judge.lacks_memory |= report_add_names(facts, machines, &judge.names) < 0;
        judge.lacks_memory |= facts_list_services(facts, &judge.services) < 0;
        if (fact_state(facts, FACT_TUNNELS) == FACT_KNOWN)
                judge_tunnels(&judge);
        if (fact_state(facts, FACT_ENTRANCE) == FACT_KNOWN)
                judge_entrance_outage(&judge);
        judge_firewalls(&judge);
        json_object_foreach (fact_failures(facts, FACT_PORTS), id, why)
                judge_add_note(&judge, "The ports of %s were not tried: %s.",
                               machine_names_label(&judge.names, id).text, json_as_text(why));
        machine_names_deinit(&judge.names);
        string_list_deinit(&judge.services);
        json_array_foreach (problems, i, problem) {
                const char *next = json_text(problem, "next");
                json_t *sentence = json_sprintf("%s%s%s", json_text(problem, "text"), *next ? " " : "", next);

                judge.lacks_memory |= json_array_append_new(sentences, sentence) < 0;
        }
        return judge.lacks_memory || json_array_extend(sentences, notes) < 0 ? NULL : take_ptr(sentences);
}

json_t *report_make(const json_t *facts) {
        json_auto_t *machines = report_list_machines(facts), *problems = json_array(), *notes = json_array(),
                    *volumes = NULL, *images = NULL, *pinned = NULL, *recoveries = json_array();
        const json_t *cluster = json_object_get(facts, "cluster"), *fleet = json_object_get(facts, "fleet");
        json_t *events = json_object_get(json_object_get(facts, "events"), "events");
        Judge judge = {
                .facts = facts,
                .cluster = cluster,
                .fleet = fleet,
                .machines = machines,
                .has_majority = report_has_majority(facts),
                .problems = problems,
                .notes = notes,
                .recoveries = recoveries,
        };

        judge_all(&judge);
        images = judge.images;
        pinned = judge.pinned_images;
        volumes = judge_list_volumes(&judge);
        machine_names_deinit(&judge.names);
        string_list_deinit(&judge.services);
        if (judge.lacks_memory)
                return NULL;
        return json_pack(
                "{s:b, s:{s:s, s:b, s:I, s:I}, s:O, s:O, s:O, s:O?, s:b, s:O?, s:O, s:O, s:O, s:o, s:O*, s:o, s:O}",
                "ok", json_array_size(problems) == 0, "cluster", "name", json_text(cluster, "name"), "majority",
                judge.has_majority, "voters", (json_int_t)judge.voters, "votersAnswering", (json_int_t)judge.answering,
                "problems", problems, "notes", notes, "machines", machines, "units", json_object_get(fleet, "units"),
                "unitsCurrent", judge.has_majority && json_flag(fleet, "current"), "backup",
                json_object_get(facts, "backup"), "volumes", volumes, "images", images, "pinnedImages", pinned,
                "events", json_is_array(events) ? json_incref(events) : json_array(), "host",
                json_object_get(facts, "host"), "costs", judge_list_costs(&judge), "recoveries", recoveries);
}
