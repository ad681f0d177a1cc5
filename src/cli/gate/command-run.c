/* Runs a verb for a deploy key. The options of the verb's group are never read, so it can only talk to this machine's fleet. */
#include <assert.h>
#include <errno.h>

#include "app/deploy/previews.h"
#include "cli/app/previews.h"
#include "cli/app/verbs.h"
#include "cli/deploy/deploy.h"
#include "cli/gate/command.h"
#include "cli/gate/sent.h"

#define PROGRAM "faering"

/* Nobody is there to resume a change, so it outlasts an upgrade of fleet. The lock of an application lasts 30 s. */
#define OUTAGE_MAX (20 * USEC_PER_SEC)

#define PATIENCE (3 * USEC_PER_SEC) /* longer than an election */

static int connect_group(FleetGroup *group, const DeployKey *key, Ticket *ticket, Usec outage) {
        if (fleet_group_init(group, PROGRAM) != 0 ||
            fleet_check(group, fleet_client_connect(&group->client, &group->error)) != 0)
                return CLI_FAILED;
        group->key = key;
        group->ticket = ticket;
        group->client.deploy_key = key ? key->name : NULL;
        group->client.outage = outage;
        return 0;
}

int gate_command_confirm(const DeployKey *key, const GateCommand *command, Error *error) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        int r;

        if (!deploy_key_is_for_previews(key) || !command->application)
                return 0;
        if (fleet_client_init(&fleet) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        fleet.request_timeout = PATIENCE;
        r = fleet_client_connect(&fleet, error);
        return r < 0 ? r : preview_confirm_owner(&fleet, key, command->application, error);
}

int gate_command_enqueue(const DeployKey *key, const GateCommand *command, Ticket *ticket, Error *error) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_free_ char *user = app_user(&(App){.key = key});
        int r;

        if (!command->takes_archive || string_list_contains(&command->words, "--dry-run"))
                return 0;
        if (!user || fleet_client_init(&fleet) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        fleet.outage = OUTAGE_MAX;
        r = fleet_client_connect(&fleet, error);
        return r < 0 ? r : ticket_take(&fleet, command->application, user, ticket, error);
}

int gate_command_await(const DeployKey *key, const GateCommand *command, Ticket *ticket) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};
        App app;

        if (ticket->place == 0)
                return CLI_OK;
        if (connect_group(&group, key, ticket, OUTAGE_MAX) != 0)
                return CLI_FAILED;
        app = app_of_group(&group, command->application);
        return app_await_front(&app);
}

int gate_command_run(const DeployKey *key, const GateCommand *command, Ticket *ticket) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};
        _cleanup_string_list_ StringList sent = {0};
        const StringList *words = command->is_from_script && command->takes_archive ? &sent : &command->words;
        const Verb *verb;

        if (command->help) {
                printf("%s", command->help);
                return cli_end(CLI_OK);
        }
        verb = verb_find(command->takes_archive ? deploy_verbs : app_verbs, command->words.items[0], false);
        assert(verb);
        if (words == &sent && gate_sent_enter(command, &sent, &group.error) < 0)
                return cli_fail(PROGRAM, "%s", group.error.text);
        if (connect_group(&group, key, ticket, command->changes ? OUTAGE_MAX : 0) != 0)
                return CLI_FAILED;
        return cli_end(verb_run(verb_call(verb, PROGRAM, (int)words->length, words->items), &group));
}

int gate_expire(void) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};

        if (connect_group(&group, NULL, NULL, OUTAGE_MAX) != 0)
                return CLI_FAILED;
        return cli_end(app_expire_previews(&group));
}
