#include "cli/cluster/cluster.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/confirm.h"
#include "cli/fleet-group.h"
#include "cli/refuse-context.h"
#include "cli/volume/plan.h"
#include "cluster/absence.h"
#include "cluster/rules/keys.h"
#include "cluster/system.h"

const Verb cluster_verbs[] = {
        {"init", "", "start a cluster on this machine", cluster_verb_init, "init --address 10.0.0.1", 0},
        {"join", "MACHINE TOKEN", "join the cluster of MACHINE, an address; a TOKEN of - is read from standard input",
         cluster_verb_join, "join 10.0.0.1 FJ1-7c1e…-9b02…", 0},
        {"token", "", "print the command that adds a machine", cluster_verb_token, "token --worker --ttl 24h", 0},
        {"assemble", "", "create or join the cluster that this machine's cloud-config describes", cluster_verb_assemble,
         "assemble", 0},
        {"status", "", "list the machines of the cluster, and whether they answer", cluster_verb_status, "status", 0},
        {"leave", "", "take this machine out of its cluster", cluster_verb_leave, "leave", 0},
        {"remove", "MACHINE", "take a machine that is gone out of the cluster", cluster_verb_remove, "remove m3", 0},
        {"readdress", "[ADDRESS…]", "go on with this machine's new address; ADDRESS: where other members are now",
         cluster_verb_readdress, "readdress 10.9.0.1 10.9.0.2 10.9.0.3", 0},
        {"network", "", "show or change the range, port and MTU of the containers' network", cluster_verb_network,
         "network --range 10.211.0.0/16", 0},
        {"renew", "", "replace all certificates, so that those of earlier machines and clients are refused",
         cluster_verb_renew, "renew", 0},
        {"restart", "", "restart this machine's store when no other machine restarts its own", cluster_verb_restart,
         "restart", 0},
        {"recover", "", "continue from this machine when most voters are lost for good", cluster_verb_recover,
         "recover --others-are-lost", 0},
        {"client-cert", "NAME", "make a client certificate, as \"faering cert create\" does", cluster_verb_client_cert,
         "client-cert laptop --ttl 720h", 0},
        {"secure", "", "give a running cluster certificates, and close it to everybody else", cluster_verb_secure,
         "secure --finish", 0},
        {"keep", "", "keep this machine in its cluster; the daemons' units start it", cluster_verb_keep, "keep", 0},
        {0},
};

int cluster_fail(const ClusterGroup *group, const char *verb, const Error *error) {
        return cli_fail(group->program, "%s: %s", verb, error->text[0] ? error->text : "out of memory");
}

int cluster_conclude(const ClusterGroup *group, const char *verb, int r, const Error *error) {
        return r == 0 ? CLI_OK : cluster_fail(group, verb, error);
}

int cluster_take_machine(const ClusterGroup *group, Error *error) {
        int r = system_check_root(error);

        return r < 0 ? r : system_lock(group->system, true, error);
}

int cluster_take_member(const ClusterGroup *group, Error *error) {
        const int r = cluster_check_present(error);

        return r < 0 ? r : cluster_take_machine(group, error);
}

int cluster_follow(System *system, int (*step)(System *system, void *userdata, Error *error), void *userdata,
                   Error *error) {
        const Usec end = system_now(system) + BOARD_SECONDS * USEC_PER_SEC;

        while (system_now(system) < end) {
                int r = step(system, userdata, error);

                if (r <= 0)
                        return r;
                system_sleep(system, BOARD_PAUSE);
        }
        return error_set(error, -ETIMEDOUT, "the machine that leads this did not finish it: run the command again");
}

static int confirm(void *userdata, const char *facts, Error *error) {
        return cli_confirm(facts, ((const ClusterGroup *)userdata)->yes, error);
}

static void add_note(Notes *notes, const Ui *ui, NoteKind kind, const char *text) {
        if (*text)
                notes_add(notes, ui, NOTE(.kind = kind), "%s", text);
}

static int propose(void *userdata, const SystemPlan *plan, Error *error) {
        const ClusterGroup *group = userdata;
        const Ui ui = cli_ui(group->program);
        Notes *notes = isatty(STDIN_FILENO) ? plan_notes_new() : NULL;

        if (!notes)
                return SYSTEM_NO_PERSON;
        add_note(notes, &ui, NOTE_ADVICE, plan->facts);
        add_note(notes, &ui, NOTE_RISK, plan->risk);
        add_note(notes, &ui, NOTE_INTERRUPTION, plan->downtime);
        add_note(notes, &ui, NOTE_LOSS, plan->loss);
        notes_show_all(notes, &ui);
        notes_free(notes);
        return cli_ask("Go on?", group->yes || plan->is_agreed, error);
}

/* ---- contexts ---- */

int cluster_follow_context(ClusterGroup *group, Error *error) {
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0 || !context)
                return r;
        group->system = system_free(group->system);
        return context_system(context, &group->system, error);
}

bool cluster_forward(VerbCall *call, const char *except) {
        _cleanup_free_ const char **words = calloc((size_t)call->argc + 2, sizeof(*words));
        Error error = ERROR_NONE;
        Context *context = NULL;
        int r = words ? context_selected(&context, &error) : -ENOMEM;

        if (r >= 0 && !context)
                return false;
        if (r >= 0) {
                words[0] = "cluster";
                words[1] = call->verb->name;
                for (int i = 1; i < call->argc; i++)
                        words[i + 1] = call->argv[i];
                r = context_run(context, words, except, &error);
        }
        call->exit_code = r < 0 ? verb_fail(call, &error) : r;
        return true;
}

/* The other verbs follow a context by themselves, except for "keep", which only units run. */
static int refuse_context(const ClusterGroup *group, int argc, char **argv) {
        static const char about_this_machine[] = "init join assemble leave readdress restart recover secure";
        _cleanup_free_ char *command = NULL;

        if (slice_find_word(slice_from(about_this_machine), ' ', slice_from(group->verb->name)) < 0)
                return CLI_OK;
        command = str_printf("%s %s", group->program, group->verb->name);
        return context_refuse(command ?: group->program, argc, argv);
}

/* ---- the group ---- */

int cluster_group_main(const char *program, int argc, char **argv) {
        return cluster_group_main_of(cluster_verbs,
                                     "The machines of the cluster: who belongs to it, and who may change it.", program,
                                     argc, argv);
}

int cluster_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv) {
        ClusterGroup group = {.program = program};
        int code;

        group.verb = cli_find_verb(verbs, program, about, argc, argv, &code);
        if (!group.verb)
                return code;
        if (group.verb->run == cluster_verb_network)
                return fleet_group_main_of(verbs, about, program, argc, argv);
        code = refuse_context(&group, argc - 1, argv + 1);
        if (code != CLI_OK)
                return code;
        if (uv_loop_init(&group.loop) < 0)
                return CLI_FAILED;
        group.http = http_client_new(&group.loop, NULL);
        group.system = system_new(&(SystemConfig){.confirm = confirm, .propose = propose, .userdata = &group});
        code = group.http && group.system ? verb_run(verb_call(group.verb, program, argc - 1, argv + 1), &group)
                                          : CLI_FAILED;
        (void)system_free(group.system);
        if (group.http)
                http_client_close(group.http);
        (void)uv_run(&group.loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&group.loop);
        free(group.store);
        return code;
}
