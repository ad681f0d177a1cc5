#include "cli/boot/boot.h"

#include "boot/boot.h"

const Verb boot_verbs[] = {
        {"validate", "FILE", "check a cloud-config and report errors by line", boot_verb_validate,
         "validate cloud-config.yml", 0},
        {"plan", "FILE", "preview the changes that a cloud-config would make", boot_verb_plan,
         "plan cloud-config.yml", 0},
        {"apply", "FILE", "apply a cloud-config to this machine", boot_verb_apply,
         "apply cloud-config.yml", 0},
        {"status", "", "show what was applied last, and the result", boot_verb_status,
         "status", 0},
        {0},
};

int boot_group_main(const char *program, int argc, char **argv) {
        BootGroup group = {.program = program};
        const Verb *verb;

        if (str_equals(program, "coreos-cloudinit"))
                return boot_main(program, argc, argv);
        if (argc < 2 || str_equals(argv[1], "--help") || str_equals(argv[1], "-h") || str_equals(argv[1], "help")) {
                verb_print_group_help(boot_verbs, program,
                                      "Checks and applies cloud-configs. faering-boot applies the machine's own at "
                                      "each boot.",
                                      NULL);
                return CLI_OK;
        }
        verb = verb_find(boot_verbs, argv[1], true);
        if (!verb) {
                verb_complain(boot_verbs, program, argv[1]);
                return CLI_USAGE;
        }
        return verb_run(verb_call(verb, program, argc - 1, argv + 1), &group);
}
