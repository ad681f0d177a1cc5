#pragma once
/*
 * One run: the user-data, what is known of the machine, the plan, and its carrying out. Shared by faering-boot and
 * `faering boot`. This is the edge: files are read here, and the clock.
 */
#include "host/boot/apply/accounts.h"
#include "host/boot/apply/apply.h"
#include "host/boot/apply/root-files.h"
#include "host/boot/config/report.h"
#include "host/boot/instance.h"
#include "host/boot/sources/datasource.h"
#include "host/boot/steps-file.h"

#define BOOT_USER_DATA "/var/lib/faering/boot/user-data"
#define BOOT_STATE_PATH "/var/lib/faering/boot/state.json"
#define BOOT_SEARCH_PATH "/var/lib/faering/boot/search" /* one line of text, of the last boot */
#define BOOT_LOCK_PATH "/var/lib/faering/boot/lock" /* held by who changes the machine: several runs may come at once */
#define BOOT_WORKSPACE "/var/lib/coreos-cloudinit"
#define BOOT_STATE_MAX ((size_t)64 * 1024)

#define BOOT_UNITS_WAIT (90 * USEC_PER_SEC) /* for the ends of all commands together */

typedef struct BootSession {
        RootFiles files;
        RootAccounts accounts;
        char *root;
        const char *key_name; /* borrowed; NULL: PLAN_KEY_NAME */
        char *source;         /* where the user-data came from */
        Metadata metadata;
        NetworkFormat network; /* of the meta-data; set before boot_session_plan() */
        bool strict;           /* the same */
        Buffer user_data;      /* unpacked, addresses not put in */
        Addresses addresses;
        char hostname[65];
        BootRule rule;        /* set before boot_session_plan() */
        bool as_coreos;       /* the same: the program was called coreos-cloudinit */
        Instance instance;
        StepsFile steps;      /* of this source */
        bool copied;          /* the disk is that of another machine */
        StringList problems;  /* before there is a plan */
        bool by_text;         /* a text that was changed is another one: a file's, but not a cloud's */
        char *source_key;     /* what `instance` knows the user-data by */
        Buffer hosts;
        bool has_hosts;
        char *codename;
        char *mirror;
        char *default_user;
        bool default_user_missing;
        Logins logins;
        char script_name[24];
        Buffer environment;
        bool has_environment; /* /etc/environment is there */
        Buffer update_conf;
        bool has_update_conf;
        BootPlan plan;
} BootSession;

/* Opens the root (key_name may be set before), and reads what is known of the machine there: the addresses, from $COREOS_PUBLIC_IPV4 and so on, else
 * from /etc/environment; and the host name. */
int boot_session_open(const char *root, BootSession *session, Error *error);
void boot_session_close(BootSession *session);
#define _cleanup_boot_session_ _cleanup_(boot_session_close)

/* Reads the user-data, and unpacks it if it is gzip. -ENOENT: no such file. */
int boot_session_read(BootSession *session, const char *file, Error *error);

/* The same from any datasource; and what that knows of the machine besides. */
int boot_session_fetch(BootSession *session, const Datasource *source, Fetch *fetch, Error *error);
int boot_session_fetch_metadata(BootSession *session, const Datasource *source, Fetch *fetch, Error *error);

/* What there is to say of the user-data. */
int boot_session_report(const BootSession *session, Report *report);

/* For -strict: refuses what the report only warns of, and a discovery URL that does not answer. */
int boot_session_check_strict(BootSession *session, Fetch *fetch, Error *error);

/*
 * Sets up the network of the meta-data ahead of the plan, if the user-data needs it before that: a machine without DHCP has
 * none yet. The plan has the same steps, and reports what is wrong with them.
 */
int boot_session_start_network(BootSession *session, const ApplyEvents *events, Error *error);

/* Fetches what #include names. */
int boot_session_include(BootSession *session, Fetch *fetch, Error *error);

#define CLOUD_INIT_USER_DATA "/var/lib/cloud/instance/user-data.txt"

/* Whether cloud-init has run in this boot, whatever it found. */
bool boot_session_follows_cloud_init(const BootSession *session);

/* Leaves to cloud-init what it has applied: if it has run in this boot, or has the same user-data, only Faering's own keys
 * count. */
int boot_session_heed_cloud_init(BootSession *session, Error *error);

/* Whether the disk was copied, by the firmware's UUID ("": not known); makes the plan for what follows from it. */
int boot_session_plan_identity(BootSession *session, const char *uuid, Error *error);

/* Makes session->plan. See boot_plan_make(). */
int boot_session_plan(BootSession *session, const char *workspace, Error *error);

/* Replaces the plan by one that only sets up the network of the meta-data, and with `keys` authorizes its SSH keys. */
int boot_session_plan_keys(BootSession *session, bool keys);

/* Gets the SSH keys that the plan only has an URL of. Those that cannot be had are told in the plan's problems, and left out. */
int boot_session_fetch_keys(BootSession *session, Fetch *fetch, bool retry, Error *error);

/* Carries the plan out with the unit manager of the machine, and notes the outcome in BOOT_STATE_PATH. count->failed also has
 * the plan's own problems. */
int boot_session_apply(BootSession *session, const ApplyEvents *events, void *userdata, ApplyCount *count,
                       Error *error);

/* Goes through the plan and changes nothing: `events` hear what a boot_session_apply() would change. */
int boot_session_look(BootSession *session, const ApplyEvents *events, void *userdata, ApplyCount *count, Error *error);

/* Notes in BOOT_SEARCH_PATH where a source was looked for. */
int boot_session_note_search(BootSession *session, const char *text, Error *error);

/* Notes that the user-data could not be used; `why` is the reason. */
void boot_session_note_refusal(BootSession *session, const Error *why);
