#pragma once
/* The keys of [X-Fleet] that applications are made of, but for Volume=. docs/units.md says what they mean. */

#include "fleet/unit/fleet-options.h"

#define UNIT_WORDS_MAX 4096 /* values of each of Together=, MachineName=, Files=, Needs= and CopyTo= */
#define FILES_NAME_MAX 200
#define PATH_OR_EMPTY " or-empty" /* may follow the path in NeedsPath= */

/* Takes one value of one of these keys, whose specifiers are replaced, into `requirements`. An invalid value is noted in
 * requirements->fault. -ENOMEM. */
int application_key_read(const char *key, const char *value, UnitRequirements *requirements);
bool application_key_is_known(const char *key);

/* The first of these keys that the unit uses, such as "Port="; NULL: none. Older releases must not run such a unit. */
const char *unit_application_key(const UnitRequirements *requirements);
/* The same for the text of a unit file. Cheap for a text without any. 1: it has one. -ENOMEM. */
int unit_text_has_application_keys(Slice text);

/* Reads a text that may be a template's. Leaves `ret` alone if it has no [X-Fleet] section, or cannot be parsed. -ENOMEM. */
int unit_text_requirements(Slice text, UnitRequirements *ret);

/* The first thing in the unit that a leader with 0.3.0 would get wrong, such as "Store="; NULL: there is none. */
const char *unit_new_form(const UnitRequirements *requirements);

/* The first key of the unit that 0.4.0 passes over, such as "SameData="; NULL: there is none. */
const char *unit_newest_key(const UnitRequirements *requirements);

/* Whether a machine with 0.3.0 must not run the unit. */
bool unit_needs_new_agent(const UnitRequirements *requirements);

/* The first of the keys of network-keys.h that the unit uses; NULL: none. */
const char *unit_network_key(const UnitRequirements *requirements);

/* The first key beginning with Copy that is said, such as "CopyEvery="; NULL: none. */
const char *unit_copy_key(const UnitCopying *copying);

typedef enum UnitCopyTime {
        UNIT_COPY_EVERY,
        UNIT_COPY_KEEP,
        UNIT_COPY_PAUSE,
        UNIT_RECOVER_AFTER,
} UnitCopyTime;

/* Parses a value of Mirror=, checks its range, and rounds it up to whole mebibytes. -EINVAL. */
int unit_mirror_size_parse(const char *text, uint64_t *ret, Error *error);

/* Parses a value of CopyEvery=, CopyKeep=, CopyPause= or RecoverAfter=, and checks its range. -EINVAL. */
int unit_copy_time_parse(UnitCopyTime which, const char *text, Usec *ret, Error *error);
/* Checks one value of MachineName= or CopyTo=. -EINVAL. */
int unit_host_name_check(const char *word, Error *error);

/* Whether MachineName= admits a machine of that host name. */
bool machine_names_admit(const StringList *names, const char *hostname);
/* The first port of `a` that collides with one of `b`; NULL: none does. */
const UnitPort *unit_colliding_port(const UnitRequirements *a, const UnitRequirements *b);
