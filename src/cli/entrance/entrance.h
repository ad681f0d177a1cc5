#pragma once
/* `faering entrance`, and what "deploy", "app ps" and "status" need of the entrance. All of it talks to fleet. */
#include "cli/fleet/fleet.h"

#define ENTRANCE_RESOURCE "/faering/v1/entrance"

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

/* ---- state.c ---- */

/* The answer of GET /faering/v1/entrance (docs/formats/entrance.md), which the caller releases. NULL if this fleet
 * cannot tell: it is older, or a worker without secrets. */
json_t *entrance_read(FleetGroup *group);

/* The state of a host's certificate within that answer, which may be NULL. Borrowed; NULL if it is not known. */
json_t *entrance_certificate(const json_t *entrance, const char *host);

/* Appends a few words for a column, such as "Let's Encrypt, until 2027-03-01" or "local CA; the order failed". The
 * certificate may be NULL. Its member "problem", if it has one, is a sentence that says why and what to do. */
void entrance_describe_certificate(const json_t *certificate, Buffer *to);

/* Appends a time of the answer as a day, in UTC. */
void entrance_format_day(const json_t *seconds, Buffer *to);
