/* Collects the cells of a table. */
#include "base/table.h"

#include <errno.h>
#include <stdlib.h>

void table_init(Table *table, size_t columns) {
        *table = (Table){.columns = columns};
}

void table_deinit(Table *table) {
        string_list_deinit(&table->cells);
        free(table->widths);
        table->widths = NULL;
}

int table_add(Table *table, const char *text) {
        if (!table->widths)
                table->widths = calloc(table->columns, sizeof(*table->widths));
        return table->widths ? string_list_add(&table->cells, text) : -ENOMEM;
}
