#pragma once
/* Rows of an answer as docker shows them: a table, or what --format makes of each row. */
#include "cli/containers/containers.h"
#include "cli/listing.h"

#define SHOW_LABEL                                                                                                     \
        "Label" /* the field of a row that has its labels, for {{.Label "NAME"}}; it is not shown by itself */

/* The keys of `columns` are the names that templates use; only those show the hidden ones.
 * `rows`: an array of objects that have all fields of `columns`, as texts. `format`: NULL and "table" show the columns; "table TEMPLATE",
 * "json" and templates as docker has them. `header`: the first line has the titles. The exit code. */
int containers_show(const ContainersGroup *group, const Column *columns, json_t *rows, const char *format, bool header);

/* What --format makes of one object. The exit code. */
int containers_show_one(const ContainersGroup *group, json_t *value, const char *format);

/* The members of an object by their names, as docker shows them. A new reference. */
json_t *containers_sort(const json_t *object);

/* "a=b,c=d" of an object's members; the caller frees. NULL without memory. */
char *containers_join_labels(const json_t *labels);
