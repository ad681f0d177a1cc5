#pragma once
/* What git knows about the folder of a project. Functions return 0 or UI_FAILED. */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

typedef struct Checkout {
        const char *directory; /* borrowed from the project */
        Origin origin;
        char *commit; /* NULL: there is none */
} Checkout;

void checkout_deinit(Checkout *checkout);

/* "HOST:/PATH", as an Origin has it. The caller frees it. NULL without memory. */
char *checkout_name_folder(const char *directory);

/* Fills the zeroed `checkout`. Without git or without a repository, it knows only the folder. */
int checkout_read(const App *app, const Project *project, Checkout *checkout);

/* Fails if the application is that of another project. Otherwise it notes the project in the head, without writing that. */
int checkout_claim(App *app, const Project *project, const Checkout *checkout);

/* Whether the current commit has that file or folder, whose path is relative to the project's folder. */
bool checkout_has_file(const Checkout *checkout, const char *path);

/* Whether it is certain that the checkout does not have that commit in its history. */
bool checkout_lacks(const Checkout *checkout, const char *commit);
