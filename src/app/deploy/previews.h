#pragma once
/*
 * Whose a preview is, and how one comes to be (docs/decisions/previews.md). cli/app/previews.c removes them. Functions return 0,
 * or UI_FAILED after they have said why.
 */
#include "app/deploy/app.h"
#include "app/deploy/variables.h"

/* Each preview has this variable beside those that are stored for its pattern. */
#define PREVIEW_HOST_VARIABLE "FAERING_PREVIEW_HOST"

bool preview_is_of_key(const Head *head, const DeployKey *key);

/* Adds the names of the key's previews whose removal has not begun. */
int preview_list(const App *app, const DeployKey *key, StringList *names);

/* A key for previews opens only its own, and names that have no head. Otherwise this is -ENOKEY. It fails with `error`. */
int preview_confirm_owner(FleetClient *fleet, const DeployKey *key, const char *name, Error *error);

/* The same for app_read(), with any key or none. */
int preview_check_owner(const App *app);

/* Fills the zeroed `variables` with those that a push of the key gives to that preview. As app_variables_load(). */
int preview_load_variables(FleetClient *fleet, const DeployKey *key, const char *name, AppVariables *variables,
                           Error *error);

/* The store's epoch, which a restore or a recovery changes. The caller frees it. */
int preview_read_epoch(const App *app, char **ret);

/* A store that has gone back may have forgotten later pushes, or that an administrator took the preview over. So it does not expire. */
static inline bool preview_is_held(const PreviewMark *mark, const char *epoch) {
        return !str_equals(mark->epoch, epoch);
}

/*
 * Finds the volumes of previews that have expired or are being removed, which nobody needs back. `all` is fleet's answer about
 * volumes. *ret is the caller's object: volume → its preview. Only volumes that are not ready count. It fails with `error`.
 */
int preview_find_ended_volumes(FleetClient *fleet, const json_t *all, json_t **ret, Error *error);

/*
 * For a push, before it builds anything: creates the preview or starts its time anew, and stores `variables` as its own.
 * Without the application's lock, as in a dry run, it only checks that it could.
 */
int preview_claim(App *app, const AppVariables *variables);

/* After app_check_published(): no other application may have a path under the preview's host name. */
int preview_check_host(const App *app);

/* For an administrator's deploy: returns whether the application is a preview. The next write of its head ends that. */
bool preview_take_over(App *app);

/* Appends "expires in 6 days", or else that it is held or being removed. */
void preview_describe_end(const PreviewMark *mark, const char *epoch, Buffer *to);
