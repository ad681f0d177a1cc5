#pragma once
/*
 * Chooses the edition of each shipped project that a Compose file uses. An application keeps the one that it has, as a tag
 * keeps its image, until the user asks for a newer one. So the cluster keeps the files of each edition that a version names.
 */
#include "app/deploy/app.h"
#include "app/draft/draft.h"
#include "app/model/edition.h"

typedef struct EditionChoice {
        const Edition *edition;
        Edition *fetched;           /* owns `edition` if that has come from the cluster */
        unsigned pinned, installed; /* the numbers of the application's edition and of this release's; 0: none */
        char pinned_digest[APP_DIGEST_TEXT];
} EditionChoice;

/* Zeroed, it gives the installed editions. The cluster is asked only once a file names a shipped project. */
typedef struct Editions {
        FleetClient *fleet; /* borrowed; NULL: the cluster is not asked */
        char *application;
        bool upgrades;          /* --pull */
        const StringList *only; /* borrowed: the services of --only; may be NULL or empty */
        bool has_asked;
        Version *pins; /* the version that runs; may be NULL */
        EditionChoice *choices;
        size_t n_choices, capacity;
} Editions;

void editions_deinit(Editions *editions);

/* Forgets all choices. From now on the editions of this application count. -ENOMEM. */
int editions_set_application(Editions *editions, FleetClient *fleet, const char *application);

/* For ComposeRequest.open_shipped. */
int editions_open(Editions *editions, const char *name, Error *error);

/* Opens all that the application has pinned, and then does without the cluster. Errors come with `error`. */
int editions_open_pinned(Editions *editions, Error *error);

/* The opened edition in which an absolute path of the project lies, and the path in that. NULL: there is none, or no `editions`. */
const Edition *editions_locate(const Editions *editions, const char *path, const char **ret_inside);

/* The files of a pinned edition, which the caller frees. Errors come with `error`. */
int editions_fetch(FleetClient *fleet, const ServiceEdition *pinned, Edition **ret, Error *error);

/* ---- These return 0 or UI_FAILED ---- */

/* Asks whether another command has pinned other editions meanwhile. Then the project must be read again. */
int editions_look_again(Editions *editions, const App *app, bool *ret_have_changed);

/* Stores the edition in the cluster, and notes in the service that it has that one. */
int editions_pin(App *app, const Edition *edition, bool is_built_from, Service *service);

/* The same for all drafted services that come from shipped projects. */
int editions_pin_all(const Editions *editions, App *app, const ComposeProject *project, AppDraft *draft);

/* Removes the application's stored editions that are no keys of `needed`. */
int editions_prune(App *app, const json_t *needed);
