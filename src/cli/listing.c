/* Turns rows into the cells of a Table, which cli/table.c aligns. */
#include "cli/listing.h"

#include "base/json.h"
#include "cli/verb.h"

void cell_put(const Cell *cell, const char *text) {
        (void)buffer_append_string(cell->text, text);
}

static void write_items(const Cell *cell, const char *separator) {
        for (size_t i = 0; i < json_array_size(cell->value); i++)
                (void)buffer_printf(cell->text, "%s%s", i > 0 ? separator : "", json_item(cell->value, i));
}

void cell_write_commas(const Cell *cell) {
        write_items(cell, ",");
}

void cell_write_pairs(const Cell *cell) {
        const char *key;
        json_t *value;

        json_object_foreach (cell->value, key, value)
                (void)buffer_printf(cell->text, "%s%s=%s", buffer_length(cell->text) > 0 ? "," : "", key,
                                    json_as_text(value));
}

void listing_write_cell(const Listing *listing, const Column *column, json_t *row, Buffer *to) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Cell cell = {row, column->key ? json_object_get(row, column->key) : NULL, listing->userdata, &text};
        const char *empty = column->empty ?: listing->empty;

        if (column->write)
                column->write(&cell);
        else if (json_is_integer(cell.value))
                (void)buffer_printf(&text, "%" JSON_INTEGER_FORMAT, json_integer_value(cell.value));
        else if (json_is_array(cell.value))
                write_items(&cell, ", ");
        else
                cell_put(&cell, json_as_text(cell.value));
        (void)buffer_append_string(to, (buffer_length(&text) > 0 ? buffer_string(&text) : empty) ?: "");
}

static int complain_of_memory(void) {
        return cli_fail("faering", "out of memory");
}

int listing_print(const Listing *listing, const json_t *rows) {
        _cleanup_table_ Table table = {.most = listing->most};

        for (const Column *column = listing->columns; column->heading; column++)
                table.columns += !column->is_hidden;
        for (size_t line = 0; line <= json_array_size(rows); line++)
                for (const Column *column = listing->columns; column->heading; column++) {
                        _cleanup_buffer_ Buffer text = BUFFER_INIT;

                        if (column->is_hidden)
                                continue;
                        if (line > 0)
                                listing_write_cell(listing, column, json_array_get(rows, line - 1), &text);
                        if (table_add(&table, line > 0 ? buffer_string(&text) ?: "" : column->heading) < 0)
                                return complain_of_memory();
                }
        if (table.columns > 0)
                table_print(&table, listing->style, !listing->no_legend);
        return CLI_OK;
}

int cli_print_json(const json_t *json, size_t flags) {
        _cleanup_free_ char *text = json_dumps(json, flags);

        if (!text)
                return complain_of_memory();
        (void)puts(text);
        return CLI_OK;
}

int cli_print_json_new(json_t *json, size_t flags) {
        const int code = cli_print_json(json, flags);

        json_decref(json);
        return code;
}
