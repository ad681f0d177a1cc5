#pragma once
/*
 * Makes what the dashboard's page shows out of the facts of monitoring/status/report.h. Pure. It reads three more facts: "heads"
 * and "losses", the answers of /faering/v1/applications and whatif/any-1, and "versions", each application's by its name.
 * data/dashboard/types.js describes the result.
 */
#include <jansson.h>
#include <stdbool.h>

/* NULL without memory. */
json_t *view_make(const json_t *facts);

/* Whether the report has a problem whose end fleet would not announce. */
bool view_has_silent_problem(const json_t *facts, const json_t *view);

/*
 * Puts a new overview into the facts. If a machine has come or gone, its own earlier answers are corrected, since they
 * would contradict fleet. Returns whether the machines should be asked again.
 */
bool view_take_overview(json_t *facts, json_t *overview);

/* The same for the volumes, which may be NULL. A machine that has got its first one was not asked who writes to it. */
bool view_take_volumes(json_t *facts, json_t *volumes);

/* "APP@N" of a version that the facts lack, or NULL. The caller frees it. */
char *view_find_missing_version(const json_t *facts);

/* Puts the answer for that version into the facts. It is not missing afterwards, even if the store has lost it. */
void view_take_version(json_t *facts, const char *name, const json_t *answer);
