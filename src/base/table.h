#pragma once
/* Rows and columns of texts, which cli/table.h prints. A table owns copies of its cells. */
#include "base/str.h"

typedef struct Table {
        size_t columns;
        StringList cells; /* row after row */
        size_t *widths;   /* of the columns, while it is printed; NULL: no cells */
        size_t most;      /* lines that there is room for; 0: all */
        size_t least;     /* width of a column, with the blanks after it; 0: as the style has it */
} Table;

void table_init(Table *table, size_t columns);
void table_deinit(Table *table);
#define _cleanup_table_ _cleanup_(table_deinit)

/* Adds the next cell. -ENOMEM. */
int table_add(Table *table, const char *text);
