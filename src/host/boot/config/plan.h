#pragma once
/*
 * From a user-data and what is known of the machine to the list of all that is to be done, in coreos-cloudinit's order:
 * host name, users and SSH keys, files (write_files in order, then those of oem, update, manage_etc_hosts and flannel),
 * /etc/environment, the files of the units, one reload, the units' commands, the cluster. Pure: an error means that nothing has been
 * touched.
 *
 * A BootPlan owns its steps.
 */
#include "base/buffer.h"
#include "host/boot/config/logins.h"
#include "host/boot/config/metadata.h"
#include "host/boot/config/network.h"
#include "host/boot/config/node.h"
#include "host/boot/config/record.h"
#include "host/boot/config/step.h"
#include "host/boot/config/user-data.h"

#define PLAN_STEPS_MAX ((size_t)20000)
#define PLAN_KEY_NAME "coreos-cloudinit"
#define PLAN_CORE_USER "core"
#define PLAN_CONTENT_MAX ((size_t)64 * 1024 * 1024) /* of all files together */

/* When a user-data is applied. */
typedef enum BootRule {
        RULE_BY_CONTENT,  /* as cloud-init does, unless it has the keys coreos or faering */
        RULE_EVERY_BOOT,  /* all of it, as coreos-cloudinit does; what cannot be done twice, once for each instance */
        RULE_NOW,         /* all of it, as somebody asks for it by hand; what cannot be done twice, once for each text */
        RULE_OWN_KEYS,    /* only coreos and faering: an installed cloud-init has applied the rest */
} BootRule;

/* What the plan may depend on besides the user-data. Borrowed. */
typedef struct BootFacts {
        Addresses addresses;
        const char *hostname;     /* the machine's, before */
        Slice environment_file;   /* /etc/environment; data NULL: there is none */
        Slice update_conf;        /* of /etc/coreos, else of /usr/share/coreos; data NULL: there is none */
        const char *script_name;  /* names a script's file and unit: new in each run */
        const char *workspace;    /* where scripts go */
        const char *key_name;     /* of the file that SSH keys go to; NULL: PLAN_KEY_NAME */
        const char *default_user; /* whom a cloud's keys are for; NULL: PLAN_CORE_USER */
        bool default_user_missing; /* nobody has that name yet */
        const Logins *logins;     /* the machine's accounts; NULL: not known */
        const Metadata *metadata; /* NULL: nothing is known; its addresses are among the others */
        bool strict;              /* an address that is used and not known is an error */
        NetworkFormat network;    /* what metadata->network is to be read as */
        bool networkd;            /* systemd-networkd has the network in hand, so that its units count */
        bool copied;              /* the disk is that of another machine */
        bool has_store;           /* and has the data of a store */
        BootRule rule;
        bool as_coreos;           /* the program was called coreos-cloudinit */
        const StepRecord *record; /* of earlier boots of this instance; NULL: there is none, and the next two count */
        bool done_before;         /* all of it was carried out for this instance */
        bool once_before;         /* at least what cannot be done twice was: commands, packages, passwords */
        const char *source_id;    /* names the record's file */
        bool late_busy;           /* the late script of another source has not ended */
        bool begun_before;        /* some of it may have been */
        Slice hosts;              /* /etc/hosts; data NULL: there is none */
        bool (*has_file)(const void *machine, const char *path); /* NULL: not known */
        const void *machine;
        Slice partitions;         /* /proc/partitions */
        const char *instance;     /* the machine's identity in its cloud; NULL: not known */
        const char *codename;     /* of the distribution: "trixie"; NULL: not known */
        const char *mirror;       /* where apt gets the distribution's packages; NULL: not known */
} BootFacts;

/* The first URL in a list of apt's sources, of either format; empty: there is none. */
Slice apt_first_mirror(Slice sources);

typedef struct BootPlan {
        UserDataKind kind;
        Step *steps;
        size_t length, capacity;
        size_t content;      /* bytes of all texts */
        StringList warnings; /* what will not be done, and why */
        StringList problems; /* the same, of what should have been: each with its line and what to do */
        StringList absent;   /* paths and units that will not be there because of them */
        StringList unused;   /* a message for each key that is not carried out. `warnings` has those that the report lacks */
        StepRecord record;   /* of the steps that are done once: which are to do, and which were done before */
} BootPlan;

void boot_plan_deinit(BootPlan *plan);
#define _cleanup_boot_plan_ _cleanup_(boot_plan_deinit)

/*
 * Makes the plan for user-data as it came, gzip aside: addresses are put in here. One thing that cannot be carried out is
 * left out and told in plan->problems; with facts->strict it is an error of the whole. -EINVAL with `error`, -EMSGSIZE,
 * -ENOMEM: there is no plan, and `plan` stays empty. User-data for Ignition gives a plan without steps; one that is
 * empty is as a cloud-config without keys.
 */
int boot_plan_make(const BootFacts *facts, Slice user_data, BootPlan *plan, Error *error);

/* Only the network of the meta-data, and with `keys` its SSH keys. */
int boot_plan_keys(const BootFacts *facts, bool keys, BootPlan *plan);

/* Lets later boots look at every section: a part is missing now, and may have steps of any. -ENOMEM. */
int boot_plan_keep_open(const BootFacts *facts, BootPlan *plan);

/* Only what a copied disk needs: no steps where facts->copied is false. -ENOMEM. */
int boot_plan_identity(const BootFacts *facts, BootPlan *plan);

#define IDENTITY_MARK "/var/lib/faering/boot/copied" /* while it is there the store does not start */
#define IDENTITY_DROP_IN "/etc/systemd/system/faering-store.service.d/50-copied.conf"

/* The whole plan as JSON. `same` (may be NULL) says of each step whether the machine is so already. */
int boot_plan_format_json(const BootPlan *plan, const bool *same, Buffer *to);

/* SSH keys as GitHub lists them, [{"key": "…"}, …], as lines that the caller frees. -EINVAL, -ENOMEM. */
int keys_parse_list(Slice text, char **ret, Error *error);
