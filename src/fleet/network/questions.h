#pragma once
/*
 * How an agent learns that no visitor uses an instance any more. It writes a question into the state of the unit that it has
 * withdrawn. Each machine that runs the entrance takes the instance out of its HAProxy, waits for the requests that are still
 * open there, and then lists the question in its key "finished". docs/formats/entrance.md has the forms. Pure.
 */
#include "fleet/registry/network.h"

/* ---- for the machine that asks ---- */

/* A question about the published ports of an instance. It differs from those of earlier withdrawals. NULL without memory. */
char *question_make(const Registry *registry, const char *address, const UnitNetworking *keys);

/* The ID of a machine that has yet to answer, or NULL. With `question` NULL, it is any machine that would answer. A machine that is
 * away or has an older release is not waited for. */
const char *question_find_awaited(const Registry *registry, const char *question);

/* ---- for the machines that answer ---- */

/* Zeroed is empty. */
typedef struct Questions {
        json_t *asked; /* an object: each question in the mirror → whether this machine's entrance has finished */
} Questions;

void questions_deinit(Questions *questions);

/* Whether an event about the states of that unit, or of any for NULL, calls for questions_follow(). */
bool questions_may_change(const Questions *questions, const Registry *registry, const char *unit);

/* Takes the questions of the mirror over. 1: one of them is new. -ENOMEM. */
int questions_follow(Questions *questions, const Registry *registry);

/* An array of those that are finished here, or of the others. NULL if there are none, and without memory. */
json_t *questions_list(const Questions *questions, bool are_finished);

/* A question that is no longer asked is ignored. */
void questions_note_finished(Questions *questions, const char *question);

/* Whether the key of that machine, which is this one, lacks a finished question. */
bool questions_have_untold_answer(const Questions *questions, const Registry *registry, const char *machine);
