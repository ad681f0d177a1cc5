/* The table of verbs. */
#include "cli/app/verbs.h"

const Verb app_verbs[] = {
        {"list", "", "list the applications", app_verb_list, "list", 0},
        {"ps", "[APP]", "list the instances of an application's services", app_verb_ps, "ps shop", 0},
        {"top", "[APP]", "show the processor time and memory that services use", app_verb_top, "top shop", 0},
        {"logs", "[APP] [SERVICE…]", "show what the services have written", app_verb_logs, "logs shop web -f", 0},
        {"exec", "[APP] SERVICE -- COMMAND…", "run a command in a service's container", app_verb_exec,
         "exec shop db -- psql", VERB_PASSES_REST},
        {"run", "[APP] SERVICE [-- COMMAND…]", "run a command in a new container of a service", app_verb_run,
         "run shop web -- sh", VERB_PASSES_REST},
        {"cp", "[APP] SOURCE TARGET", "copy files to or from SERVICE:PATH", app_verb_cp, "cp shop db:/tmp/dump.sql .",
         0},
        {"stop", "[APP] [SERVICE…]", "stop services; their data stays", app_verb_stop, "stop shop web", 0},
        {"start", "[APP] [SERVICE…]", "start services, and those that they depend on", app_verb_start, "start shop", 0},
        {"restart", "[APP] [SERVICE…]", "restart the instances of services one by one", app_verb_restart,
         "restart shop web", 0},
        {"scale", "[APP] SERVICE=N…", "set the number of instances", app_verb_scale, "scale shop web=3", 0},
        {"update", "[APP] [SERVICE…]", "roll out newer images, and newer editions of shipped projects", app_verb_update,
         "update shop web", 0},
        {"versions", "[APP]", "list the versions that are kept", app_verb_versions, "versions shop", 0},
        {"diff", "[APP] [FROM [TO]]", "name what differs between two versions (default: the last change)",
         app_verb_diff, "diff shop 3 5", 0},
        {"rollback", "[APP] [VERSION]", "go back to an earlier version; data stays as it is", app_verb_rollback,
         "rollback shop", 0},
        {"resume", "[APP]", "finish a change that was interrupted", app_verb_resume, "resume shop", 0},
        {"remove", "[APP]", "remove an application; its volumes stay, unless --volumes", app_verb_remove, "remove shop",
         0},
        {"env", "ACTION APP [NAME[=VALUE]…]", "set, unset, list or apply the sealed variables", app_verb_env,
         "env set shop DB_PASSWORD", 0},
        {"allow", "APP KEY", "let an ssh key deploy this application, and nothing else", app_verb_allow,
         "allow shop ci.pub", 0},
        {"keys", "[APP]", "list the ssh keys that are allowed", app_verb_keys, "keys", 0},
        {"disallow", "APP KEY", "remove an ssh key from this application", app_verb_disallow, "disallow shop ci", 0},
        {0},
};

int app_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(app_verbs,
                                   "Manages the applications that \"faering deploy\" has made. In a project's folder, "
                                   "APP can be left out.",
                                   program, argc, argv);
}
