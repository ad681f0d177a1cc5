/* Asks the cluster's machines, fleet's daemon, and through that daemon all machines for their load, disks and tunnels. */
#include "status/facts.h"

#include <errno.h>

#include "app/deploy/app.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "cluster/rules/commands.h"
#include "cluster/rules/gate-report.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/roster.h"
#include "context/context.h"
#include "drill/record.h"
#include "fleetclient/entrance.h"
#include "fleetclient/machines.h"
#include "notify/records.h"
#include "offsite/notes.h"
#include "status/backup-record.h"
#include "status/report.h"

#define OVERVIEW_TIMEOUT (10 * USEC_PER_SEC)

/* WireGuard repeats a lost handshake after 5 to 5.33 s, and a machine waits for a silent peer for one second in each round. */
enum { TUNNEL_ROUNDS = 6 };

/* A machine learns of a role's new holder with its next check, which can begin and end within 3 s. */
enum { ROLE_LAG_SEC = 3, ROLE_PAUSE_USEC = 250000 };

enum { LINKS_ROUNDS = 3 }; /* a machine waits two seconds for its engine in each */

enum { USAGE_ROUNDS = 12, USAGE_PAUSE_USEC = 500000 }; /* a machine takes five seconds to say that a look hangs */

const char *const facts_of_probes[] = {"usage", "unreached", "writers", "tunnels", "links", NULL};

/* ---- the cluster ---- */

static const char *const absences[] = {
        [ABSENCE_OTHER] = "", [ABSENCE_PORT_CLOSED] = "silent", [ABSENCE_NEVER_STARTED] = "never-started"};

static json_t *describe_status(const ClusterStatus *status) {
        json_auto_t *machines = json_array(), *notes = json_array();

        for (size_t i = 0; i < status->machine_count; i++) {
                const StatusMachine *machine = &status->machines[i];

                if (json_array_append_new(
                            machines, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "name", machine->name, "id",
                                                machine->id, "address", machine->address, "role", machine->role,
                                                "absence", absences[machine->absence], "state", machine->state,
                                                "answers", machine->answers, "votes", machine->votes)) < 0)
                        return NULL;
        }
        for (size_t i = 0; i < status->notes.length; i++)
                if (json_array_append_new(notes, json_string(status->notes.items[i])) < 0)
                        return NULL;
        return json_pack("{s:s, s:b, s:b, s:O, s:O}", "name", status->cluster, "certificates", true, "majority",
                         status->has_majority, "machines", machines, "notes", notes);
}

/* For a cluster without certificates. A member counts as answering if its port for members is open. */
static json_t *describe_members(System *system) {
        const uint64_t leader = system_leader(system, STORE_HERE);
        _cleanup_roster_ Roster roster = {0}, current = {0};
        _cleanup_free_ Knock *knocks = NULL;
        json_auto_t *machines = json_array();
        bool has_majority;

        if (roster_read(system, STORE_HERE, READ_LOCAL, &roster, NULL) < 0)
                return NULL;
        has_majority = leader != 0 && roster_read(system, STORE_HERE, READ_QUORUM, &current, NULL) >= 0;
        knocks = calloc(roster.count + 1, sizeof(*knocks));
        if (!knocks)
                return NULL;
        for (size_t i = 0; i < roster.count; i++)
                knocks[i] = (Knock){.address = roster.items[i].address,
                                    .port = roster.items[i].member ? roster.items[i].peer_port : FLEET_PORT};
        system_knock(system, NULL, knocks, roster.count);
        for (size_t i = 0; i < roster.count; i++) {
                const Machine *machine = &roster.items[i];
                const char *role = !machine->member                            ? "worker"
                                   : has_majority && machine->member == leader ? "leader"
                                                                               : "voter";

                if (json_array_append_new(
                            machines, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "name", machine->name, "id",
                                                machine->id, "address", machine->address, "role", role, "absence",
                                                absences[ABSENCE_PORT_CLOSED], "state", "does not answer", "answers",
                                                knocks[i].is_open, "votes", machine->member != 0)) < 0)
                        return NULL;
        }
        return json_pack("{s:b, s:b, s:O}", "certificates", false, "majority", has_majority, "machines", machines);
}

/* Otherwise the report has the reason already. A fleet on a foreign store has no "cluster", and none of our records. */
static bool is_expected_to_answer(const json_t *facts) {
        return json_flag(json_object_get(facts, "cluster"), "majority") && !json_object_get(facts, "fleetTrouble") &&
               json_flag(json_object_get(facts, "fleet"), "current");
}

static void add_backup(System *system, json_t *facts) {
        Error error = {"out of memory"};
        json_t *record = NULL;
        int r = backup_record_read(system, &record, &error);

        if (record)
                (void)json_object_set_new(facts, "backup", record);
        else if (r == -EBADMSG || r == -ENOTSUP || (r < 0 && is_expected_to_answer(facts)))
                (void)json_object_set_new(facts, "backupTrouble", json_string(error.text));
        if (r == -EBADMSG)
                (void)json_object_set_new(facts, "backupDamaged", json_true());
}

static void add_notify(System *system, json_t *facts) {
        _cleanup_keys_ Keys keys = {0};

        if (system_get(system, STORE_HERE, NOTIFY_KEYS, READ_LOCAL, &keys, NULL) == 0 && keys.paths.length > 0)
                (void)json_object_set_new(facts, "notify", notify_records_parse(&keys.paths, &keys.values));
}

/* The fact "gates" has each voter's report by its name. The reports outlast the last deploy key, and no longer matter then. */
static void add_gates(System *system, json_t *facts) {
        _cleanup_keys_ Keys keys = {0}, reports = {0};
        json_auto_t *gates = json_object();

        if (system_get(system, STORE_HERE, DEPLOY_KEY_RECORDS, READ_LOCAL, &keys, NULL) < 0 || keys.paths.length == 0 ||
            system_get(system, STORE_HERE, GATE_REPORTS, READ_LOCAL, &reports, NULL) < 0)
                return;
        for (size_t i = 0; i < reports.paths.length; i++)
                (void)json_object_set_new(gates, keys_name(&reports, i), json_loads(reports.values.items[i], 0, NULL));
        (void)json_object_set(facts, "gates", gates);
}

static json_int_t find_figure(const char *metrics, const char *line_start) {
        const char *line = strstr(metrics, line_start);

        return line ? strtoll(line + strlen(line_start), NULL, 10) : 0;
}

/* An older store has no quota, which reads as 0. */
static void add_quota(System *system, json_t *facts) {
        _cleanup_free_ char *metrics = NULL;

        if (system_read_metrics(system, &metrics, NULL) < 0 || !metrics)
                return;
        (void)json_object_set_new(facts, "quota",
                                  json_pack("{s:I, s:I}", "bytes", find_figure(metrics, "\nfaering_store_quota_bytes "),
                                            "used", find_figure(metrics, "\nfaering_store_quota_used_bytes ")));
}

/* ---- fleet ---- */

/* Silence between two running machines shows a closed port only if it outlasts WireGuard's next handshake. Each silent pair
 * names one machine to ask again: if both sent at the same moment, their handshakes would cross and fail. */
static void add_tunnels(FleetClient *fleet, const json_t *machines, json_t *facts) {
        (void)json_object_set_new(facts, "tunnels", fleet_ask_machines(fleet, "tunnel", machines));
        for (unsigned round = 1; round < TUNNEL_ROUNDS; round++) {
                json_auto_t *cut_off = report_list_cut_off(facts);

                if (json_array_size(cut_off) == 0)
                        return;
                (void)json_object_update_new(json_object_get(facts, "tunnels"),
                                             fleet_ask_machines(fleet, "tunnel", cut_off));
        }
}

static void confirm_missing_holders(FleetClient *fleet, json_t *facts) {
        const Usec deadline = clock_monotonic() + ROLE_LAG_SEC * USEC_PER_SEC;

        while (clock_monotonic() < deadline) {
                json_auto_t *missing = report_list_missing_a_holder(facts);

                if (json_array_size(missing) == 0)
                        return;
                (void)usleep(ROLE_PAUSE_USEC);
                (void)json_object_update_new(json_object_get(facts, "tunnels"),
                                             fleet_ask_machines(fleet, "tunnel", missing));
        }
}

/* An engine may be busy for a moment, or be restarting. */
static void add_links(FleetClient *fleet, const json_t *machines, json_t *facts) {
        (void)json_object_set_new(facts, "links", fleet_ask_machines(fleet, "links", machines));
        for (unsigned round = 1; round < LINKS_ROUNDS; round++) {
                json_auto_t *silent = report_list_silent_engines(facts);

                (void)json_object_update_new(json_object_get(facts, "links"),
                                             fleet_ask_machines(fleet, "links", silent));
        }
}

/* A machine is asked again while it is still looking at what its regular backup needs. */
static int add_usage(FleetClient *fleet, const json_t *machines, json_t *facts) {
        json_auto_t *unreached = json_object(), *usage = fleet_survey_machines(fleet, "usage", machines, unreached);

        for (unsigned round = 1; round < USAGE_ROUNDS; round++) {
                json_auto_t *pending = json_array();
                json_t *machine;
                size_t i;

                json_array_foreach (machines, i, machine)
                        if (json_flag(json_object_get(usage, json_text(machine, "id")), "backupPending"))
                                (void)json_array_append(pending, machine);
                if (json_array_size(pending) == 0)
                        break;
                (void)usleep(USAGE_PAUSE_USEC);
                (void)json_object_update_new(usage, fleet_ask_machines(fleet, "usage", pending));
        }
        return json_object_set(facts, "usage", usage) < 0 || json_object_set(facts, "unreached", unreached) < 0
                       ? -ENOMEM
                       : 0;
}

/* Without the store, no daemon knows which volumes are its machine's. */
static void add_writers(FleetClient *fleet, json_t *facts) {
        json_auto_t *homes = report_has_majority(facts) ? report_list_homes(facts) : NULL;

        if (homes)
                (void)json_object_set_new(facts, "writers", fleet_ask_machines(fleet, "writers", homes));
}

/* The fact gets the last word of `target`. An older daemon may not know it, and one without a majority does not answer. */
static int add_resource(FleetClient *fleet, const char *target, json_t *facts, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = fleet_client_get(fleet, target, NULL, OVERVIEW_TIMEOUT, &answer, error);

        if (r < 0 || answer.status != 200)
                return r;
        target = strrchr(target, '/') + 1;
        return json_object_setn(facts, target, strcspn(target, "?"), answer.json) < 0 ? -ENOMEM : 0;
}

/* An older daemon answers 404. Another failure counts unless it is certain that no name is published. */
static void add_entrance(FleetClient *fleet, json_t *facts) {
        const char *own = json_text(json_object_get(facts, "fleet"), "machine");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *more = json_object();
        const json_t *routes, *machine;
        Error error = {"out of memory"};
        const int r = fleet_client_get(fleet, ENTRANCE_RESOURCE, NULL, OVERVIEW_TIMEOUT, &answer, &error);

        if (r == 0 && answer.status == 200)
                (void)json_object_set(facts, "entrance", answer.json);
        if (json_object_get(facts, "entrance") || (r == 0 && answer.status == 404))
                return;
        (void)add_resource(fleet, "/faering/v1/routes", more, NULL);
        routes = json_object_get(json_object_get(more, "routes"), "routes");
        if (routes && json_array_size(routes) == 0)
                return;
        (void)add_resource(fleet, "/faering/v1/machines", more, NULL);
        machine = json_find(json_object_get(json_object_get(more, "machines"), "machines"), "id", own);
        if (r == 0 && machine && !json_flag(machine, "secrets"))
                (void)json_object_set_new(facts, "entranceSealed", json_true());
        else
                (void)json_object_set_new(facts, "entranceTrouble",
                                          json_string(r < 0 ? error.text : fleet_answer_message(&answer)));
}

/* The head is read again after the lock, so that a command which has ended in between is not taken for a dead one. */
static json_t *list_interrupted(FleetClient *fleet) {
        _cleanup_heads_ Heads first = {0}, second = {0};
        _cleanup_json_answer_ JsonAnswer locks = {0};
        json_auto_t *rows = json_array();
        Error error = ERROR_NONE;
        bool has_any = false;

        if (app_load_heads(fleet, &first, &error) < 0)
                return NULL;
        for (size_t i = 0; i < first.names.length; i++)
                has_any |= head_unfinished(&first.items[i]) != CHANGE_NONE;
        if (!has_any)
                return take_ptr(rows);
        if (fleet_client_call(fleet, "GET", NULL, &locks, &error, "/faering/v1/application-locks") < 0 ||
            app_load_heads(fleet, &second, &error) < 0)
                return NULL;
        for (size_t i = 0, k = 0; i < second.names.length; i++) {
                const char *name = second.names.items[i];
                const Head *head = &second.items[i];

                while (k + 1 < first.names.length && strcmp(first.names.items[k], name) < 0)
                        k++;
                if (!str_equals(first.names.items[k], name) || head_unfinished(&first.items[k]) == CHANGE_NONE ||
                    head_unfinished(head) == CHANGE_NONE ||
                    json_find(json_object_get(locks.json, "records"), "name", name))
                        continue;
                (void)json_array_append_new(
                        rows, json_pack("{s:s, s:s, s:b, s:b}", "application", name, "verb",
                                        change_verb_name(head_unfinished(head)), "failed", head->change.has_failed,
                                        "canGoBack",
                                        head->current > 0 && head->pending > 0 && head->pending != head->current));
        }
        return take_ptr(rows);
}

/* An older daemon answers 404, and has nothing to tell. */
static void add_applications(FleetClient *fleet, json_t *facts) {
        _cleanup_json_answer_ JsonAnswer holders = {0};
        Error error = ERROR_NONE;

        if (fleet_client_get(fleet, "/faering/v1/image-holders", NULL, OVERVIEW_TIMEOUT, &holders, &error) == 0 &&
            holders.status == 200)
                (void)json_object_set(facts, "image-holders", holders.json);
        if ((json_object_set_new(facts, "changes", list_interrupted(fleet)) < 0 || holders.status != 200) &&
            holders.status != 404)
                (void)json_object_set(facts, "applicationsUnknown", json_true());
}

static void add_losses(FleetClient *fleet, json_t *facts) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_heads_ Heads heads = {0};
        Error error = ERROR_NONE;

        if (app_load_heads(fleet, &heads, &error) >= 0 && heads.names.length > 0 &&
            fleet_client_call(fleet, "GET", NULL, &answer, &error, "/faering/v1/whatif/any-1?only=homeless") >= 0)
                (void)json_object_set(facts, "losses", answer.json);
}

static void add_drills(FleetClient *fleet, json_t *facts) {
        json_auto_t *rows = NULL;
        Error error = ERROR_NONE;
        const int r = drill_records_load(fleet, &rows, &error);

        if (r != -ENOTSUP && json_object_set(facts, "drills", rows) < 0)
                (void)json_object_set(facts, "drillsUnknown", json_true());
}

static int add_fleet(FactsProbes probes, json_t *facts, Error *error) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const char *message;
        int r = fleet_client_open(&fleet, error);

        if (r < 0)
                return r;
        r = fleet_client_get(&fleet, "/faering/v1/overview", NULL, OVERVIEW_TIMEOUT, &answer, error);
        if (r < 0)
                return r;
        message = fleet_answer_message(&answer);
        if (answer.status == 404 || answer.status == 503)
                return error_set(error, -ENOTSUP, "faering-fleet is of an earlier release; upgrade or restart it");
        if (answer.status != 200 || !json_is_boolean(json_object_get(answer.json, "current")))
                return error_set(error, -EBADMSG, "faering-fleet answers with HTTP status %u%s%s", answer.status,
                                 *message ? ": " : "", message);
        (void)json_object_set(facts, "fleet", answer.json);
        r = add_resource(&fleet, "/faering/v1/volumes", facts, error)
                    ?: add_resource(&fleet, "/faering/v1/events?limit=5&routine=0", facts, error)
                    ?: add_resource(&fleet, "/faering/v1/names", facts, error)
                    ?: add_resource(&fleet, "/faering/v1/network", facts, error);
        if (r < 0)
                return r;
        if (probes & FACTS_TUNNELS) /* first, because the engines mend what they find */
                add_links(&fleet, json_object_get(answer.json, "machines"), facts);
        if (probes & FACTS_TUNNELS && json_int(json_object_get(facts, "network"), "units") > 0)
                add_tunnels(&fleet, json_object_get(answer.json, "machines"), facts);
        confirm_missing_holders(&fleet, facts);
        fleet.request_timeout = OVERVIEW_TIMEOUT;
        if (report_has_majority(facts) && json_flag(answer.json, "current")) {
                add_entrance(&fleet, facts);
                add_applications(&fleet, facts);
                add_drills(&fleet, facts);
                if (probes & FACTS_LOSSES)
                        add_losses(&fleet, facts);
        }
        if (!(probes & FACTS_USAGE))
                return 0;
        add_writers(&fleet, facts);
        return add_usage(&fleet, json_object_get(answer.json, "machines"), facts);
}

/* ---- all ---- */

static bool has_daemon(const json_t *host, const char *name, const char *property) {
        return json_flag(json_object_get(host, name), property);
}

int facts_gather(json_t *host, FactsProbes probes, json_t **ret, Error *error) {
        const json_int_t now = clock_wall() / (WallUsec)USEC_PER_SEC;
        json_auto_t *facts = json_pack("{s:I, s:O*}", "now", now, "host", host);
        _cleanup_(cluster_status_deinit) ClusterStatus status = {0};
        _cleanup_(system_freep) System *system = NULL;
        Error trouble = {"out of memory"};
        int r = facts ? context_selected_system(&system, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = command_status(system, &status, error);
        if (r < 0 && !host)
                return r;
        if (json_object_set_new(facts, "cluster", r < 0 ? describe_members(system) : describe_status(&status)) < 0 &&
            (r >= 0 || !has_daemon(host, "fleet", "wanted")))
                return r < 0 ? -ENOENT : -ENOMEM;
        if (host ? has_daemon(host, "fleet", "answers") : status.voters_answering > 0) {
                if (add_fleet(probes, facts, &trouble) < 0)
                        (void)json_object_set_new(facts, "fleetTrouble", json_string(trouble.text));
        }
        if (host || status.voters_answering > 0)
                add_backup(system, facts);
        if (host || status.voters_answering > 0) /* a store that does not answer has been reported */
                (void)json_object_set_new(facts, "offsite", offsite_notes_peek(system, is_expected_to_answer(facts)));
        if (report_has_majority(facts)) {
                add_notify(system, facts);
                add_gates(system, facts);
                add_quota(system, facts);
        }
        *ret = take_ptr(facts);
        return 0;
}
