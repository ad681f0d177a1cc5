#include "cli/containers/show.h"

#include "base/json.h"
#include "cli/containers/go-types.h"
#include "cli/containers/template.h"

static const char table_word[] = "table";

/* "\t" and "\n" may be written so, as shells pass them on. */
static char *unescape(const char *format) {
        char *text = strdup(format), *to = text;

        for (const char *from = text; from && *from; from++) {
                bool escape = from[0] == '\\' && (from[1] == 't' || from[1] == 'n');

                *to++ = escape ? (from[1] == 't' ? '\t' : '\n') : *from;
                from += escape;
        }
        if (to)
                *to = '\0';
        return text;
}

json_t *containers_sort(const json_t *object) {
        _cleanup_free_ char *text = json_dumps(object, JSON_SORT_KEYS);

        return (text ? json_loads(text, 0, NULL) : NULL) ?: json_object();
}

static int format_one(const ContainersGroup *group, const char *format, json_t *value, Buffer *text) {
        Error error = ERROR_NONE;
        int r;

        if (str_equals(format, "json")) {
                json_auto_t *sorted = containers_sort(value);

                (void)json_object_del(sorted, SHOW_LABEL);
                return template_format("{{json .}}", sorted, text, NULL) < 0 ? CLI_FAILED : CLI_OK;
        }
        go_types_apply(value, !strstr(format, "json"));
        r = template_format(format, value, text, &error);
        if (r >= 0)
                return CLI_OK;
        return cli_fail(group->program, "%s", error.text[0] ? error.text : strerror(-r));
}

int containers_show_one(const ContainersGroup *group, json_t *value, const char *format) {
        _cleanup_free_ char *plain = unescape(format);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int code = plain ? format_one(group, plain, value, &text) : CLI_FAILED;

        if (code == CLI_OK)
                printf("%s\n", buffer_string(&text) ?: "");
        return code;
}

static json_t *titles_of(const Column *columns) {
        json_t *titles = json_object();

        for (; columns->key; columns++)
                (void)json_object_set_new(titles, columns->key, json_string(columns->heading));
        return titles;
}

/* Cells are what tabs part. */
static int add_cells(const ContainersGroup *group, const char *format, json_t *row, Table *table, size_t count) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, cell = {0};
        int code = format_one(group, format, row, &text);

        rest = slice_from(buffer_string(&text) ?: "");
        for (size_t i = 0; code == CLI_OK && i < count; i++) {
                _cleanup_free_ char *one = rest.data && slice_split(&rest, '\t', &cell) ? slice_dup(cell) : strdup("");

                if (!one || table_add(table, one) < 0)
                        code = CLI_FAILED;
        }
        return code;
}

static int print_table(const ContainersGroup *group, const Column *columns, const json_t *rows, const char *format,
                       bool header) {
        _cleanup_table_ Table table;
        json_t *titles = titles_of(columns), *row;
        size_t count = 1, i;
        int code;

        for (const char *at = format; *at; at++)
                count += *at == '\t';
        table_init(&table, count);
        code = add_cells(group, format, titles, &table, count);
        json_decref(titles);
        json_array_foreach ((json_t *)(uintptr_t)rows, i, row)
                if (code == CLI_OK)
                        code = add_cells(group, format, row, &table, count);
        if (code == CLI_OK)
                table_print(&table, TABLE_WIDE, header);
        return code;
}

int containers_show(const ContainersGroup *group, const Column *columns, json_t *rows, const char *format,
                    bool header) {
        _cleanup_free_ char *plain = unescape(format ?: table_word);
        int code = CLI_OK;
        json_t *row;
        size_t i;

        if (!plain)
                return CLI_FAILED;
        if (str_equals(plain, table_word))
                return listing_print(&(Listing){.columns = columns, .style = TABLE_WIDE, .no_legend = !header}, rows);
        if (str_starts_with(plain, table_word))
                return print_table(group, columns, rows,
                                   plain + strlen(table_word) + strspn(plain + strlen(table_word), " "), header);
        json_array_foreach (rows, i, row)
                if (code == CLI_OK)
                        code = containers_show_one(group, row, plain);
        return code;
}

char *containers_join_labels(const json_t *labels) {
        json_auto_t *sorted = containers_sort(labels ?: json_null());
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *key;
        json_t *value;

        json_object_foreach (sorted, key, value)
                (void)buffer_printf(&text, "%s%s=%s", buffer_length(&text) > 0 ? "," : "", key, json_as_text(value));
        return buffer_length(&text) > 0 ? buffer_steal_string(&text, NULL) : strdup("");
}
