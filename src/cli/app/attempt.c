/*
 * A deploy's output comes from many parts, and all of them write to stdout and stderr. So these two are replaced by streams
 * that pass each write on, and remember it.
 */
#include "cli/app/attempt.h"

#include <stdio.h>
#include <stdio_ext.h>
#include <unistd.h>

#include "app/deploy/failures.h"
#include "app/report/tail.h"
#include "base/human.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/listing.h"
#include "cli/verb.h"

static struct {
        FILE *output, *errors; /* the real ones; NULL: nothing is remembered */
        Tail tail;
} attempt;

static ssize_t pass_on(void *real, const char *bytes, size_t length) {
        tail_add(&attempt.tail, (Slice){bytes, length});
        return fwrite(bytes, 1, length, real) == length && fflush(real) == 0 ? (ssize_t)length : 0;
}

/* Without memory, that stream is not remembered. */
static FILE *open_copy(FILE *real, int buffering) {
        FILE *copy = fopencookie(real, "w", (cookie_io_functions_t){.write = pass_on});

        if (!copy)
                return real;
        (void)setvbuf(copy, NULL, buffering, 0);
        return copy;
}

bool attempt_begin(void) {
        if (attempt.output)
                return false;
        attempt.output = stdout;
        attempt.errors = stderr;
        attempt.tail = (Tail){0};
        stdout = open_copy(attempt.output, __flbf(stdout) || isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF);
        stderr = open_copy(attempt.errors, __flbf(stderr) ? _IOLBF : _IONBF);
        return true;
}

static void restore(FILE **stream, FILE *real) {
        FILE *copy = *stream;

        *stream = real;
        if (copy != real)
                (void)fclose(copy); /* the real one has noted any failure */
}

void attempt_forget(void) {
        if (!attempt.output)
                return;
        restore(&stdout, take_ptr(attempt.output));
        restore(&stderr, take_ptr(attempt.errors));
}

/* Only the removal of an application removes its failures, so one that does not exist must get none. */
static bool exists(const App *app) {
        _cleanup_head_ Head head = {0};

        return app_load_head(app->fleet, app->name, &head, &(Error){0}) >= 0 && !head.is_removed;
}

void attempt_record(const App *app, ChangeVerb verb, const Version *version, const Commit *commit) {
        _cleanup_buffer_ Buffer output = BUFFER_INIT;
        _cleanup_free_ char *user = app_user(app);
        Failure failure = {.time = clock_wall(),
                           .by = user,
                           .verb = change_verb_name(verb),
                           .version = version_number(version),
                           .commit = *commit};
        Error error = ERROR_NONE;

        attempt_forget();
        tail_write(&attempt.tail, &output);
        failure.output = text_of(&output);
        app->fleet->outage = 0; /* the command may have failed for just that */
        if (exists(app) && app_failures_add(app->fleet, app->name, &failure, &error) < 0)
                ui_complain(app->ui, "warning: this failure is missing in \"faering app versions %s --failed\": %s",
                            app->name, error.text);
}

/* ---- the list ---- */

static json_t *make_row(const json_t *record) {
        const Commit commit = commit_read(record);
        json_auto_t *row =
                json_pack("{s:I, s:s, s:s, s:I, s:s}", "time", json_int(record, "usec") / (json_int_t)USEC_PER_SEC,
                          "by", json_text(record, "by"), "verb", json_text(record, "verb"), "version",
                          json_int(record, "version"), "output", json_text(record, "output"));

        return row && commit_write(&commit, row) == 0 ? take_ptr(row) : NULL;
}

static void print_row(const json_t *row) {
        const json_int_t age = max_of(clock_wall() / (WallUsec)USEC_PER_SEC - json_int(row, "time"), (json_int_t)0);
        const Commit commit = commit_read(row);
        _cleanup_buffer_ Buffer heading = BUFFER_INIT;
        Slice rest = slice_from(json_text(row, "output")), line;

        (void)buffer_printf(&heading, "A %s by %s has failed (age: ", json_text(row, "verb"), json_text(row, "by"));
        human_duration((Usec)age * USEC_PER_SEC, &heading);
        if (json_int(row, "version") > 0)
                (void)buffer_printf(&heading, ", version %lld", (long long)json_int(row, "version"));
        if (*commit.id || *commit.subject)
                (void)buffer_append_string(&heading, ", ");
        commit_describe(&commit, &heading);
        printf("%s):\n", text_of(&heading));
        while (slice_split(&rest, '\n', &line) && line.length > 0)
                printf("    %.*s\n", (int)line.length, line.data);
}

int attempts_print(const App *app, bool as_json) {
        json_auto_t *records = NULL, *rows = json_array();
        Error error = ERROR_NONE;
        const json_t *item;
        size_t i;

        if (app->key && app->key->is_read_only)
                return ui_fail(app->ui, "the key %s is read-only, and the output of a deploy may have secrets",
                               app->key->name);
        if (app_failures_load(app->fleet, app->name, &records, &error) < 0)
                return ui_fail(app->ui, "the failed deploys are sealed, and cannot be read: %s", error.text);
        json_array_foreach (records, i, item)
                if (json_array_append_new(rows, make_row(item)) < 0)
                        return app_out_of_memory(app);
        if (as_json)
                return cli_print_json(rows, JSON_INDENT(2));
        if (json_array_size(rows) == 0)
                printf("%s has no failed deploys.\n", app->name);
        json_array_foreach (rows, i, item) {
                printf("%s", i > 0 ? "\n" : "");
                print_row(item);
        }
        return CLI_OK;
}
