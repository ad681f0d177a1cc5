#pragma once
/* The verbs of `faering entrance`. Each gets a FleetGroup. */
#include "cli/entrance/entrance.h"
#include "cli/files-request.h"

/* Like entrance_read(), but it says why it fails. 0 or the exit code. */
int entrance_request_state(FleetGroup *group, JsonAnswer *ret);

VerbRun entrance_verb_list;
VerbRun entrance_verb_show;
VerbRun entrance_verb_local_ca;
VerbRun entrance_verb_logs;

VerbRun entrance_verb_set;
VerbRun entrance_verb_address;
VerbRun entrance_verb_acme;
VerbRun entrance_verb_dns;
VerbRun entrance_verb_renew;
VerbRun entrance_verb_add_cert;
VerbRun entrance_verb_remove_cert;
VerbRun entrance_verb_redirect;
VerbRun entrance_verb_limit;
VerbRun entrance_verb_password;
