#include "cli/table.h"

#include <stdio.h>

enum { TAB_WIDTH = 8, SPACING = 2, SPACING_WIDE = 3, LEAST_WIDE = 10 };

static void measure_columns(const Table *table, TableStyle style, size_t first) {
        const size_t least = style == TABLE_WIDE ? max_of(table->least, (size_t)LEAST_WIDE) - SPACING_WIDE : 0;

        for (size_t column = 0; column < table->columns; column++)
                table->widths[column] = least;
        for (size_t i = first * table->columns; i < table->cells.length; i++)
                table->widths[i % table->columns] = max_of(table->widths[i % table->columns], str_width(table->cells.items[i]));
}

static void print_padding(TableStyle style, size_t width, size_t used) {
        size_t cell = (width + 1 + TAB_WIDTH - 1) / TAB_WIDTH * TAB_WIDTH;

        if (style != TABLE_TABS) {
                printf("%*s", (int)(width + (style == TABLE_WIDE ? SPACING_WIDE : SPACING) - used), "");
                return;
        }
        for (size_t tabs = (cell - used + TAB_WIDTH - 1) / TAB_WIDTH; tabs > 0; tabs--)
                (void)putchar('\t');
}

void table_print(const Table *table, TableStyle style, bool header) {
        size_t rows = table->cells.length / table->columns, first = header ? 0 : 1;

        if (!table->widths)
                return; /* it is empty */
        measure_columns(table, style, first);
        for (size_t row = first; row < rows; row++) {
                if (table->most > 0 && row - first + 1 >= table->most && row + 1 < rows) {
                        printf("… and %zu more\n", rows - row);
                        return;
                }
                for (size_t column = 0; column < table->columns; column++) {
                        const char *text = table->cells.items[row * table->columns + column];

                        (void)fputs(text, stdout);
                        if (column + 1 < table->columns)
                                print_padding(style, table->widths[column], str_width(text));
                }
                (void)putchar('\n');
        }
}
