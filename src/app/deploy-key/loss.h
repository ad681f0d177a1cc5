#pragma once
/*
 * Decides whether a push would lose something that nobody has meant to remove: because its archive lacks a file or a
 * variable, or because a remembered option no longer fits. A person sees that in the plan, but a push has no reader. Pure.
 *
 * The checks add each loss to `refusals`, with its cure. They return 0 or -ENOMEM.
 */
#include "app/deploy-key/refusals.h"
#include "app/draft/diff.h"
#include "app/draft/draft.h"
#include "app/model/application.h"

/* All is borrowed. */
typedef struct LossCheck {
        const Application *app;
        const Version *granted; /* may be NULL */
        const Version *wanted;
        AppInput input;            /* that it was drafted from */
        const char *archive;       /* the folder */
        const StringList *staying; /* as in KeyCheck */
        KeyRefusals *refusals;
} LossCheck;

/* Whether the deploy itself has brought this variable, and a setting depends on it. */
bool loss_is_brought(const ComposeInput *input);

/* For every deploy: notes in the drafted service what a later push must not lack. -ENOMEM. */
int loss_note_inputs(const ComposeProject *project, const AppOptions *options, InputsAuthor author, Service *service);

/* The first look, before the head forgets an option: published names, and the files of secrets and configs. */
int loss_check_draft(const LossCheck *check);

/* Whether the wanted service takes the place of the running one: by its name, or perhaps because that was renamed. */
bool loss_is_successor(const LossCheck *check, const Service *running, const Service *wanted);

/* For each such pair. A service with a new name also comes with a zeroed `running`. */
int loss_check_service(const LossCheck *check, AppSide running, AppSide wanted);

/* The last look: services that vanish, and the options for scaling and copies. */
int loss_check_version(const LossCheck *check);

/* Lists the variables that had a value for the running version, and have none now. They may explain another failure. -ENOMEM. */
int loss_list_unset(const LossCheck *check, StringList *names);
