#pragma once
/* What git knows about the folder of a project. Functions return 0 or UI_FAILED. */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

typedef struct Checkout {
        const char *directory; /* borrowed from the project; NULL for the archive of a deploy key */
        Origin origin;
        Commit commit;
        int64_t newest; /* when the code in the folder last changed, in seconds since 1970 */
} Checkout;

void checkout_deinit(Checkout *checkout);

/* "HOST:/PATH", as an Origin has it. The caller frees it. NULL without memory. */
char *checkout_name_folder(const char *directory);

/* Fills the zeroed `checkout`. Without git or without a repository, it knows only the folder. */
int checkout_read(const App *app, const Project *project, Checkout *checkout);

/* The same for the archive of a deploy key, which comes from no folder. The gate has noted its commit. */
int checkout_read_archive(const App *app, Checkout *checkout);

/* Fails if the application is that of another project. Otherwise it notes the project in the head, without writing that. */
int checkout_claim(App *app, const Project *project, const Checkout *checkout);

/* Whether the current commit has that file or folder, whose path is relative to the project's folder. */
bool checkout_has_file(const Checkout *checkout, const char *path);

/* How a checkout stands to a commit. */
typedef enum Kinship {
        KINSHIP_UNKNOWN,
        KINSHIP_CONTAINS, /* it has the commit in its history */
        KINSHIP_LACKS,    /* it has not, as on another branch or after a rebase */
        KINSHIP_OLDER,    /* it lacks the commit, and its own is an earlier one */
} Kinship;

Kinship checkout_compare(const Checkout *checkout, const Commit *commit);
