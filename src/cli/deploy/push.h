#pragma once
/* Refuses the deploy of a key that would lose something; app/deploy-key/loss.h decides. Functions return 0, or the exit code. */
#include "app/deploy/checkout.h"
#include "app/deploy/confine.h"
#include "app/deploy/variables.h"

/* All is borrowed. */
typedef struct Push {
        App *app;
        Project *project;
        const Confinement *confinement;
} Push;

/* For every deploy, also a person's, once its draft is final: notes what a later push must not lack. */
int push_note_inputs(Push push);

/* After confinement_check_project(). */
int push_check_draft(Push push);

/* In place of both for a preview: the first look, and then preview_claim(). */
int push_open_preview(Push push, const AppVariables *variables);

/* With confinement_check_version(). `bundles` has the entries of those that are not stored yet, by service. */
int push_check_version(Push push, const json_t *bundles);

/* push-plan.c: warns a person whose deploy uses what the pushes of a key will lack. `stored` has the cluster's variables. */
int push_warn_of_refusals(Push push, const Checkout *checkout, const json_t *stored);

/* After another failure: says so if missing variables may be its cause. Returns `code`. */
int push_explain(Push push, int code);
