/* Reads what each voter reports about its sshd, and explains the silence of the others. */
#include "cli/app/key-voters.h"

#include "base/deploy-keys.h"
#include "base/release.h"
#include "cli/verb.h"
#include "client/fleet/service.h"
#include "cluster/gate.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/roster.h"

#define PATIENCE (20 * USEC_PER_SEC)
#define PAUSE (100 * USEC_PER_MSEC)

typedef enum VoterState { VOTER_ADMITS, VOTER_OFF, VOTER_REFUSES, VOTER_SILENT } VoterState;

/* What is known of the voters. Zeroed is empty. */
typedef struct Survey {
        Roster roster;
        JsonAnswer overview; /* has the releases */
        StringList off;      /* the addresses at which no store answers */
        Keys reports;
        bool is_for_previews;
} Survey;

static void survey_deinit(Survey *survey) {
        roster_deinit(&survey->roster);
        json_answer_deinit(&survey->overview);
        string_list_deinit(&survey->off);
        keys_deinit(&survey->reports);
}

void key_voters_deinit(KeyVoters *voters) {
        system_free(voters->system);
}

void key_voters_begin(KeyVoters *voters, const App *app) {
        if (service_open_store(app->fleet, &voters->system, &voters->error) < 0 ||
            system_clear(voters->system, STORE_HERE, GATE_REPORTS, &voters->error) < 0)
                voters->system = system_free(voters->system);
}

static VoterState judge(const Survey *survey, const Machine *voter, Error *why) {
        json_auto_t *report = json_loads(keys_value(&survey->reports, GATE_REPORTS, voter->name), 0, NULL);
        const json_t *machines = json_object_get(survey->overview.json, "machines");
        const char *release = json_text(json_find(machines, "id", voter->id), "version");

        if (survey->is_for_previews && release_is_before(release, "0.5"))
                return error_set(why, VOTER_REFUSES, "it runs release 0.4.0 or earlier, without previews. Upgrade it");
        if (report && json_int(report, "format") != GATE_REPORT_FORMAT)
                return error_set(why, VOTER_REFUSES, "its report has the format of a later release");
        if (report && !*json_text(report, "problem"))
                return VOTER_ADMITS;
        if (report)
                return error_set(why, VOTER_REFUSES, "%s", json_text(report, "problem"));
        if (string_list_contains(&survey->off, voter->address))
                return error_set(why, VOTER_OFF, "it is off, and will set itself up when it is back");
        if (release_is_before(release, "0.4"))
                return error_set(why, VOTER_REFUSES,
                                 "it runs release 0.3.0 or earlier, without deploy keys. Upgrade it");
        if (!voter->returns)
                return error_set(why, VOTER_REFUSES,
                                 "it was not set up by \"faering cluster\". Run \"faering cluster secure\"");
        return error_set(why, VOTER_SILENT,
                         "it has not reported in time. Run \"journalctl -u " GATE_OPEN_UNIT
                         " -u faering-keeper.service\" there");
}

static bool is_complete(const Survey *survey) {
        roster_foreach (machine, &survey->roster)
                if (machine->role == MACHINE_VOTER && judge(survey, machine, NULL) == VOTER_SILENT)
                        return false;
        return true;
}

static int find_off(System *system, Survey *survey, Error *error) {
        Knock knocks[MEMBERS_MAX];
        size_t count = 0;

        roster_foreach (machine, &survey->roster)
                if (machine->role == MACHINE_VOTER && count < MEMBERS_MAX)
                        knocks[count++] = (Knock){.address = machine->address, .port = CLIENT_PORT};
        system_knock(system, NULL, knocks, count);
        for (size_t i = 0; i < count; i++)
                if (!knocks[i].is_open && string_list_add(&survey->off, knocks[i].address) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

static int compare_names(const void *first, const void *second) {
        return strverscmp(((const Machine *)first)->name, ((const Machine *)second)->name);
}

static int take_survey(System *system, FleetClient *fleet, Survey *survey, Error *error) {
        const Usec end = clock_monotonic() + PATIENCE;
        int r = roster_read(system, STORE_HERE, READ_QUORUM, &survey->roster, error);

        if (r < 0)
                return r;
        qsort(survey->roster.items, survey->roster.count, sizeof(Machine), compare_names);
        r = fleet_client_call(fleet, "GET", NULL, &survey->overview, error, "/faering/v1/overview");
        if (r < 0)
                return r;
        r = find_off(system, survey, error);
        if (r < 0)
                return r;
        do {
                system_sleep(system, PAUSE);
                keys_deinit(&survey->reports);
                r = system_get(system, STORE_HERE, GATE_REPORTS, READ_QUORUM, &survey->reports, error);
                if (r < 0)
                        return r;
        } while (!is_complete(survey) && clock_monotonic() < end);
        return 0;
}

int key_voters_report(KeyVoters *voters, const App *app, const DeployKey *key) {
        _cleanup_(survey_deinit) Survey survey = {.is_for_previews = deploy_key_is_for_previews(key)};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const char *address = NULL;
        int code = CLI_OK;

        if (str_equals(getenv("container") ?: "", "faering")) {
                printf("Local machines have no sshd, so the key is only stored.\n");
                return CLI_OK;
        }
        if (!voters->system || take_survey(voters->system, app->fleet, &survey, &voters->error) < 0) {
                ui_complain(app->ui, "warning: cannot tell which voters admit the key: %s", voters->error.text);
                return CLI_OK;
        }
        roster_foreach (machine, &survey.roster) {
                Error why = ERROR_NONE;
                const VoterState state = judge(&survey, machine, &why);

                if (machine->role != MACHINE_VOTER)
                        continue;
                if (state == VOTER_ADMITS) {
                        text_list(&names, machine->name);
                        address = address ?: machine->address;
                        continue;
                }
                ui_complain(app->ui, "%s does not admit the key: %s", machine_label(machine), why.text);
                if (state != VOTER_OFF)
                        code = CLI_FAILED;
        }
        if (address)
                printf("It works through %s. For example:\n\n    %sssh " DEPLOY_KEY_USER "@%s %s %.*s%s\n",
                       text_of(&names), key->is_read_only ? "" : "git archive HEAD | ", address,
                       key->is_read_only ? "ps" : "deploy", (int)strcspn(app->name, "*"), app->name,
                       survey.is_for_previews ? "1" : "");
        return code;
}
