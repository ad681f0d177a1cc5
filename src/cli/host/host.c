#include "cli/host/host.h"

#include "cli/group.h"
#include "cli/host/install.h"

static int host_verb_install(void *userdata, VerbCall *call) {
        return install_main(verb_find(host_verbs, "install", false), userdata, call->argc, call->argv);
}

const Verb host_verbs[] = {
        {"status", "", "show this machine's version, and what its update waits for", host_verb_status, "status", 0},
        {"update", "", "install the server's newest version now; the reboot follows in turn", host_verb_update,
         "update --allow 7", 0},
        {"rollback", "", "go back to the earlier version; the reboot follows in turn", host_verb_rollback, "rollback",
         0},
        {"unlock", "MACHINE", "take the reboot lock from a machine that is gone", host_verb_unlock, "unlock m3", 0},
        {"identity", "[keep|new]", "decide which machine this is, after its disk was copied", host_verb_identity,
         "identity new", 0},
        {"install", "[DISK]", "in the installer: erase a disk and put Faering on it", host_verb_install,
         "install /dev/nvme0n1 --config user-data --yes", 0},
        {0},
};

int host_verb_parse(const char *program, const Option *options, int argc, char **argv, size_t count,
                    StringList *ret_arguments, int *ret_exit) {
        const Verb *verb = verb_find(host_verbs, argv[0], true);

        if (verb_parse(verb, program, options, OPTIONS_GNU, argc, argv, ret_arguments, ret_exit) < 0)
                return -1;
        if (ret_arguments->length == count)
                return 0;
        cli_complain(program, "%s takes %s; for example: %s %s", verb->name, count ? verb->arguments : "no arguments",
                     program, verb->example);
        *ret_exit = CLI_USAGE;
        return -1;
}

int host_verb_end(const char *program, int r, const Error *message) {
        if (r < 0)
                cli_complain(program, "%s", message->text[0] ? message->text : "out of memory");
        else
                printf("%s\n", message->text);
        return r < 0 ? CLI_FAILED : CLI_OK;
}

int host_group_main(const char *program, int argc, char **argv) {
        static char identity[] = "identity";
        const Verb *verb;
        int code;

        if (argc > 1 && str_equals(argv[1], "i")) /* as in 0.2.0, which has no install */
                argv[1] = identity;
        verb = cli_find_verb(host_verbs, program, "Shows and changes this machine's version and identity.", argc, argv,
                             &code);
        return verb ? verb_run(verb_call(verb, program, argc - 1, argv + 1), (void *)(uintptr_t)program) : code;
}
