#pragma once
/* `faering entrance`, and what "deploy" needs of the entrance. All of it talks to fleet. */
#include "cli/fleet-group.h"
#include "fleetclient/entrance.h"

/* ---- verbs.c ---- */

extern const Verb entrance_verbs[];
int entrance_group_main(const char *program, int argc, char **argv);

/* ---- terms.c ---- */

/* Says on standard error what ordering from this ACME server means. */
void entrance_tell_terms(const char *server);

/* Call it before `hosts` are published; each is HOST or HOST/PATH. If one could get a public certificate and nobody has
 * chosen a CA yet, it names the CA and its terms, and asks. `yes` accepts. Declining is no failure: the local CA then
 * signs. It contacts only fleet. 0, or the exit code after it has said why. */
int entrance_ask_terms(FleetGroup *group, const StringList *hosts, bool yes);
