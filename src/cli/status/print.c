/* The report as one screen for people. Its texts come from other machines and from units, so control characters are left out. */
#include <ctype.h>
#include <stdio.h>

#include "base/json.h"
#include "cli/event-line.h"
#include "cli/listing.h"
#include "cli/status/print.h"
#include "client/fleet/copies.h"
#include "monitoring/status/amounts.h"

enum { SHOWN_OF_A_KIND = 3 };

static void put_text(const char *text, size_t length) {
        for (size_t i = 0; i < length; i++)
                (void)putchar(iscntrl((unsigned char)text[i]) ? ' ' : text[i]);
}

/* A command in quotes counts as one word, so that it can be copied. */
static size_t measure_word(const char *text) {
        const char *end = *text == '"' ? strchr(text + 1, '"') : NULL;
        const size_t quoted = end ? (size_t)(end - text) : 0;

        return quoted + strcspn(text + quoted, " ");
}

/* Further lines are indented as far as `lead` is long. */
static void print_wrapped(const char *lead, const char *text, size_t width) {
        size_t column = strlen(lead);

        printf("%s", lead);
        for (const char *at = text; *at; at += strspn(at, " ")) {
                const size_t length = measure_word(at);

                if (at != text && width > 0 && column + 1 + length > width) {
                        column = strlen(lead);
                        printf("\n%*s", (int)column, "");
                } else if (at != text) {
                        column++;
                        (void)putchar(' ');
                }
                put_text(at, length);
                column += length;
                at += length;
        }
        (void)putchar('\n');
}

static bool is_consequence(const json_t *problem) {
        return json_object_get(problem, "cause");
}

static json_int_t count_up(json_t *counts, const char *kind) {
        const json_int_t count = json_int(counts, kind) + 1;

        (void)json_object_set_new(counts, kind, json_integer(count));
        return count;
}

/*
 * A hundred failed units must not push the machines off the screen. Consequences are counted apart, so that they hide no
 * problem with another cause. Each illness is shown, since its consequences would otherwise stand below another.
 */
static void print_problems(const json_t *problems, const ReportStyle *style) {
        json_auto_t *own = json_object(), *following = json_object(), *hidden = json_object();
        _cleanup_buffer_ Buffer others = BUFFER_INIT;
        const json_t *problem;
        const char *kind;
        json_t *count;
        size_t i;

        json_array_foreach (problems, i, problem) {
                const bool follows = is_consequence(problem);

                kind = json_text(problem, "kind");
                if (count_up(follows ? following : own, kind) > SHOWN_OF_A_KIND && !style->all &&
                    !str_equals(kind, "ill")) {
                        (void)count_up(hidden, kind);
                        continue;
                }
                print_wrapped(follows ? "  - " : "! ", json_text(problem, "text"), style->width);
                if (*json_text(problem, "next"))
                        print_wrapped(follows ? "    " : "  ", json_text(problem, "next"), style->width);
        }
        json_object_foreach (hidden, kind, count)
                (void)buffer_printf(&others, "%s%lld %s", buffer_length(&others) > 0 ? ", " : "",
                                    json_integer_value(count), kind);
        if (buffer_length(&others) > 0)
                printf("! There are more: %s. \"faering status --all\" shows them.\n", buffer_string(&others) ?: "");
}

static void write_plain(const Cell *cell) {
        const char *text = json_as_text(cell->value);

        for (size_t i = 0; text[i]; i++)
                (void)buffer_append_byte(cell->text, iscntrl((unsigned char)text[i]) ? ' ' : text[i]);
}

static void write_load(const Cell *cell) {
        if (json_is_number(cell->value))
                (void)buffer_printf(cell->text, "%.2f", json_number_value(cell->value));
}

static void write_free(const Cell *cell) {
        if (json_object_get(cell->value, "free"))
                cell_put(cell, amount_of_bytes((uint64_t)json_int(cell->value, "free")).text);
}

static void write_id(const Cell *cell) {
        write_plain(cell);
        buffer_truncate(cell->text, min_of(buffer_length(cell->text), (size_t)8));
}

static void write_metadata(const Cell *cell) {
        _cleanup_buffer_ Buffer pairs = BUFFER_INIT;
        json_auto_t *text = NULL;

        cell_write_pairs(&(Cell){.value = cell->value, .text = &pairs});
        text = json_string(buffer_string(&pairs) ?: "");
        write_plain(&(Cell){.value = text, .text = cell->text});
}

static void write_note(const Cell *cell) {
        if (json_is_true(cell->value))
                cell_put(cell, "only votes");
}

static bool any_only_votes(const json_t *machines) {
        for (size_t i = 0; i < json_array_size(machines); i++)
                if (json_flag(json_array_get(machines, i), "voteOnly"))
                        return true;
        return false;
}

void report_print_machines(const json_t *machines, bool legend, bool is_wide) {
        const Column columns[] = {
                {"MACHINE", .key = "name", .write = write_plain},
                {"ADDRESS", .key = "address", .write = write_plain},
                {"ROLE", .key = "role", .write = write_plain},
                {"STATE", .key = "state", .write = write_plain},
                {"VERSION", .key = "version", .write = write_plain},
                {"UNITS", .key = "units"},
                {"LOAD", .key = "load", .write = write_load},
                {"FREE", .key = "disk", .write = write_free},
                {"ID", .key = "id", .write = write_id, .is_hidden = !is_wide},
                {"METADATA", .key = "metadata", .write = write_metadata, .is_hidden = !is_wide},
                {"NOTE", .key = "voteOnly", .write = write_note, .is_hidden = !any_only_votes(machines)},
                {0},
        };

        (void)listing_print(&(Listing){.columns = columns, .no_legend = !legend, .empty = "-"}, machines);
}

static void print_units(const json_t *report) {
        static const char *const order[] = {"running",  "starting", "failed", "ended",    "unhealthy",
                                            "unplaced", "waiting",  "held",   "finished", "stopped"};
        const json_t *units = json_object_get(report, "units");
        size_t printed = 0;

        if (!json_is_object(units)) {
                printf("Units: not known.\n");
                return;
        }
        printf(json_flag(report, "unitsCurrent") ? "Units:" : "Units, as last known:");
        for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
                const json_int_t count = json_int(units, order[i]);

                if (count > 0)
                        printf("%s %lld %s", printed++ > 0 ? "," : "", count, order[i]);
        }
        printf("%s.\n", printed > 0 ? "" : " none");
}

static void write_machines(const Cell *cell) {
        copies_join(cell->value, cell->text);
}

static void print_costs(const json_t *costs, bool legend) {
        static const Column columns[] = {
                {"APPLICATION", .key = "application", .write = write_plain},
                {"IF LOST", .key = "machines", .write = write_machines},
                {"OUTAGE", .key = "time"},
                {"DATA LOST", .key = "data"},
                {0},
        };

        if (json_array_size(costs) == 0)
                return;
        printf("\n");
        (void)listing_print(&(Listing){.columns = columns, .no_legend = !legend}, costs);
}

static void print_events(const json_t *events, size_t width) {
        if (json_array_size(events) > 0)
                printf("\nLast events (\"faering events\" shows more):\n");
        for (size_t i = 0; i < json_array_size(events); i++) {
                const EventLine line = event_line(json_array_get(events, i));

                print_wrapped(line.lead, line.text, width);
        }
}

void report_print(const json_t *report, const ReportStyle *style) {
        const char *name = json_text(json_object_get(report, "cluster"), "name");
        const json_t *problems = json_object_get(report, "problems"), *note;
        size_t count = 0, i;

        for (i = 0; i < json_array_size(problems); i++)
                count += !is_consequence(json_array_get(problems, i));
        printf(*name ? "Cluster \"%s\"" : "The cluster%s", name);
        if (count == 0)
                printf(" is all right.\n");
        else
                printf(" has %zu problem%s.\n\n", count, count == 1 ? "" : "s");
        print_problems(problems, style);
        if (json_array_size(json_object_get(report, "machines")) > 0) {
                printf("\n");
                report_print_machines(json_object_get(report, "machines"), style->legend, false);
        }
        printf("\n");
        print_units(report);
        json_array_foreach (json_object_get(report, "notes"), i, note)
                print_wrapped("", json_string_value(note), style->width);
        print_costs(json_object_get(report, "costs"), style->legend);
        print_events(json_object_get(report, "events"), style->width);
}
