#include "cli/host/host.h"

#include "cli/group.h"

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

int host_verb_end(const char *program, int r, const Error *message) {
        if (r < 0)
                cli_complain(program, "%s", message->text[0] ? message->text : "out of memory");
        else
                printf("%s\n", message->text);
        return r < 0 ? CLI_FAILED : CLI_OK;
}

int host_group_main(const char *program, int argc, char **argv) {
        static char identity[] = "identity";

        if (argc > 1 && str_equals(argv[1], "i")) /* as in 0.2.0, which has no install */
                argv[1] = identity;
        return verb_group_main(host_verbs, "Shows and changes this machine's version and identity.", program, argc,
                               argv, (void *)(uintptr_t)program);
}
