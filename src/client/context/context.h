#pragma once
/*
 * Contexts let a computer outside of a cluster run the commands about it (docs/contexts.md). A context is a folder with
 * a client certificate, the list of the cluster's machines, and a login for ssh. Each command asks all remembered
 * voters at once, and goes on with the best one. On the way the context follows the voters, and renews its certificate.
 */
#include <jansson.h>

#include "base/ui.h"
#include "cluster/system.h"
#include "cluster/tls-files.h"

#define CONTEXT_DEFAULT "default" /* this machine */

enum { CONTEXT_NAME_MAX = 64 };

typedef struct Context Context; /* see saved.h */

/* Hears what a context does on the side, such as renewing its certificate. The program sets it before all else. */
extern Ui context_ui;

/* ---- which context counts (select.c) ---- */

/* Takes --context NAME out of the arguments of "faering", before or after the group. -EINVAL with `error`. */
int context_take_option(int *argc, char **argv, Error *error);

/* The NAME of that option, or NULL. */
const char *context_from_option(void);

/*
 * The context of --context, else of FAERING_CONTEXT, else of "faering context use". The last does not count in a system
 * service on a machine that runs Faering. *ret is NULL for this machine, and otherwise lives as long as the process.
 * An error with `error`: the context does not exist, or cannot be read.
 */
int context_selected(Context **ret, Error *error);

const char *context_name(const Context *context);
bool context_is_read_only(const Context *context);

/* ---- reaching the cluster (reach.c) ---- */

/* A System with which command_status() and the calls for STORE_HERE work; the caller frees it. It is also made if there
 * is no majority, or if no voter answers. -EKEYREVOKED, and errors of the context's own files, with `error`. */
int context_system(Context *context, System **ret, Error *error);

/* The same for the selected context, or else a System for this machine. */
int context_selected_system(System **ret, Error *error);

typedef enum ContextService {
        CONTEXT_STORE,
        CONTEXT_FLEET, /* a voter whose fleet only answers 503 is taken if there is no better one */
        CONTEXT_LOGIN, /* prefers the voter of the context's login */
} ContextService;

/* Sets context->voter and context->tls, and prefers a voter that has a majority. -EHOSTUNREACH, -EKEYREVOKED and others
 * with `error`. */
int context_reach(Context *context, ContextService service, Error *error);

/*
 * For the groups that have options for an endpoint and certificates. `has_endpoint`: the user has given one, which then
 * counts instead of the context. 1: *ret_url, to be freed, and the files of `tls` lead to a voter of the selected
 * context, whose certificate is for AUTHORITY_VOTER_HOST. 0: no context counts.
 */
int context_point(ContextService service, bool has_endpoint, TlsFiles *tls, char **ret_url, Error *error);

/* ---- commands that need the CA's key, over ssh (remote.c) ---- */

/* Runs "faering WORDS…" on a voter that answers, but not on the one whose name or address is `except` (may be NULL).
 * `words` ends with NULL. Returns its exit code; < 0 with `error` if it could not be run, or the context is read-only. */
int context_run(Context *context, const char *const *words, const char *except, Error *error);

/* The same for a command that reads `input` and prints a JSON object, which the caller releases. */
int context_ask(Context *context, const char *const *words, Slice input, json_t **ret, Error *error);
