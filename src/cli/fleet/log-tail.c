/* Reads the end of one unit's log on one machine. journal.c merges and follows logs. */
#include "cli/fleet/log-tail.h"

#include <time.h>

#include "base/json.h"
#include "base/time-text.h"

enum { CONNECT_SEC = 3, ANSWER_SEC = 10, SEARCHED_LINES = 500 /* each restart adds several of systemd */ };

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

void fleet_print_own_lines(FleetGroup *group, const char *unit, const char *machine, unsigned lines) {
        json_auto_t *all = read_lines(group, unit, machine, SEARCHED_LINES, "    ", stderr), *own = json_array();
        json_t *line;
        size_t i;

        json_array_foreach (all, i, line)
                if (!str_equals(json_text(line, "stream"), "note"))
                        (void)json_array_append(own, line);
        print_last(json_array_size(own) > 0 ? own : all, lines, "    ", stderr);
}
