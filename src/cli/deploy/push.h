#pragma once
/*
 * Leads the deploy of a key through its checks, and refuses it with one list: what the key may not do, the images that it may
 * not use, and what the push would lose. app/deploy-key decides. Functions return 0, or the exit code.
 */
#include "app/deploy/checkout.h"
#include "app/deploy/confine.h"
#include "app/deploy/images.h"
#include "app/deploy/variables.h"

/* All is borrowed. */
typedef struct Push {
        App *app;
        Project *project;
        Confinement *confinement;
        const ImageWishes *images;
} Push;

/* For every deploy, also a person's, once its draft is final: notes what a later push must not lack. */
int push_note_inputs(Push push);

/* The first look, after confinement_read(). */
int push_check_draft(Push push);

/* In place of that for a preview: the first look, and then preview_claim(). */
int push_open_preview(Push push, const AppVariables *variables);

/* With confinement_check_version(). `bundles` has the entries of those that are not stored yet, by service. */
int push_check_version(Push push, const json_t *bundles);

/* push-plan.c: warns a person whose deploy uses what the pushes of a key will lack. `stored` has the cluster's variables. */
int push_warn_of_refusals(Push push, const Checkout *checkout, const json_t *stored);

/* The same for the variables that the script collects for a key. Returns 0 or -ENOMEM. */
int push_warn_of_own_variables(const Ui *ui, const ComposeProject *project, const Checkout *checkout,
                               const json_t *stored);

/* After the draft has failed: says the refusals if there are any, and whether missing variables may be the cause. Returns `code`. */
int push_explain(Push push, int code);
