/* The sections of a cloud-config: their order, and how often each is carried out. */
#include <errno.h>

#include "host/boot/config/once.h"

typedef enum Frequency {
        EACH_BOOT,
        EACH_INSTANCE, /* cloud-init's rule; coreos-cloudinit's is each boot */
        ONCE,          /* for each instance, whatever the rule: it cannot be done twice */
} Frequency;

typedef struct Section {
        const char *name; /* in the record of steps */
        int (*plan)(Planner *planner);
        Frequency frequency;
        bool own;           /* of coreos or faering: also beside an installed cloud-init */
        bool beside_script; /* what the meta-data says also counts when the user-data has no cloud-config */
} Section;

/* cloud-init's order: bootcmd, users, files; packages, the files that wait for them and runcmd come last, see late.h. */
static const Section sections[] = {
        {"bootcmd", plan_bootcmd, .frequency = EACH_BOOT},
        {"growpart", plan_grow, .frequency = EACH_BOOT},
        {"mounts", plan_mounts, .frequency = ONCE},
        {"swap", plan_swap, .frequency = ONCE},
        {"hostname", plan_hostname, EACH_INSTANCE, .beside_script = true},
        {"users", plan_users, EACH_INSTANCE, .beside_script = true},
        {"groups", plan_groups, .frequency = EACH_INSTANCE},
        {"ssh_authorized_keys", plan_core_keys, EACH_INSTANCE, .beside_script = true},
        {"chpasswd", plan_passwords, .frequency = ONCE},
        {"ssh_pwauth", plan_ssh, .frequency = EACH_INSTANCE},
        {"timezone", plan_timezone, .frequency = EACH_INSTANCE},
        {"ntp", plan_ntp, .frequency = EACH_INSTANCE},
        {"locale", plan_locale, .frequency = EACH_INSTANCE},
        {"apt", plan_apt, .frequency = EACH_INSTANCE},
        {"write_files", plan_write_files, .frequency = EACH_INSTANCE},
        {"oem", plan_oem, EACH_BOOT, .own = true},
        {"update", plan_update, EACH_BOOT, .own = true},
        {"manage_etc_hosts", plan_etc_hosts, .frequency = EACH_BOOT},
        {"flannel", plan_flannel, EACH_BOOT, .own = true},
        {"environment", plan_environment_file, EACH_BOOT, .own = true, .beside_script = true},
        {"units", plan_units, EACH_BOOT, .own = true},
        {"faering", plan_cluster, EACH_BOOT, .own = true},
        {"packages", plan_packages, .frequency = ONCE},
        {"runcmd", plan_runcmd, .frequency = ONCE},
        {"power_state", plan_ending, .frequency = ONCE},
};

static void shorten(StringList *list, size_t length) {
        while (list->length > length) {
                free(list->items[--list->length]);
                list->items[list->length] = NULL;
        }
}

/* Somebody who applies a file by hand a second time may wonder. */
static int warn_of_done(Planner *planner, const Section *section) {
        const ConfigEntry *entry = config_peek(planner->root, section->name);

        if (!entry || planner->facts->rule != RULE_NOW)
                return 0;
        return planner_warn(
                planner,
                "line %u: %s was carried out already; remove /var/lib/faering/boot/instance.json to have it "
                "done again",
                entry->line, entry->name);
}

/* A section that is done is still read, so that its keys count as used. Its steps and messages are dropped. */
static int plan_section(Planner *planner, const Section *section) {
        BootPlan *plan = planner->plan;
        size_t steps = plan->length, warnings = plan->warnings.length, problems = plan->problems.length;
        int r;

        planner->section = section->name;
        planner->once = section->frequency == ONCE || (section->frequency == EACH_INSTANCE && planner->cloud_init &&
                                                       planner->facts->rule != RULE_NOW);
        r = planner_tolerate(planner, section->plan(planner), NULL);
        if (r < 0)
                return r;
        if (once_claim_steps(planner, steps, planner->once) < 0)
                return -ENOMEM;
        if (once_is_open(planner, section->name))
                return plan->problems.length > problems ? once_keep_open(planner) : 0;
        if (!planner->once)
                return 0;
        shorten(&plan->warnings, warnings);
        shorten(&plan->problems, problems);
        return warn_of_done(planner, section);
}

int plan_sections(Planner *planner, bool beside_script) {
        planner->reload = planner->network = false;
        for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
                const Section *section = &sections[i];
                int r;

                if ((planner->facts->rule == RULE_OWN_KEYS && !section->own) ||
                    (beside_script && !section->beside_script))
                        continue;
                r = plan_section(planner, section);
                if (r < 0)
                        return r;
        }
        return beside_script ? plan_network_alone(planner) : 0;
}
