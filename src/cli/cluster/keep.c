/*
 * keep: runs the keeper (cluster/rules/keeper.h). The units of the daemons call it with --before as their ExecCondition=. That
 * also starts the keeper, so every machine of a cluster has it, whichever version has set the machine up.
 */
#include "cli/cluster/cluster.h"
#include "cluster/clients.h"
#include "cluster/rules/keeper.h"
#include "cluster/rules/paths.h"
#include "cluster/system.h"
#include "net/client.h"
#include "net/worker.h"

/* An exit code of 1 makes systemd skip the unit, without trying again. */
static int check_before(const ClusterGroup *group, const char *unit) {
        Error error = ERROR_NONE, why = ERROR_NONE;
        bool may_start;

        if (!system_has(group->system, MACHINE_CERTIFICATE))
                return CLI_OK;
        may_start = keeper_check(group->system, unit, &why);
        if (system_start_keeper(&error) < 0)
                (void)cluster_fail(group, "keep", &error);
        if (may_start)
                return CLI_OK;
        cli_complain(group->program, "%s does not start: %s", unit, why.text);
        return CLI_FAILED;
}

static int keep(System *system, Error *error) {
        _cleanup_(keeper_deinit) Keeper keeper = {0};
        int r = system_follow(system, CLIENTS_REVOKED_KEY, clients_save_revoked, error)
                        ?: system_follow(system, RECORDS_KEY, NULL, error) ?: system_follow(system, WORKERS_KEY, NULL, error);

        if (r < 0)
                return r;
        for (;;) {
                Usec pause;

                r = system_lock(system, true, error);
                if (r < 0)
                        return r;
                pause = keeper_round(system, &keeper);
                system_unlock(system);
                if (pause == 0)
                        return 0;
                system_sleep(system, pause);
        }
}

int cluster_verb_keep(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_free_ char *unit = NULL;
        const Option options[] = {
                {"before", 0, OPTION_STRING, "UNIT", NULL, NULL, &unit, NULL}, /* what the units do */
                {0},
        };
        Error error = ERROR_NONE;
        int code;

        if (cluster_parse(group, "keep", options, argc, argv, &arguments, 0, &code) < 0)
                return code;
        if (unit)
                return check_before(group, unit);
        return cluster_conclude(group, "keep", system_check_root(&error) ?: keep(group->system, &error), &error);
}
