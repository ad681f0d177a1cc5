#pragma once
/* `faering entrance`, and what "deploy" needs of the entrance. All of it talks to fleet. */
#include "cli/fleet-group.h"
#include "client/fleet/entrance.h"

/* ---- verbs.c ---- */

extern const Verb entrance_verbs[];
int entrance_group_main(const char *program, int argc, char **argv);

/* ---- change.c ---- */

/* Changes a name in place, as Publish= does it. */
const char *entrance_normalize_host(char *host);

/* For a host that is about to get passthrough: fails, and says what to do, if it has a limit or a password. */
int entrance_check_unlimited(FleetGroup *group, const char *host);

/* ---- dns.c ---- */

/* The arguments of "faering entrance dns". The last three texts may be NULL; `resolvers` has commas between them. */
typedef struct EntranceDns {
        const char *domain, *provider, *env_file, *image, *resolvers;
        json_t *stored; /* variables whose values replace those of the file, and stand in for a missing one; may be NULL */
} EntranceDns;

/* Reads the file, and returns the domain's checked setting, which the caller releases. `error` has no variable's value. */
int entrance_dns_read(const Ui *ui, const EntranceDns *dns, json_t **ret, Error *error);

/* Stores that setting, and asks about the CA's terms if nobody has yet. 0, or the exit code after it has said why. */
int entrance_dns_set(FleetGroup *group, const char *domain, const json_t *setting, bool yes);

/* ---- terms.c ---- */

/* Says on standard error what ordering from this ACME server means. */
void entrance_tell_terms(const char *server);

/* Call it before `hosts` are published; each is HOST or HOST/PATH. If one could get a public certificate and nobody has
 * chosen a CA yet, it names the CA and its terms, and asks. `yes` accepts. Declining is no failure: the local CA then
 * signs. It contacts only fleet. 0, or the exit code after it has said why. */
int entrance_ask_terms(FleetGroup *group, const StringList *hosts, bool yes);
