#pragma once
/* What the files of this folder share. */
#include "client/context/saved.h"

/* ---- saved.c: the files (docs/formats/cluster-clients.md) ---- */

/* -EINVAL with `error`. CONTEXT_DEFAULT is not a possible name. */
int context_check_name(const char *name, Error *error);

/* The folder of the context with that name, to be freed; "": the folder of all. -ENOENT with `error`: the user has no
 * home. */
int context_find_folder(const char *name, char **ret, Error *error);

/* -ENOENT with `error`: there is none. */
int context_load(const char *name, Context **ret, Error *error);
Context *context_free(Context *context);
CLEANUP_DEFINE(Context, context_free)

int context_list_names(StringList *ret, Error *error);

/* What "use" has chosen; "" if it was never run. */
int context_read_current(char ret[static CONTEXT_NAME_MAX], Error *error);

/* NULL: as if "use" was never run. */
int context_write_current(const char *name, Error *error);

/* To be freed; NULL without memory. */
char *context_path(const Context *context, const char *file);
int context_read_file(const Context *context, const char *file, Buffer *ret, Error *error);
int context_write_file(const Context *context, const char *file, Slice text, Error *error);

/* Saves the login, the machine and the user. */
int context_save(const Context *context, Error *error);

/* Saves `roster` if it differs, and takes it. */
int context_take_roster(Context *context, Roster *roster, Error *error);

/* Checks and saves the certificates and the roster in an answer of "faering cert create --sign" or "--renew". */
int context_take_answer(Context *context, const json_t *answer, Error *error);

/* ---- select.c ---- */

/* The name that is selected; CONTEXT_DEFAULT if none is. */
int context_selected_name(char ret[static CONTEXT_NAME_MAX], Error *error);

/* What has selected it, for a sentence: the option, the variable or the command. */
const char *context_selector(void);

/* ---- probe.c ---- */

typedef struct Findings {
        bool has_leader;      /* the best voter has one */
        bool members_differ;  /* it lists other members than the context remembers */
        bool is_revoked;      /* some voter says so */
        StringList strangers; /* addresses of voters that show another CA, or say that the certificate has expired */
} Findings;

void findings_deinit(Findings *findings);

/* Asks all remembered voters at once with context->tls. Sets context->voter, alive and silence. -ENOMEM. */
int context_probe(Context *context, ContextService service, Findings *ret);

/* ---- remote.c ---- */

/* Runs "faering WORDS…" at a login, with `input`, and reads the JSON object that it prints. What it and ssh say on
 * standard error goes to the user. */
int login_ask(const Login *login, const char *const *words, Slice input, json_t **ret, Error *error);

/* Fetches the next certificate from one of these voters. -EKEYREVOKED with `error`: the cluster refuses that. -EBUSY:
 * it knows the context, but is still replacing its CA. */
int context_renew(Context *context, const StringList *addresses, Error *error);

/* Returns -EKEYREVOKED. */
int context_fail_revoked(const Context *context, Error *error);
