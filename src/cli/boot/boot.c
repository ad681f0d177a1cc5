#include "cli/boot/boot.h"

#include "cli/group.h"
#include "host/boot/boot.h"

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

        if (str_equals(program, "coreos-cloudinit"))
                return boot_main(program, argc, argv);
        return verb_group_main(boot_verbs, "Checks and applies cloud-configs. faering-boot applies the machine's own at each boot.", program,
                               argc, argv, &group);
}
