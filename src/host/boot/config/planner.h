#pragma once
/* A plan while it is made: what the sections of a cloud-config add their steps to. */
#include "host/boot/config/late.h"
#include "host/boot/config/parts.h"
#include "host/boot/config/plan.h"

typedef struct Planner {
        const BootFacts *facts;
        const ConfigNode *root; /* the cloud-config's mapping; NULL: there is nothing in it */
        BootPlan *plan;
        unsigned line;       /* of the user-data, that the part begins on; 0: not known */
        unsigned scripts;    /* so far */
        bool has_network;    /* the meta-data's network is in the plan */
        bool has_cloud_keys; /* those of the meta-data are in the plan */
        bool lacks_key;      /* one of the SSH keys that are being planned could not be read */
        bool reload;         /* something was written that the unit manager has to read */
        bool network;        /* a unit of the network is among the units: its daemon reads it when it starts */
        bool cloud_init;     /* the part follows cloud-init's rules, and not those of coreos-cloudinit */
        bool coreos;         /* the part was written for CoreOS: coreos-cloudinit's recorded behaviour counts */
        Late late;           /* of all parts together */
        char *script_unit;   /* of a user-data that is one script: it is started last */
        char *script_record; /* that script's name in the record */
        const char *section; /* that is being planned, as the record names it */
        bool once;           /* its steps are done once for each instance */
        Names named;         /* steps in the record, so far */
        Error *error;
} Planner;

void planner_deinit(Planner *planner);

/* Adds `step`, whose strings it takes, also on failure. `complete` is false when a string of it is NULL for want of
 * memory. -ENOMEM, -EMSGSIZE. */
int planner_add(Planner *planner, Step step, bool complete);

/* A file of mode 0644 that root owns; takes `text` (NULL: -ENOMEM). */
int planner_add_file(Planner *planner, unsigned line, const char *path, char *text);

int planner_warn(Planner *planner, const char *format, ...) _printf_(2, 3);

/*
 * Takes the result of one item. What only that item cannot be is noted in plan->problems, and the rest goes on: 0. What
 * concerns the whole user-data stays an error: no memory, a limit of the plan, or any with facts->strict. `absent` (may be
 * NULL) is the path or unit that will not be there.
 */
int planner_tolerate(Planner *planner, int r, const char *absent);

/* The same for an item with keys of its own. The keys of one that is left out are not reported one by one. */
int planner_tolerate_item(Planner *planner, int r, const ConfigNode *item, const char *absent);

/* Warns of each key below `root` that nothing has used. `document` is "" for the user-data, else as "vendor-data, ". */
int planner_report_unused(Planner *planner, const ConfigNode *root, const char *document);

/* Whether systemd-networkd reads it, and not systemd. */
bool unit_is_networks(const char *name);

/* Where its file lies. The caller frees. */
char *planner_unit_path(const char *name, bool runtime);

/* A mask of the unit, or with `mask` false and `runtime` true the end of one. */
int planner_add_mask(Planner *planner, unsigned line, const char *name, bool mask, bool runtime);
int planner_add_command(Planner *planner, unsigned line, const char *unit, const char *action, bool wait);

/* Names of users and groups. -EINVAL. */
int planner_check_name(Planner *planner, unsigned line, const char *what, Slice name);

/* A script that the plan waits for; takes `script` (NULL: -ENOMEM). `what` it does is for people. */
int planner_add_run(Planner *planner, unsigned line, const char *what, char *script);

/*
 * Adds a step to the late script, and takes its strings. With a `subject` it is done once, and named by that in the record.
 * 1: it was added; 0: an earlier boot has done it.
 */
int planner_add_late(Planner *planner, LateStep step, const char *subject);

/* The same for a step that is named by `what` it does. Takes `commands` (NULL: -ENOMEM). */
int planner_add_late_text(Planner *planner, LateStage stage, unsigned line, const char *what, char *commands);

/* The path of a file of the late script. The caller frees. */
char *planner_late_path(const Planner *planner, const char *name);

/* A boolean at the top that has an older name, too. *ret_line is the line that says true, or 0. */
int planner_read_switch(Planner *planner, const char *name, const char *old_name, unsigned *ret_line);

/* The permissions of an element of write_files; 0644 if it has none. -EINVAL. */
int planner_read_mode(Planner *planner, const ConfigNode *file, const char *path, mode_t *ret);

/* A STEP_FILE or STEP_APPEND that waits for the packages; takes what it has. */
int planner_add_deferred(Planner *planner, Step step);

/* ---- the sections, in a file each: they call what is above, and each other only downwards: units, update, network ---- */

int plan_hostname(Planner *planner);
int plan_users(Planner *planner);
int plan_core_keys(Planner *planner);
int plan_write_files(Planner *planner);
int plan_oem(Planner *planner);
int plan_etc_hosts(Planner *planner);
int plan_flannel(Planner *planner);
int plan_environment_file(Planner *planner);
int plan_update(Planner *planner);
int plan_update_units(Planner *planner);
int plan_update_commands(Planner *planner);
int plan_units(Planner *planner);
int plan_network(Planner *planner);
int plan_cluster(Planner *planner);
int plan_network_alone(Planner *planner); /* with the restart of networkd, which plan_units() has otherwise */
int plan_identity(Planner *planner);
int plan_bootcmd(Planner *planner);
int plan_boothook(Planner *planner, Slice text);
int plan_groups(Planner *planner);
int plan_passwords(Planner *planner);
int plan_ssh(Planner *planner);
int plan_timezone(Planner *planner);
int plan_ntp(Planner *planner);
int plan_locale(Planner *planner);
int plan_grow(Planner *planner);
int plan_mounts(Planner *planner);
int plan_swap(Planner *planner);
int plan_apt(Planner *planner);
int plan_packages(Planner *planner);
int plan_runcmd(Planner *planner);
int plan_ending(Planner *planner);

/* All sections of planner->root in their order, or only those that count beside a script. */
int plan_sections(Planner *planner, bool beside_script);

/* A script that is the whole user-data, and one among other parts. `script` is the part's text with the addresses put in. */
int plan_only_script(Planner *planner, const Part *part, Slice script);
int plan_late_script(Planner *planner, const Part *part, size_t number, bool of_vendor, Slice script);

/* Once, when all parts are planned, in this order. */
int plan_runcmd_script(Planner *planner);
int plan_late(Planner *planner);
int plan_script_start(Planner *planner);
int plan_order_files(Planner *planner);
int plan_login_check(Planner *planner);
