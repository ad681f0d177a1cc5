#pragma once
/* The verbs of `faering entrance`. Each gets a FleetGroup. */
#include "cli/entrance/entrance.h"
#include "cli/files/files.h"

/* Like entrance_read(), but it says why it fails. 0 or the exit code. */
int entrance_request_state(FleetGroup *group, JsonAnswer *ret);

int entrance_verb_list(void *group, int argc, char **argv);
int entrance_verb_show(void *group, int argc, char **argv);
int entrance_verb_local_ca(void *group, int argc, char **argv);

int entrance_verb_set(void *group, int argc, char **argv);
int entrance_verb_acme(void *group, int argc, char **argv);
int entrance_verb_renew(void *group, int argc, char **argv);
int entrance_verb_add_cert(void *group, int argc, char **argv);
int entrance_verb_remove_cert(void *group, int argc, char **argv);
int entrance_verb_limit(void *group, int argc, char **argv);
int entrance_verb_password(void *group, int argc, char **argv);
