#pragma once
/* Puts into words what a lost machine would cost an application, for the status and for whatif alike. */
#include <jansson.h>
#include <stdbool.h>

/*
 * `cost` is one of the "applications" of a loss. The result is a copy with the texts "time" and "data", or NULL without
 * memory. The daemon has assumed that the majority holds; without it nothing moves or recovers.
 */
json_t *costs_describe(const json_t *cost, bool keeps_majority);
