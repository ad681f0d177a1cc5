/* The command's side of errands. Only the machines run restic, so the command works wherever it reaches the cluster. */
#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "base/secret.h"
#include "cli/offsite/restore-all.h"
#include "client/fleet/names.h"
#include "cluster/rules/keys.h"

enum {
        BEGIN_SEC = 90,    /* for a service to take an errand up */
        SILENCE_SEC = 600, /* for a machine to come back that has begun one */
        OUTAGE_SEC = 120,
        JOINING_SEC = 20,
};

static json_int_t now_sec(void) {
        return (json_int_t)(clock_monotonic() / USEC_PER_SEC);
}

int restore_await_news(Restoring *restoring) {
        const json_int_t end = now_sec() + OUTAGE_SEC;
        Offsite *offsite = &restoring->reading->offsite;
        int r;

        cli_flush();
        do {
                system_sleep(offsite->system, RESTORE_LOOK_MSEC * USEC_PER_MSEC);
                r = offsite_read_notes(offsite, READ_QUORUM, true, &restoring->group->error);
        } while (r < 0 && !offsite->notes && now_sec() < end);
        return fleet_check(restoring->group, r);
}

int restore_send(Restoring *restoring, const char *machine, ErrandKind kind, json_t *details) {
        json_auto_t *errand = details, *id = NULL;
        FleetGroup *group = restoring->group;
        Offsite *offsite = &restoring->reading->offsite;
        uint64_t random;

        random_secret(&random, sizeof(random));
        id = json_sprintf("%016llx", (unsigned long long)random);
        if (json_object_update_new(errand, json_pack("{s:O, s:s, s:s*}", "id", id, "kind", errand_kind_names[kind],
                                                     "bundle", restoring->bundle)) < 0 ||
            errand_put_choice(restoring->reading, errand) < 0 ||
            json_object_set_new(restoring->errands, machine, json_pack("{s:O, s:I}", "id", id, "heard", now_sec())) < 0)
                return fleet_check(group, -ENOMEM);
        return fleet_check(group, service_put(offsite->system, key_in(OFFSITE_ERRAND_KEYS, machine).text,
                                              json_incref(errand), 0, &group->error));
}

static void repeat_words(const Restoring *restoring, const json_t *answer) {
        const json_t *said = json_object_get(answer, "said"), *warnings = json_object_get(answer, "warnings");

        for (size_t i = 0; i < json_array_size(warnings); i++)
                fleet_complain(restoring->group, "%s", json_item(warnings, i));
        for (size_t i = 0; i < json_array_size(said); i++)
                printf("%s", json_item(said, i));
}

int restore_take_answer(Restoring *restoring, const char *machine, json_t **ret) {
        const json_t *notes = restoring->reading->offsite.notes;
        const json_t *errand = json_object_get(json_object_get(notes, "errands"), machine);
        json_t *answer = errand_find_answer(notes, machine), *own = json_object_get(restoring->errands, machine);
        const json_int_t silence = now_sec() - json_int(own, "heard");

        *ret = NULL;
        if (!str_equals(json_text(errand, "id"), json_text(own, "id")))
                return fleet_fail(restoring->group, "another run of this command has taken over");
        if (json_flag(answer, "ended")) {
                repeat_words(restoring, answer);
                *ret = json_incref(answer);
                return 0;
        }
        if (answer && json_object_update_new(own, json_pack("{s:I, s:b}", "heard", now_sec(), "begun", true)) < 0)
                return fleet_check(restoring->group, -ENOMEM);
        if (answer || silence < (json_flag(own, "begun") ? SILENCE_SEC : BEGIN_SEC))
                return 0;
        *ret = json_pack(
                "{s:o}", "failure",
                json_sprintf("it has not answered for %lld s. If it is up and has this release, \"faering fleet "
                             "logs " OFFSITE_UNIT "\" says why",
                             (long long)silence));
        return *ret ? 0 : fleet_check(restoring->group, -ENOMEM);
}

static int await_answer(Restoring *restoring, const char *machine, json_t **ret) {
        int code;

        do
                code = restore_await_news(restoring) ?: restore_take_answer(restoring, machine, ret);
        while (code == 0 && !*ret);
        return code;
}

void restore_end_errands(Restoring *restoring) {
        Offsite *offsite = &restoring->reading->offsite;
        Error ignored = ERROR_NONE;
        const char *machine;
        const json_t *own;

        if (json_object_size(restoring->errands) == 0 || offsite_read_notes(offsite, READ_QUORUM, true, &ignored) < 0)
                return;
        json_object_foreach (restoring->errands, machine, own) {
                const json_t *errand = json_object_get(json_object_get(offsite->notes, "errands"), machine);

                if (!str_equals(json_text(errand, "id"), json_text(own, "id")) ||
                    (errand_is_open(offsite->notes, machine) && errand_find_answer(offsite->notes, machine)))
                        return;
        }
        (void)system_clear(offsite->system, STORE_HERE, OFFSITE_ERRAND_KEYS, NULL);
        json_object_foreach (restoring->errands, machine, own)
                (void)system_clear(offsite->system, STORE_HERE,
                                   key_in(key_in(OFFSITE_MACHINE_KEYS, machine).text, OFFSITE_ANSWER_NAME).text, NULL);
        (void)fleet_client_remove_secrets(offsite->fleet, OFFSITE_RESTORE_BUNDLE, "", &ignored);
}

/* ---- the survey ---- */

/* The user's variables are sealed for the machines only if they differ from the cluster's. */
static int seal_variables(Restoring *restoring, Error *error) {
        OffsiteReading *reading = restoring->reading;
        const json_t *record = json_object_get(reading->offsite.notes, "settings");
        _cleanup_secret_ Buffer sealed = BUFFER_INIT;
        json_auto_t *own = NULL, *changed = NULL;
        _cleanup_free_ char *text = NULL;
        int r;

        if (!reading->env_file && !reading->image)
                return 0;
        r = offsite_unseal(reading->offsite.fleet, json_text(record, "bundle"), OFFSITE_SETTINGS_FILE, &sealed, error)
                    ?: offsite_settings_parse(buffer_text(&sealed), &own, error);
        if (r < 0)
                return r;
        changed = json_copy(own);
        if (json_object_update(changed, reading->offsite.settings) < 0)
                return -ENOMEM;
        if (json_equal(changed, own))
                return 0;
        text = json_dumps(changed, JSON_COMPACT);
        if (!text)
                return -ENOMEM;
        return fleet_client_put_secret(reading->offsite.fleet, OFFSITE_RESTORE_BUNDLE, OFFSITE_SETTINGS_FILE,
                                       slice_from(text), &restoring->bundle, error);
}

static const char *find_absent(const Restoring *restoring, const json_t *machines) {
        const json_t *member;
        const char *id;

        json_object_foreach (restoring->members, id, member) {
                const json_t *machine = json_find(machines, "id", id);

                if (!machine ||
                    (json_flag(member, "isVoter") && !json_flag(machine, "secrets") && !json_flag(machine, "voteOnly")))
                        return id;
        }
        return NULL;
}

/* Those that run the service. A machine that has just joined or booted needs a moment for that. */
static int list_machines(Restoring *restoring, StringList *ids) {
        const json_int_t end = now_sec() + JOINING_SEC;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *machines, *member;
        const char *id;

        do {
                json_answer_deinit(&answer);
                if (restore_await_news(restoring) != 0 ||
                    fleet_request_own(restoring->group, "GET", "/faering/v1/machines", NULL, "machines", &answer) != 0)
                        return CLI_FAILED;
                machines = json_object_get(answer.json, "machines");
        } while (find_absent(restoring, machines) && now_sec() < end);
        json_object_foreach (restoring->members, id, member) {
                const json_t *machine = json_find(machines, "id", id);

                if (json_flag(machine, "voteOnly"))
                        continue;
                if (!machine)
                        fleet_complain(restoring->group, "warning: %s is away, and gets no data",
                                       json_text(member, "name"));
                else if (!json_flag(machine, "secrets"))
                        fleet_complain(restoring->group,
                                       "warning: %s gets no data before \"faering machine allow-secrets %s\"",
                                       json_text(member, "name"), json_text(member, "name"));
                else if (string_list_add(ids, id) < 0)
                        return fleet_check(restoring->group, -ENOMEM);
        }
        return ids->length > 0 ? 0 : fleet_fail(restoring->group, "no machine can take data. Nothing was changed");
}

/* The room on a machine is known only once it has finished what it was fetching. */
static int await_earlier_errand(Restoring *restoring, const char *machine) {
        const json_t *notes = restoring->reading->offsite.notes;
        const json_t *errand = json_object_get(json_object_get(notes, "errands"), machine);
        json_auto_t *answer = NULL;

        if (!errand_is_open(notes, machine))
                return 0;
        printf("Waiting for %s, which still works for an earlier run.\n", fleet_machine_label(machine).text);
        if (json_object_set_new(restoring->errands, machine,
                                json_pack("{s:s, s:I}", "id", json_text(errand, "id"), "heard", now_sec())) < 0)
                return fleet_check(restoring->group, -ENOMEM);
        return await_answer(restoring, machine, &answer);
}

/* *ret_reader is a voter that can read the repository. */
static int look_at_machines(Restoring *restoring, const StringList *ids, json_t *volumes, const char **ret_reader) {
        const char *reader = NULL;

        for (size_t i = 0; i < ids->length; i++)
                if (restore_send(restoring, ids->items[i], ERRAND_LOOK, json_pack("{s:O}", "volumes", volumes)) != 0)
                        return CLI_FAILED;
        for (size_t i = 0; i < ids->length; i++) {
                const bool is_voter = json_flag(json_object_get(restoring->members, ids->items[i]), "isVoter");
                json_auto_t *answer = NULL;

                if (await_answer(restoring, ids->items[i], &answer) != 0)
                        return CLI_FAILED;
                if (!is_voter && json_object_set(answer, "isWorker", json_true()) < 0)
                        return fleet_check(restoring->group, -ENOMEM);
                if (json_object_get(answer, "failure"))
                        fleet_complain(restoring->group, "warning: %s cannot read the repository: %s",
                                       fleet_machine_label(ids->items[i]).text, json_text(answer, "failure"));
                else if (is_voter)
                        reader = reader ?: ids->items[i];
                if (json_object_get(answer, "disks") &&
                    json_object_set(restoring->facts.looks, ids->items[i], answer) < 0)
                        return fleet_check(restoring->group, -ENOMEM);
        }
        if (!reader)
                return fleet_fail(restoring->group, "no voter can read the repository, so nothing was changed.%s",
                                  restoring->reading->env_file
                                          ? ""
                                          : " If its place or its credentials have changed, add --env-file");
        *ret_reader = reader;
        return 0;
}

int restore_survey(Restoring *restoring, json_t *volumes) {
        _cleanup_string_list_ StringList ids = {0};
        FleetGroup *group = restoring->group;
        json_auto_t *answer = NULL;
        const char *reader = NULL;
        int code = fleet_check(group, offsite_revive_unit(&restoring->reading->offsite, &group->error))
                           ?: list_machines(restoring, &ids);

        for (size_t i = 0; code == 0 && i < ids.length; i++)
                code = await_earlier_errand(restoring, ids.items[i]);
        if (code != 0)
                return code;
        code = fleet_check(group, seal_variables(restoring, &group->error))
                       ?: look_at_machines(restoring, &ids, volumes, &reader);
        if (code != 0)
                return code;
        code = restore_send(restoring, reader, ERRAND_LIST, json_pack("{s:O}", "volumes", volumes))
                       ?: await_answer(restoring, reader, &answer);
        if (code != 0)
                return code;
        if (json_object_get(answer, "failure"))
                return fleet_fail(group, "nothing was changed, because %s cannot choose the snapshots: %s",
                                  fleet_machine_label(reader).text, json_text(answer, "failure"));
        restoring->facts.snapshots = json_incref(json_object_get(answer, "snapshots"));
        return 0;
}
