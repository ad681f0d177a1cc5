#pragma once
/* Rows and columns on a terminal. */
#include "base/table.h"

typedef enum TableStyle {
        TABLE_SPACES, /* columns two blanks apart */
        TABLE_WIDE,   /* three, and ten wide at least, as docker has it */
        TABLE_TABS,   /* as Go's tabwriter fills them in fleetctl: tabs to the next multiple of eight */
} TableStyle;

/* `header`: the first row is one; without it that row is left out but counts for no width. */
void table_print(const Table *table, TableStyle style, bool header);
