#pragma once
/* Prints rows of JSON objects: for people as a table of columns, for programs as JSON. */
#include <jansson.h>

#include "base/buffer.h"
#include "cli/table.h"

typedef struct Cell {
        json_t *row;
        json_t *value;        /* the row's member that the column names, or NULL */
        const void *userdata; /* of the listing */
        Buffer *text;         /* to append to */
} Cell;

typedef struct Column {
        const char *heading;             /* NULL ends the columns */
        const char *key;                 /* a member of the row: a text, an integer or an array of texts */
        void (*write)(const Cell *cell); /* NULL: the member is shown as it is */
        const char *empty;               /* stands for an empty cell; NULL: as in the listing */
        bool is_hidden;
} Column;

typedef struct Listing {
        const Column *columns;
        TableStyle style;
        bool no_legend;
        const char *empty; /* stands for an empty cell; NULL: nothing */
        size_t most;       /* lines that there is room for; 0: all */
        const void *userdata;
} Listing;

/* `rows` is an array of objects. Returns the exit code. */
int listing_print(const Listing *listing, const json_t *rows);

/* Appends one cell. */
void listing_write_cell(const Listing *listing, const Column *column, json_t *row, Buffer *to);

/* For Column.write. */
void cell_put(const Cell *cell, const char *text);
void cell_write_commas(const Cell *cell); /* an array as a,b */
void cell_write_pairs(const Cell *cell);  /* an object as a=1,b=2 */

/* Prints the value and a line end. `flags` are jansson's: scripts rely on each command's style. Returns the exit code. */
int cli_print_json(const json_t *json, size_t flags);

/* The same, and it takes the reference. `json` is NULL without memory. */
int cli_print_json_new(json_t *json, size_t flags);
