/* journal: what units wrote, wherever they run: one stream of each unit and machine, put together by time. */
#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "base/array.h"
#include "base/json.h"
#include "base/time-text.h"
#include "cli/fleet/journal.h"
#include "client/fleet/names.h"

enum {
        LINES_DEFAULT = 10,
        LINES_MAX = 100000, /* that a daemon gives without a span */
        EARLIER_MAX = 128, /* streams; beyond, only the machines are read where units are now */
        HELD_MAX = 200000, /* lines that wait for their turn */
        WINDOW_MSEC = 200, /* while following: lines that come together are put in order */
        CONNECT_MSEC = 3000,
        HEAD_MSEC = 10000,    /* the daemon asked another machine's, which has less */
        SILENCE_MSEC = 15000, /* it says so when there is nothing to say */
        EARLIER_MSEC = 1000, /* machines where the unit may have been are not waited for longer */
};

/* ---- lines ---- */

static int compare_lines(const void *a, const void *b) {
        const JournalLine *x = a, *y = b;

        if (x->time != y->time)
                return x->time < y->time ? -1 : 1;
        return x->number < y->number ? -1 : x->number > y->number;
}

/* It may hold NUL. */
static Slice text_of(const JournalLine *line) {
        return (Slice){json_text(line->json, "text"), json_string_length(json_object_get(line->json, "text"))};
}

static void print_text(const JournalLine *line) {
        (void)fwrite(text_of(line).data, 1, text_of(line).length, stdout);
        printf("\n");
}

static void print_json(const JournalLine *line) {
        const char *machine = line->stream->machine;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_i64(&json, "time", line->time); /* microseconds */
        json_field_string(&json, "unit", line->stream->unit);
        json_field_string(&json, "machine", machine);
        json_field_string(&json, "machineName", fleet_machine_label(machine).text);
        json_field_i64(&json, "pid", json_integer_value(json_object_get(line->json, "pid")));
        json_field_slice(&json, "text", text_of(line));
        json_end_object(&json);
        printf("%s\n", buffer_string(&text) ?: "");
}

static void print_line(JournalForm form, const JournalLine *line) {
        time_t seconds = (time_t)(line->time / (json_int_t)USEC_PER_SEC);
        json_int_t pid = json_integer_value(json_object_get(line->json, "pid"));

        if (form == JOURNAL_JSON || form == JOURNAL_CAT) {
                if (form == JOURNAL_JSON)
                        print_json(line);
                else
                        print_text(line);
                return;
        }
        printf("%s %s", time_text_local(seconds, form == JOURNAL_ISO ? "%FT%T%z" : "%b %d %T").text, line->stream->unit);
        if (line->stream->names_machine)
                printf(" on %s", fleet_machine_label(line->stream->machine).text);
        if (pid > 0) /* otherwise it is the supervisor that says it */
                printf("[%" JSON_INTEGER_FORMAT "]", pid);
        printf(": ");
        print_text(line);
}

int journal_set_form(void *target, const char *value, Error *error) {
        static const char *const forms[] = {[JOURNAL_SHORT] = "short", [JOURNAL_ISO] = "short-iso", [JOURNAL_CAT] = "cat", [JOURNAL_JSON] = "json"};

        for (size_t i = 0; i < ARRAY_SIZE(forms); i++)
                if (str_equals(value, forms[i])) {
                        *(JournalForm *)target = (JournalForm)i;
                        return 0;
                }
        return error_set(error, -EINVAL, "unknown output format \"%s\": use short, short-iso, cat or json", value);
}

/* Each machine has given as many as are wanted of the unit: the newest of all are shown. */
static void drop_surplus(Journal *journal) {
        size_t n_kept = 0;

        if (journal->n_held > 1)
                qsort(journal->held, journal->n_held, sizeof(*journal->held), compare_lines);
        for (size_t i = 0; i < journal->n_streams; i++)
                journal->streams[i]->shown = 0;
        for (size_t i = journal->n_held; i > 0; i--) {
                JournalLine *line = &journal->held[i - 1];
                JournalStream *stream = line->stream->current ?: line->stream;

                line->surplus = !journal->has_old_lines && (stream->has_earlier || journal->filter) &&
                                !json_flag(line->json, "gap") && stream->shown++ >= journal->lines;
                /* A gap before the oldest line that is shown concerns nobody. */
                line->surplus |= stream->shown > journal->lines && json_flag(line->json, "gap") && !journal->has_old_lines;
        }
        for (size_t i = 0; i < journal->n_held; i++)
                if (journal->held[i].surplus)
                        json_decref(journal->held[i].json);
                else
                        journal->held[n_kept++] = journal->held[i];
        journal->n_held = n_kept;
}

static void print_held(Journal *journal) {
        drop_surplus(journal);
        for (size_t i = 0; i < journal->n_held; i++) {
                print_line(journal->form, &journal->held[i]);
                json_decref(journal->held[i].json);
        }
        journal->n_held = 0;
        cli_flush();
}

static void on_window(uv_timer_t *timer) {
        print_held(timer->data);
}

/* Whether the line was not there before, in an earlier call of the stream. */
static bool is_new(JournalStream *stream, json_int_t time) {
        Journal *journal = stream->journal;

        if (stream->resumes && time > stream->skip)
                fleet_complain(journal->group, "lines of %s on %s may be missing: its log was out of reach for a while", stream->unit,
                               fleet_machine_label(stream->machine).text);
        stream->resumes = false;
        if (stream->skip > 0 && (time < stream->skip || (time == stream->skip && stream->n_skip > 0))) {
                stream->n_skip -= time == stream->skip;
                return false;
        }
        stream->skip = 0; /* the machine's clock may be set back */
        stream->n_last = time == stream->last ? stream->n_last + 1 : 1;
        if (stream->last == 0 && !stream->has_span) /* the last N lines may begin among many of one time */
                stream->n_last = SIZE_MAX / 2;
        stream->last = time;
        return true;
}

/* The filter is applied here, because an older daemon knows none, and because a pattern can take any time. */
static bool is_wanted(JournalStream *stream, const JournalLine *line) {
        const LogFilter *filter = stream->journal->filter;

        stream->n_lines++;
        stream->reaches_back |= filter && line->time < filter->since;
        return is_new(stream, line->time) &&
               (!filter || (log_filter_has_time(filter, line->time) &&
                            (json_flag(line->json, "gap") || log_filter_has_text(filter, text_of(line)))));
}

/* Takes `json`. */
static void hold_line(JournalStream *stream, json_t *json) {
        Journal *journal = stream->journal;
        const JournalLine line = {stream, json, json_int(json, "time"), journal->numbered++, false};

        stream->has_span |= json_flag(json, "span");
        if (json_flag(json, "span") || !is_wanted(stream, &line) ||
            array_reserve(&journal->held, &journal->capacity, journal->n_held + 1) < 0) {
                json_decref(json);
                return;
        }
        journal->held[journal->n_held++] = line;
        if (journal->n_held == HELD_MAX) {
                drop_surplus(journal);
                if (journal->n_held > HELD_MAX / 4 * 3)
                        print_held(journal);
        }
        if (journal->follow && !uv_is_active((uv_handle_t *)&journal->window))
                (void)uv_timer_start(&journal->window, on_window, WINDOW_MSEC, 0);
}

/* ---- streams ---- */

static void on_head(HttpCall *call) {
        JournalStream *stream = http_call_userdata(call);

        if (http_call_status(call) != 200)
                return;
        stream->failed = false;
        (stream->current ?: stream)->found = true;
}

static void on_body(HttpCall *call, Slice bytes) {
        JournalStream *stream = http_call_userdata(call);

        if (http_call_status(call) != 200) {
                (void)buffer_append(&stream->line, bytes.data, bytes.length);
                return;
        }
        for (size_t i = 0; i < bytes.length; i++) {
                json_t *line;

                if (bytes.data[i] != '\n') {
                        (void)buffer_append_byte(&stream->line, bytes.data[i]);
                        continue;
                }
                if (buffer_length(&stream->line) == 0) { /* the daemon's sign of life */
                        stream->has_settled = true;
                        cli_flush(); /* ends the program if nobody reads any more */
                        continue;
                }
                line = json_loadb(buffer_data(&stream->line), buffer_length(&stream->line), JSON_ALLOW_NUL, NULL);
                if (line)
                        hold_line(stream, line);
                buffer_clear(&stream->line);
        }
}

/* With what the others have written before it, so that nobody takes the silence for an end of these. */
static void complain(const JournalStream *stream, const char *why) {
        FleetGroup *group = stream->journal->group;

        print_held(stream->journal);
        if (stream->names_machine)
                fleet_complain(group, "cannot read the log of %s on machine %.8s...: "
                                      "%s", stream->unit, stream->machine, why);
        else
                fleet_complain(group, "cannot read the log of %s: %s", stream->unit, why);
}

/* Says so once the last machine has denied to have a log of the unit. */
static void check_found(JournalStream *first) {
        Journal *journal = first->journal;

        for (size_t i = 0; i < journal->n_streams; i++)
                if (!journal->streams[i]->done && (journal->streams[i]->current ?: journal->streams[i]) == first)
                        return;
        if (first->found)
                return;
        fleet_complain_no_unit(journal->group, first->unit, "does not exist.");
        journal->has_unknown = true;
}

static void end_stream(JournalStream *stream) {
        stream->journal->n_open -= stream->call != NULL;
        stream->call = NULL;
        stream->done = true;
        stream->due = 0;
        buffer_clear(&stream->line);
        if (stream->former)
                check_found(stream->current ?: stream);
}

void journal_close_stream(JournalStream *stream) {
        if (stream->call)
                http_call_cancel(stream->call);
        end_stream(stream);
}

/* Release 0.3.0 gives only the last lines. */
static void check_span(JournalStream *stream) {
        if (!stream->journal->filter || stream->journal->has_old_lines || stream->has_span || stream->reaches_back ||
            stream->n_lines < LINES_MAX)
                return;
        stream->failed = true;
        fleet_complain(stream->journal->group,
                       "only the last %d lines of %s on %s were searched, because that machine or the one that this command "
                       "talks to runs an older release. Upgrade it",
                       LINES_MAX, stream->unit, fleet_machine_label(stream->machine).text);
}

/* A search must not look complete if a machine, where the unit may have been, has not taken part. */
static void note_unsearched(JournalStream *stream, const char *why) {
        if (!stream->journal->filter || stream->failed)
                return;
        stream->failed = true;
        fleet_complain(stream->journal->group, "cannot search %s for earlier lines of %s: %s",
                       fleet_machine_label(stream->machine).text, stream->unit, why);
}

static void on_done(HttpCall *call, int r, const Error *error) {
        JournalStream *stream = http_call_userdata(call);
        const unsigned status = r < 0 ? 0 : http_call_status(call);
        json_auto_t *body = r < 0 ? NULL : json_loads(buffer_string(&stream->line) ?: "", 0, NULL);
        const char *message = json_text(json_object_get(body, "error"), "message");
        const char *cause = fleet_answer_cause(&(JsonAnswer){.json = body});
        _cleanup_free_ char *away = NULL;

        end_stream(stream);
        stream->is_hopeless = status == 400 || status == 403 || str_equals(cause, FLEET_CAUSE_NOT_SERVED);
        if (status == 200)
                check_span(stream);
        else if ((stream->current || stream->former) && status != 404 && !stream->is_hopeless &&
                 !str_ends_with(message, "HTTP status 404")) /* so daemons of all releases pass on that a log is unknown */
                note_unsearched(stream, r < 0 ? error->text : message);
        /* With `current` or `former`, the unit was never there, or that daemon tells nobody. A failure that lasts is told once. */
        if (status == 200 || stream->current || stream->former || stream->failed)
                return;
        stream->failed = true;
        if (!stream->journal->machine && str_equals(cause, FLEET_CAUSE_NO_MACHINE))
                away = str_printf("the log is on machine %s, which is away", stream->machine);
        complain(stream, r < 0 ? error->text : away ?: *message ? message : "no log found");
}

static const HttpCallOps stream_ops = {.head = on_head, .body = on_body, .done = on_done};

static int open_stream(JournalStream *stream) {
        Journal *journal = stream->journal;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        HttpCallSpec spec = {
                .url = &journal->group->client.endpoint,
                .connect_timeout = CONNECT_MSEC * USEC_PER_MSEC,
                .head_timeout = HEAD_MSEC * USEC_PER_MSEC,
                .idle_timeout = SILENCE_MSEC * USEC_PER_MSEC,
        };

        (void)buffer_append_string(&target, "/faering/v1/logs/");
        (void)url_encode(&target, URL_SEGMENT, slice_from(stream->unit));
        (void)buffer_printf(&target, "?lines=%" PRIu64 "%s", stream->lines, journal->follow ? "&follow=true" : "");
        if (journal->filter)
                (void)buffer_printf(&target, "&since=%" PRId64 "&until=%" PRId64,
                                    max_of(journal->filter->since, (WallUsec)stream->skip), journal->filter->until);
        else if (stream->skip > 0)
                (void)buffer_printf(&target, "&since=%" JSON_INTEGER_FORMAT, stream->skip);
        (void)buffer_append_string(&target, "&machine=");
        (void)url_encode(&target, URL_SEGMENT, slice_from(stream->machine));
        spec.target = buffer_string(&target);
        if (!spec.target || http_client_call(journal->group->client.http, &spec, &stream_ops, stream, &stream->call) < 0)
                return CLI_FAILED;
        journal->n_open++;
        return 0;
}

int journal_open_streams(Journal *journal) {
        _cleanup_buffer_ Buffer left_out = BUFFER_INIT;

        for (size_t i = 0; i < journal->n_streams; i++) {
                JournalStream *stream = journal->streams[i];

                if (stream->done || stream->call)
                        continue;
                if (journal->n_open < JOURNAL_STREAMS_MAX && open_stream(stream) != 0)
                        return CLI_FAILED;
                if (!stream->call && journal->follow && !stream->is_left_out)
                        (void)buffer_printf(&left_out, "%s%s on %s", buffer_length(&left_out) > 0 ? ", " : "", stream->unit,
                                            fleet_machine_label(stream->machine).text);
                stream->is_left_out = !stream->call;
        }
        if (buffer_length(&left_out) > 0)
                fleet_complain(journal->group, "too many logs at once (limit: %d); name fewer units. These are followed only when "
                                               "others end: %s", JOURNAL_STREAMS_MAX, buffer_string(&left_out) ?: "");
        return 0;
}

JournalStream *journal_add_stream(Journal *journal, const char *unit, const char *machine, bool names_machine) {
        JournalStream *stream;

        if (array_reserve(&journal->streams, &journal->capacity_streams, journal->n_streams + 1) < 0 || !(stream = malloc(sizeof(*stream))))
                return NULL;
        *stream = (JournalStream){
                .journal = journal, .unit = strdup(unit), .machine = strdup(machine), .names_machine = names_machine,
                .lines = journal->filter ? LINES_MAX : journal->lines};
        journal->streams[journal->n_streams++] = stream;
        return stream->unit && stream->machine ? stream : NULL;
}

/* A unit that was destroyed or unloaded may have left its log on any machine. `exists`: it is no error if none has one. */
static int add_former(Journal *journal, const char *name, bool exists) {
        JournalStream *first = NULL;
        json_auto_t *machines = NULL;
        int code = fleet_list(journal->group, "machines", "machines", &machines);

        for (size_t i = 0; i < json_array_size(machines) && (i == 0 || journal->n_streams < EARLIER_MAX); i++) {
                JournalStream *stream = journal_add_stream(journal, name, json_text(json_array_get(machines, i), "id"), true);

                if (!stream)
                        return CLI_FAILED;
                stream->former = true;
                stream->current = first;
                first = first ?: stream;
                first->has_earlier = !journal->follow;
                first->found = exists;
        }
        return code;
}

/* One for each machine that has told of it. */
static int add_global(Journal *journal, const char *unit) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = fleet_ask_of(journal->group, "/faering/v1/states", unit, &answer);
        json_t *state;
        size_t i;

        json_array_foreach (json_object_get(answer.json, "states"), i, state)
                if (!journal_add_stream(journal, unit, json_text(state, "machine"), true))
                        return CLI_FAILED;
        if (code != 0 || json_array_size(json_object_get(answer.json, "states")) > 0)
                return code;
        (void)fprintf(stderr, "%s is not running on any machine\n", unit);
        return journal->follow ? 0 : add_former(journal, unit, true);
}

/* What it wrote before it moved: why it has ended there is what people look for. */
static int add_earlier(Journal *journal, JournalStream *current) {
        json_auto_t *machines = NULL;
        int code = journal->n_streams < EARLIER_MAX ? fleet_list(journal->group, "machines", "machines", &machines) : 0;

        for (size_t i = 0; i < json_array_size(machines) && journal->n_streams < EARLIER_MAX; i++) {
                const char *id = json_text(json_array_get(machines, i), "id");
                JournalStream *stream;

                if (str_equals(id, current->machine))
                        continue;
                stream = journal_add_stream(journal, current->unit, id, true);
                if (!stream)
                        return CLI_FAILED;
                stream->current = current;
                current->has_earlier = true;
        }
        return code;
}

/* The whole ID for a name, or for the beginning of one ID. What is neither is left for the daemon to refuse. */
static const char *find_machine(const char *wanted) {
        const StringList *ids = &fleet_names()->ids;
        const char *found = NULL;

        for (size_t i = 0; i < ids->length; i++)
                if (str_starts_with(ids->items[i], wanted))
                        found = found ? wanted : ids->items[i];
        return machine_names_find_id(fleet_names(), wanted) ?: found ?: wanted;
}

/* `unit` is NULL if the cluster lacks it. */
static int add_unit(Journal *journal, const char *name, json_t *unit) {
        const char *machine = journal->machine ? find_machine(journal->machine) : json_text(unit, "machineID");
        const bool is_global = unit && fleet_unit_is_global(unit);
        JournalStream *stream;

        if (json_object_get(journal->named, name))
                return 0;
        if (unit && json_object_set_new(journal->named, name, json_boolean(is_global)) < 0)
                return CLI_FAILED;
        if (!journal->machine && (is_global || !*machine))
                return is_global ? add_global(journal, name) : add_former(journal, name, unit);
        stream = journal_add_stream(journal, name, machine, false);
        if (!stream)
                return CLI_FAILED;
        stream->former = !unit;
        return journal->machine || journal->follow ? 0 : add_earlier(journal, stream);
}

/* The cluster can have instances without their template. */
static int add_instances(Journal *journal, const char *name, json_t *template) {
        json_auto_t *units = NULL;
        int code = fleet_list(journal->group, "units", "units", &units);

        for (size_t i = 0; code == 0 && i < json_array_size(units); i++) {
                json_t *unit = json_array_get(units, i);

                if (!fleet_is_instance_of(json_text(unit, "name"), name))
                        continue;
                template = template ?: unit;
                code = add_unit(journal, json_text(unit, "name"), unit);
        }
        if (code != 0 || !template)
                return code ?: add_unit(journal, name, NULL);
        return json_object_set_new(journal->named, name, json_boolean(fleet_unit_is_global(template))) < 0 ? CLI_FAILED : 0;
}

static int add_argument(Journal *journal, const char *argument) {
        _cleanup_free_ char *name = NULL;
        json_auto_t *unit = NULL;
        Error error = ERROR_NONE;
        int code;

        if (unit_name_mangle(argument, &name, &error) < 0)
                return fleet_refuse(journal->group, "%s", error.text);
        code = fleet_get_unit(journal->group, name, &unit);
        if (code != 0)
                return code;
        return unit_name_split(slice_from(name)).kind == UNIT_NAME_TEMPLATE ? add_instances(journal, name, unit) : add_unit(journal, name, unit);
}

/* ---- all ---- */

static bool is_over(const Journal *journal, bool earlier_too) {
        for (size_t i = 0; i < journal->n_streams; i++)
                if (!journal->streams[i]->done && (earlier_too || !journal->streams[i]->current || journal->streams[i]->former))
                        return false;
        return true;
}

static void on_late(uv_timer_t *timer) {
        Journal *journal = timer->data;

        for (size_t i = 0; i < journal->n_streams; i++) {
                JournalStream *stream = journal->streams[i];

                if (stream->current && !stream->done && !(stream->call && http_call_status(stream->call) == 200))
                        journal_close_stream(stream);
        }
}

static int read_to_end(Journal *journal) {
        while (!is_over(journal, true)) {
                if (journal_open_streams(journal) != 0)
                        return CLI_FAILED;
                if (!journal->filter && is_over(journal, false) && !uv_is_active((uv_handle_t *)&journal->alarm))
                        (void)uv_timer_start(&journal->alarm, on_late, EARLIER_MSEC, 0);
                (void)uv_run(&journal->group->client.loop, UV_RUN_ONCE);
        }
        return 0;
}

static void stream_free(JournalStream *stream) {
        if (stream->call)
                http_call_cancel(stream->call);
        free(stream->unit);
        free(stream->machine);
        buffer_deinit(&stream->line);
        free(stream);
}

/* The last lines that pass a filter are known only when all machines have answered. So those are read first. */
static int follow_after_old_lines(Journal *journal) {
        if (read_to_end(journal) != 0)
                return CLI_FAILED;
        print_held(journal);
        journal->follow = journal->has_old_lines = true;
        for (size_t i = 0; i < journal->n_streams; i++)
                journal->streams[i]->found = !journal->streams[i]->failed;
        return journal_follow(journal);
}

int journal_print(Journal *journal, const StringList *units) {
        const bool follows_later = journal->follow && journal->filter;
        int code = 0;

        journal->follow &= !follows_later;
        journal->named = json_object();
        (void)uv_timer_init(&journal->group->client.loop, &journal->window);
        (void)uv_timer_init(&journal->group->client.loop, &journal->alarm);
        journal->window.data = journal->alarm.data = journal;
        for (size_t i = 0; code == 0 && i < units->length; i++)
                code = add_argument(journal, units->items[i]);
        if (code == 0 && follows_later)
                code = follow_after_old_lines(journal);
        else if (code == 0)
                code = journal->follow && !journal->machine && (journal->wants || json_object_size(journal->named) > 0)
                               ? journal_follow(journal)
                               : read_to_end(journal);
        print_held(journal);
        for (size_t i = 0; i < journal->n_streams; i++) {
                if (journal->has_unknown || journal->streams[i]->failed)
                        code = CLI_FAILED;
                stream_free(journal->streams[i]);
        }
        free(journal->streams);
        free(journal->held);
        json_decref(journal->named);
        uv_close((uv_handle_t *)&journal->window, NULL);
        uv_close((uv_handle_t *)&journal->alarm, NULL);
        (void)uv_run(&journal->group->client.loop, UV_RUN_NOWAIT);
        return code;
}

int fleet_verb_journal(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        Journal journal = {.group = group, .lines = LINES_DEFAULT};
        _cleanup_free_ char *machine = NULL;
        uint64_t unused = 0;
        bool unused_switch = false;
        const Option options[] = {
                {"lines", 'n', OPTION_U64, "N", NULL, "show the last N lines of each log (default: "
                                                      "10)", &journal.lines, NULL},
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "follow the logs until interrupted", &journal.follow,
                 NULL},
                {"retry", 0, OPTION_SWITCH, NULL, NULL, group->old ? NULL : "follow, and go on even when all logs have broken off", &journal.retries, NULL},
                {"f", 0, OPTION_SWITCH, NULL, NULL, NULL, &journal.follow, NULL},
                {"machine", 'm', OPTION_STRING, "ID", NULL, "only the log from this machine (default: all)",
                 &machine, NULL},
                {"output", 'o', OPTION_CALL, "FORM", NULL, "output format: short, short-iso, cat or "
                                                           "json", &journal.form, journal_set_form},
                {"ssh-port", 0, OPTION_U64, NULL, NULL, NULL, &unused, NULL},
                {"sudo", 0, OPTION_SWITCH, NULL, NULL, NULL, &unused_switch, NULL},
                {0},
        };

        call->verb = verb_find(fleet_verbs, "journal", false); /* also for "logs", whose help is the same */
        if (!verb_read(call, options))
                return call->exit_code;
        journal.follow |= journal.retries;
        journal.machine = machine;
        return journal_print(&journal, &call->arguments);
}
