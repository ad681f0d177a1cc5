/* Asks the cluster's machines, fleet's daemon, and through that daemon all machines for their load, disks and tunnels. */
#include "monitoring/status/facts.h"

#include <errno.h>

#include "app/deploy/app.h"
#include "app/deploy/previews.h"
#include "app/deploy/writers.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "client/context/context.h"
#include "client/fleet/entrance.h"
#include "client/fleet/machines.h"
#include "client/fleet/service.h"
#include "cluster/rules/commands.h"
#include "cluster/rules/gate-report.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/roster.h"
#include "data/drill/record.h"
#include "data/offsite/notes.h"
#include "monitoring/notify/records.h"
#include "monitoring/status/backup-record.h"
#include "monitoring/status/fleet-ports.h"
#include "monitoring/status/ill-machine.h"
#include "monitoring/status/model/fact.h"
#include "monitoring/status/report.h"
#include "monitoring/status/ways.h"

#define OVERVIEW_TIMEOUT (10 * USEC_PER_SEC)
#define GLANCE_TIMEOUT (2 * USEC_PER_SEC)

/* A machine learns of a role's new holder with its next check, which can begin and end within 3 s. */
enum { ROLE_LAG_SEC = 3, ROLE_PAUSE_USEC = 250000 };

enum { LINKS_ROUNDS = 3 }; /* a machine waits two seconds for its engine in each */

enum { USAGE_ROUNDS = 12, USAGE_PAUSE_USEC = 500000 }; /* a machine takes five seconds to say that a look hangs */

typedef struct Gathering {
        System *system;
        FleetClient fleet;
        json_t *facts;
        bool lacks_memory;
        StringList *services;
} Gathering;

/*
 * Reads one fact. `ret` stays NULL if there is nothing to tell. FLEET_TOO_OLD: it is not offered. -ENOKEY: it is withheld.
 * -EBADMSG: it is damaged. The value in `ret` is kept also after an error.
 */
typedef int FactReader(Gathering *gathering, json_t **ret, Error *error);

static FactState state_after(int r) {
        switch (r) {
        case FLEET_TOO_OLD:
                return FACT_NOT_OFFERED;
        case -ENOKEY:
                return FACT_WITHHELD;
        case -EBADMSG:
                return FACT_DAMAGED;
        default:
                return r < 0 ? FACT_UNREADABLE : FACT_KNOWN;
        }
}

static void record(Gathering *gathering, Fact fact, json_t *value, int r, const Error *error) {
        if (value)
                gathering->lacks_memory |= json_object_set(gathering->facts, fact_info(fact)->name, value) < 0;
        gathering->lacks_memory |=
                fact_mark(gathering->facts, fact, state_after(r), r < 0 ? error->text : NULL, NULL) < 0;
}

static void gather(Gathering *gathering, Fact fact, FactReader *reader) {
        Error error = {"out of memory"};
        json_auto_t *value = NULL;
        const int r = reader(gathering, &value, &error);

        record(gathering, fact, value, r, &error);
}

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

static int read_backup(Gathering *gathering, json_t **ret, Error *error) {
        return backup_record_read(gathering->system, ret, error);
}

static int read_offsite(Gathering *gathering, json_t **ret, Error *error) {
        json_auto_t *notes = NULL;
        int r = offsite_notes_read(gathering->system, READ_LOCAL, &notes, error);

        if (r < 0 || !json_object_get(notes, "settings"))
                return r;
        if (facts_are_expected(gathering->facts))
                offsite_notes_add_unit(notes, &gathering->fleet);
        if (json_object_get(notes, "unread"))
                r = error_set(error, -EIO, "%s", json_text(notes, "unread"));
        (void)json_object_del(notes, "unread");
        *ret = take_ptr(notes);
        return r;
}

static int read_notify(Gathering *gathering, json_t **ret, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        const int r = system_get(gathering->system, STORE_HERE, NOTIFY_KEYS, READ_LOCAL, &keys, error);

        if (r < 0 || keys.paths.length == 0)
                return r;
        *ret = notify_records_parse(&keys.paths, &keys.values);
        return *ret ? 0 : -ENOMEM;
}

/* The reports outlast the last deploy key, and no longer matter then. */
static int read_gates(Gathering *gathering, json_t **ret, Error *error) {
        _cleanup_keys_ Keys keys = {0}, reports = {0};
        int r = system_get(gathering->system, STORE_HERE, DEPLOY_KEY_RECORDS, READ_LOCAL, &keys, error);

        if (r >= 0 && keys.paths.length == 0)
                r = system_get(gathering->system, STORE_HERE, PREVIEW_KEY_RECORDS, READ_LOCAL, &keys, error);
        if (r < 0 || keys.paths.length == 0)
                return r;
        r = system_get(gathering->system, STORE_HERE, GATE_REPORTS, READ_LOCAL, &reports, error);
        if (r < 0)
                return r;
        *ret = json_object();
        for (size_t i = 0; i < reports.paths.length; i++)
                if (json_object_set_new(*ret, keys_name(&reports, i), json_loads(reports.values.items[i], 0, NULL)) < 0)
                        r = error_set(error, -EBADMSG, "%s is damaged", reports.paths.items[i]);
        return r;
}

static json_int_t find_figure(const char *metrics, const char *line_start) {
        const char *line = strstr(metrics, line_start);

        return line ? strtoll(line + strlen(line_start), NULL, 10) : 0;
}

/* An older store has no quota, which reads as 0. */
static int read_quota(Gathering *gathering, json_t **ret, Error *error) {
        _cleanup_free_ char *metrics = NULL;
        const int r = system_read_metrics(gathering->system, &metrics, error);

        if (r < 0 || !metrics)
                return r;
        *ret = json_pack("{s:I, s:I}", "bytes", find_figure(metrics, "\nfaering_store_quota_bytes "), "used",
                         find_figure(metrics, "\nfaering_store_quota_used_bytes "));
        return *ret ? 0 : -ENOMEM;
}

/* A fleet on a foreign store has no "cluster", and none of our records. */
static void add_records(Gathering *gathering) {
        if (!json_object_get(gathering->facts, "cluster"))
                return;
        gather(gathering, FACT_BACKUP, read_backup);
        gather(gathering, FACT_OFFSITE, read_offsite);
        if (!report_has_majority(gathering->facts))
                return;
        gather(gathering, FACT_NOTIFY, read_notify);
        gather(gathering, FACT_GATES, read_gates);
        gather(gathering, FACT_QUOTA, read_quota);
}

/* ---- fleet ---- */

static void probe(Gathering *gathering, Fact fact, const char *resource, const json_t *machines) {
        json_auto_t *failures = json_object();
        json_t *answers = fleet_survey_machines(&gathering->fleet, resource, machines, failures);

        gathering->lacks_memory |= json_object_set_new(gathering->facts, fact_info(fact)->name, answers) < 0;
        gathering->lacks_memory |= fact_mark(gathering->facts, fact, FACT_KNOWN, NULL, failures) < 0;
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
static void confirm_silent_engines(FleetClient *fleet, json_t *facts) {
        for (unsigned round = 1; round < LINKS_ROUNDS; round++) {
                json_auto_t *silent = report_list_silent_engines(facts);

                (void)json_object_update_new(json_object_get(facts, "links"),
                                             fleet_ask_machines(fleet, "links", silent));
        }
}

/* A machine is asked again while it is still looking at what its regular backup needs. */
static void await_pending_backups(FleetClient *fleet, const json_t *machines, json_t *usage) {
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
}

/* Without the store, no daemon knows which volumes are its machine's. */
static void add_writers(Gathering *gathering) {
        json_auto_t *homes = report_has_majority(gathering->facts) ? report_list_homes(gathering->facts) : NULL;

        if (homes)
                probe(gathering, FACT_WRITERS, "writers", homes);
}

static void add_ports(Gathering *gathering) {
        json_auto_t *machines = NULL;

        if (json_array_size(json_object_get(json_object_get(gathering->facts, "entrance"), "routes")) == 0)
                return;
        machines = ways_list_answering(gathering->facts, FACT_LINKS);
        gathering->lacks_memory |= ways_try_ports(&gathering->fleet, machines, NULL, gathering->facts) < 0;
}

/* An older daemon answers 404. */
static int read_resource(Gathering *gathering, const char *target, json_t **ret, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (fleet_client_get(&gathering->fleet, target, NULL, OVERVIEW_TIMEOUT, &answer, error) < 0)
                return FLEET_UNREACHABLE;
        if (answer.status == 404)
                return FLEET_TOO_OLD;
        if (answer.status != 200 || !answer.json)
                return fleet_error_refused(&gathering->fleet, NULL, &answer, error);
        *ret = json_incref(answer.json);
        return 0;
}

/* Fails if the daemon has stopped answering, because each further question would wait as long. */
static int add_resources(Gathering *gathering, Error *error) {
        static const struct {
                Fact fact;
                const char *target;
        } resources[] = {
                {FACT_VOLUMES, "/faering/v1/volumes"},
                {FACT_EVENTS, "/faering/v1/events?limit=5&routine=0"},
                {FACT_NAMES, "/faering/v1/names"},
                {FACT_NETWORK, "/faering/v1/network"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(resources); i++) {
                Error reason = {"out of memory"};
                json_auto_t *value = NULL;
                const int r = read_resource(gathering, resources[i].target, &value, &reason);

                record(gathering, resources[i].fact, value, r, &reason);
                if (r == FLEET_UNREACHABLE)
                        return error_set(error, r, "%s", reason.text);
        }
        return 0;
}

/* A failure counts unless it is certain that no name is published. */
static int read_entrance(Gathering *gathering, json_t **ret, Error *error) {
        const char *own = json_text(json_object_get(gathering->facts, "fleet"), "machine");
        json_auto_t *routes = NULL, *machines = NULL;
        const json_t *machine;
        const int r = read_resource(gathering, ENTRANCE_RESOURCE, ret, error);

        if (r == 0 || r == FLEET_TOO_OLD)
                return r;
        if (read_resource(gathering, "/faering/v1/routes", &routes, NULL) == 0 &&
            json_array_size(json_object_get(routes, "routes")) == 0)
                return 0;
        if (r == FLEET_UNREACHABLE || read_resource(gathering, "/faering/v1/machines", &machines, NULL) < 0)
                return r;
        machine = json_find(json_object_get(machines, "machines"), "id", own);
        if (machine && !json_flag(machine, "secrets"))
                return error_set(error, -ENOKEY, "only a machine with secrets can see");
        return r;
}

static int read_image_holders(Gathering *gathering, json_t **ret, Error *error) {
        return read_resource(gathering, "/faering/v1/image-holders", ret, error);
}

/* The head is read again after the lock, so that a command which has ended in between is not taken for a dead one. */
static int read_changes(Gathering *gathering, json_t **ret, Error *error) {
        _cleanup_heads_ Heads first = {0}, second = {0};
        json_auto_t *rows = json_array(), *locks = NULL;
        bool has_any = false;
        int r = app_load_heads(&gathering->fleet, &first, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < first.names.length; i++)
                has_any |= head_unfinished(&first.items[i]) != CHANGE_NONE;
        if (!has_any)
                return 0;
        r = read_resource(gathering, "/faering/v1/application-locks", &locks, error);
        if (r < 0)
                return r;
        r = app_load_heads(&gathering->fleet, &second, error);
        if (r < 0)
                return r;
        for (size_t i = 0, k = 0; i < second.names.length; i++) {
                const char *name = second.names.items[i];
                const Head *head = &second.items[i];

                while (k + 1 < first.names.length && strcmp(first.names.items[k], name) < 0)
                        k++;
                if (!str_equals(first.names.items[k], name) || head_unfinished(&first.items[k]) == CHANGE_NONE ||
                    head_unfinished(head) == CHANGE_NONE || json_find(json_object_get(locks, "records"), "name", name))
                        continue;
                (void)json_array_append_new(
                        rows, json_pack("{s:s, s:s, s:b, s:b}", "application", name, "verb",
                                        change_verb_name(head_unfinished(head)), "failed", head->change.has_failed,
                                        "canGoBack",
                                        head->current > 0 && head->pending > 0 && head->pending != head->current));
        }
        *ret = take_ptr(rows);
        return 0;
}

static int read_sharing(Gathering *gathering, json_t **ret, Error *error) {
        return app_list_harmful_writers(&gathering->fleet, ret, error);
}

static int read_ended(Gathering *gathering, json_t **ret, Error *error) {
        return preview_find_ended_volumes(&gathering->fleet, json_object_get(gathering->facts, "volumes"), ret, error);
}

static int read_losses(Gathering *gathering, json_t **ret, Error *error) {
        _cleanup_heads_ Heads heads = {0};
        const int r = app_load_heads(&gathering->fleet, &heads, error);

        if (r < 0 || heads.names.length == 0)
                return r;
        return read_resource(gathering, "/faering/v1/whatif/any-1?only=homeless", ret, error);
}

static int read_drills(Gathering *gathering, json_t **ret, Error *error) {
        ServiceState state = SERVICE_LAUNCHED;
        int r = drill_records_load(&gathering->fleet, ret, error);
        json_t *row;
        size_t i;

        if (r < 0 || json_array_size(*ret) == 0)
                return r == -ENOTSUP ? FLEET_TOO_OLD : r;
        r = service_read_state(&gathering->fleet, OWN_UNIT_DRILL, OVERVIEW_TIMEOUT, &state, error);
        if (r < 0 || state == SERVICE_LAUNCHED)
                return r;
        json_array_foreach (*ret, i, row)
                gathering->lacks_memory |= json_object_set(row, "stopped", json_true()) < 0;
        return 0;
}

static int add_fleet(Gathering *gathering, FactsProbes probes, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        FleetClient *fleet = &gathering->fleet;
        json_t *facts = gathering->facts;
        const json_t *machines;
        const char *message;
        int r = fleet_client_open(fleet, error);

        if (r < 0)
                return r;
        r = fleet_client_get(fleet, "/faering/v1/overview", NULL, OVERVIEW_TIMEOUT, &answer, error);
        if (r < 0)
                return r;
        message = fleet_answer_message(&answer);
        if (answer.status == 404 || answer.status == 503)
                return error_set(error, -ENOTSUP, "faering-fleet is of an earlier release; upgrade or restart it");
        if (answer.status != 200 || !json_is_boolean(json_object_get(answer.json, "current")))
                return error_set(error, -EBADMSG, "faering-fleet answers with HTTP status %u%s%s", answer.status,
                                 *message ? ": " : "", message);
        record(gathering, FACT_FLEET, answer.json, 0, error);
        machines = json_object_get(answer.json, "machines");
        r = add_resources(gathering, error);
        if (r < 0)
                return r;
        if (probes & FACTS_TUNNELS) { /* first, because the engines mend what they find */
                probe(gathering, FACT_LINKS, "links", machines);
                confirm_silent_engines(fleet, facts);
        }
        if (probes & FACTS_TUNNELS && json_int(json_object_get(facts, "network"), "units") > 0) {
                gathering->lacks_memory |= ways_try_tunnels(fleet, machines, facts) < 0;
                confirm_missing_holders(fleet, facts);
        }
        fleet->services = gathering->services; /* the search for second writers reads the versions that run */
        fleet->request_timeout = OVERVIEW_TIMEOUT;
        if (facts_are_expected(facts)) {
                gather(gathering, FACT_ENTRANCE, read_entrance);
                if (probes & FACTS_TUNNELS)
                        add_ports(gathering);
                gather(gathering, FACT_IMAGE_HOLDERS, read_image_holders);
                gather(gathering, FACT_CHANGES, read_changes);
                if (fact_state(facts, FACT_CHANGES) == FACT_KNOWN) { /* all three need the heads */
                        gather(gathering, FACT_SHARING, read_sharing);
                        gather(gathering, FACT_ENDED, read_ended);
                }
                gather(gathering, FACT_DRILLS, read_drills);
                if (probes & FACTS_LOSSES)
                        gather(gathering, FACT_LOSSES, read_losses);
        }
        if (probes & FACTS_USAGE) {
                add_writers(gathering);
                probe(gathering, FACT_USAGE, "usage", machines);
                await_pending_backups(fleet, machines, json_object_get(facts, "usage"));
        }
        return 0;
}

bool facts_is_own_illness_known(void) {
        _cleanup_(fleet_client_deinit) FleetClient fleet = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        const json_t *own;

        if (fleet_client_init(&fleet) < 0)
                return false;
        /* The socket needs neither a context nor certificates, which would be read from the disk that has failed. */
        if (url_parse(FLEET_ENDPOINT_DEFAULT, 0, &fleet.endpoint, &error) < 0)
                return false;
        if (fleet_client_get(&fleet, "/faering/v1/overview", NULL, GLANCE_TIMEOUT, &answer, &error) < 0)
                return false;
        if (!json_flag(answer.json, "current"))
                return false;
        own = json_find(json_object_get(answer.json, "machines"), "id", json_text(answer.json, "machine"));
        return ill_machine_read(answer.json, json_object_get(own, "illness")).illnesses != 0;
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
        _cleanup_string_list_ StringList services = {0};
        Gathering gathering = {.facts = facts, .services = &services};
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
        gathering.system = system;
        gathering.lacks_memory |= fleet_ports_knock(json_object_get(facts, "cluster")) < 0;
        if (host ? has_daemon(host, "fleet", "answers") : status.voters_answering > 0) {
                if (add_fleet(&gathering, probes, &trouble) < 0)
                        record(&gathering, FACT_FLEET, NULL, -EIO, &trouble);
        }
        if (host || status.voters_answering > 0) /* a store that does not answer has been reported */
                add_records(&gathering);
        if (services.length > 0)
                gathering.lacks_memory |= json_object_set_new(facts, "services", json_from_list(&services)) < 0;
        fleet_client_deinit(&gathering.fleet);
        if (gathering.lacks_memory)
                return -ENOMEM;
        *ret = take_ptr(facts);
        return 0;
}
