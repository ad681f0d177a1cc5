/*
 * keep: runs the keeper (cluster/rules/keeper.h). The units of the daemons call it with --before as their ExecCondition=. That
 * also starts the keeper, so every machine of a cluster has it, whichever version has set the machine up. With
 * --settings they have their EnvironmentFile= checked, also on machines that are in no cluster.
 */
#include <errno.h>

#include "base/app-labels.h"
#include "base/deploy-keys.h"
#include "base/encode.h"
#include "cli/cluster/cluster.h"
#include "cluster/clients.h"
#include "cluster/gate.h"
#include "cluster/rules/keeper.h"
#include "cluster/rules/paths.h"
#include "cluster/system.h"
#include "net/client.h"
#include "net/worker.h"
#include "os/file.h"
#include "units/file/environment-file.h"

#define SETTINGS_COPIES "/run/faering/settings"

/*
 * systemd drops the first line of a file with a byte order mark, and ignores a file in UTF-16, both in silence. It reads
 * the files again before each command, so a unit names a copy without the mark right after the file itself.
 */
static int check_settings(const char *path, Error *error) {
        _cleanup_free_ char *copy = str_printf(SETTINGS_COPIES "/%s", basename(path));
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        Slice text;
        int r = copy ? file_remove_tree(copy, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = file_read(path, ENVIRONMENT_FILE_MAX, &file, error);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        text = text_skip_mark(buffer_slice(&file));
        if (text.length < buffer_length(&file)) {
                r = file_make_folder(SETTINGS_COPIES, 0755, error) ?: file_replace(copy, 0600, text, false, error);
                if (r < 0)
                        return r;
        }
        r = environment_file_check(text, error);
        return r < 0 ? error_prefix(error, r, "%s", path) : 0;
}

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
        return cli_fail(group->program, "%s does not start: %s", unit, why.text);
}

static int keep(System *system, Error *error) {
        _cleanup_(keeper_deinit) Keeper keeper = {0};
        int r = system_follow(system, CLIENTS_REVOKED_KEY, clients_save_revoked, error)
                        ?: system_follow(system, RECORDS_KEY, NULL, error) ?: system_follow(system, WORKERS_KEY, NULL, error);

        if (r < 0)
                return r;
        r = system_follow(system, DEPLOY_KEY_RECORDS, gate_notice_keys, error);
        if (r < 0)
                return r;
        r = system_follow(system, PREVIEW_KEY_RECORDS, gate_notice_keys, error);
        if (r < 0)
                return r;
        r = system_follow(system, APPLICATION_RECORDS "/heads", gate_notice_heads, error);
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

int cluster_verb_keep(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *unit = NULL, *settings = NULL;
        const Option options[] = {
                {"before", 0, OPTION_STRING, "UNIT", NULL, NULL, &unit, NULL}, /* what the units do */
                {"settings", 0, OPTION_STRING, "FILE", NULL, NULL, &settings, NULL},
                {0},
        };
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        if (settings && check_settings(settings, &error) < 0)
                cli_complain(group->program, "warning: %s", error.text);
        if (unit || settings)
                return unit ? check_before(group, unit) : CLI_OK;
        return cluster_conclude(group, "keep", system_check_root(&error) ?: keep(group->system, &error), &error);
}
