/* Reads the end of one unit's log on one machine. journal.c merges and follows logs. */
#include "cli/fleet/log-tail.h"

#include <errno.h>
#include <time.h>

#include "app/report/traces.h"
#include "base/json.h"
#include "base/time-text.h"

enum { CONNECT_SEC = 3, ANSWER_SEC = 10, SEARCHED_LINES = 5000 /* Java writes up to 1,024 frames for each cause */ };

static void print_line(const json_t *line, const char *indent, FILE *to) {
        time_t seconds = (time_t)(json_int(line, "time") / (json_int_t)USEC_PER_SEC);

        (void)fprintf(to, "%s%s ", indent, time_text_local(seconds, "%b %d %T").text);
        /* What a program wrote must not control the reader's terminal. */
        for (const char *c = json_text(line, "text"); *c; c++)
                (void)fputc((unsigned char)*c < ' ' && *c != '\t' ? ' ' : *c, to);
        (void)fputc('\n', to);
}

/* The caller releases the array. NULL after it has said why. */
static json_t *read_lines(FleetGroup *group, const char *unit, const char *machine, unsigned lines, const char *indent,
                          FILE *to) {
        _cleanup_free_ char *base = fleet_unit_target("/faering/v1/logs", unit);
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        HttpCallSpec spec = {
                .url = &group->client.endpoint,
                .connect_timeout = CONNECT_SEC * USEC_PER_SEC,
                .head_timeout = ANSWER_SEC * USEC_PER_SEC,
                .idle_timeout = ANSWER_SEC * USEC_PER_SEC,
        };
        Error error = {"out of memory"};
        Slice rest, text;
        json_t *all;

        (void)buffer_printf(&target, "%s?lines=%u", base ?: "", lines);
        if (machine) {
                (void)buffer_append_string(&target, "&machine=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(machine));
        }
        spec.target = buffer_string(&target);
        if (!base || !spec.target || json_call(&group->client.loop, group->client.http, &spec, &answer, &error) < 0 ||
            answer.status != 200) {
                (void)fprintf(to, "%s(cannot read the log: %s)\n", indent,
                              answer.status ? fleet_answer_message(&answer) : error.text);
                return NULL;
        }
        rest = slice_from(answer.body ?: "");
        all = json_array();
        while (slice_split(&rest, '\n', &text))
                (void)json_array_append_new(all, json_loadb(text.data, text.length, 0, NULL));
        return all;
}

static void print_last(const json_t *lines, size_t count, const char *indent, FILE *to) {
        for (size_t i = json_array_size(lines) - min_of(count, json_array_size(lines)); i < json_array_size(lines); i++)
                print_line(json_array_get(lines, i), indent, to);
}

void fleet_print_log_tail(FleetGroup *group, const char *unit, const char *machine, unsigned lines, const char *indent,
                          FILE *to) {
        json_auto_t *all = read_lines(group, unit, machine, lines, indent, to);

        print_last(all, json_array_size(all), indent, to);
}

/*
 * Appends the program's own lines, and returns how many of them are too old to explain the failure. They may be from the
 * version before. The supervisor's notes lie between the runs, and all times are from the machine's own clock.
 * If no run is recent by this computer's clock, the last one counts, and so do the last `tail` lines.
 */
static size_t take_own_lines(const json_t *all, Usec span, size_t tail, json_t *own) {
        const json_int_t last = json_int(json_array_get(all, json_array_size(all) - 1), "time");
        const json_int_t since = max_of(last, (json_int_t)clock_wall()) - (json_int_t)span;
        bool begins_run = true, is_recent = false;
        size_t i, old = 0;
        json_t *line;

        json_array_foreach (all, i, line) {
                if (str_equals(json_text(line, "stream"), "note")) {
                        begins_run = true;
                        continue;
                }
                if (begins_run && !is_recent) {
                        old = json_array_size(own);
                        is_recent = json_int(line, "time") >= since;
                }
                begins_run = false;
                (void)json_array_append(own, line);
        }
        if (is_recent)
                return old;
        tail = min_of(tail, json_array_size(own));
        return min_of(old, json_array_size(own) - tail);
}

static void print_gap(size_t lines) {
        if (lines > 0)
                (void)fprintf(stderr, "    … %zu more line%s\n", lines, lines == 1 ? "" : "s");
}

static int print_chosen(const json_t *own, size_t first, unsigned tail) {
        const size_t count = json_array_size(own) - first;
        _cleanup_free_ LogLine *lines = calloc(count, sizeof(*lines));
        size_t next = 0; /* the line after the last that was printed */

        if (!lines)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++)
                lines[i].text = json_text(json_array_get(own, first + i), "text");
        if (traces_choose(lines, count, tail) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++) {
                if (!lines[i].is_chosen)
                        continue;
                print_gap(i - next);
                print_line(json_array_get(own, first + i), "    ", stderr);
                next = i + 1;
        }
        print_gap(count - next);
        return 0;
}

void fleet_print_own_lines(FleetGroup *group, const char *unit, const char *machine, unsigned lines, Usec span) {
        json_auto_t *all = read_lines(group, unit, machine, SEARCHED_LINES, "    ", stderr), *own = json_array();
        const size_t old = take_own_lines(all, span, lines, own), count = json_array_size(own);

        if (count == 0 || print_chosen(own, old, lines) < 0)
                print_last(all, lines, "    ", stderr);
}
