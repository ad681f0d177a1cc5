/* Finds the containers of a unit in the engine's files, and reads their logs as one. */
#include "fleet/api/instance-log.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/array.h"
#include "base/json.h"
#include "containers/log/kept-logs.h"
#include "containers/shim/engine-files.h"
#include "containers/shim/log-file.h"
#include "containers/shim/protocol.h"
#include "fleet/unit/app-names.h"
#include "os/folder.h"

enum { JOINED_MAX = 1 << 20 }; /* a longer line comes in pieces */

struct InstanceSource {
        WallUsec created;
        char *directory;
        bool has_log;
        LogReader reader; /* its directory is -1 unless it is open */
};

/* ---- finding ---- */

static bool is_of_unit(const InstanceLog *log, const char *container) {
        _cleanup_free_ char *app = strndup(container, strcspn(container, "."));
        AppName unit;

        return app && app_unit_of_container(app, container, &unit) && str_equals(unit.text, log->unit);
}

static bool is_new(const InstanceLog *log, WallUsec created) {
        for (size_t i = 0; i < log->n_sources; i++)
                if (log->sources[i].created == created)
                        return false;
        return true;
}

/* Takes `directory`. */
static int add_source(InstanceLog *log, WallUsec created, char *directory, bool has_log) {
        if (!directory || array_reserve(&log->sources, &log->capacity, log->n_sources + 1) < 0) {
                free(directory);
                return -ENOMEM;
        }
        log->sources[log->n_sources++] = (InstanceSource){
                .created = created, .directory = directory, .has_log = has_log, .reader.directory = -1};
        return 0;
}

static int add_present(void *userdata, const char *id, _unused_ int folder, json_t *record) {
        const json_t *labels = json_object_get(json_object_get(record, "Config"), "Labels");
        const json_t *settings = json_object_get(json_object_get(record, "HostConfig"), "LogConfig");
        _cleanup_free_ char *place = NULL;
        InstanceLog *log = userdata;

        if (!*json_text(labels, APPLICATION_LABEL) || !is_of_unit(log, json_text(record, "Name")) ||
            !is_new(log, json_int(record, "Created")))
                return 0;
        place = str_printf("containers/%s", id);
        return add_source(log, json_int(record, "Created"), place ? engine_files_path(place) : NULL,
                          !str_equals(json_text(settings, "Type"), "none"));
}

static int add_kept(InstanceLog *log, const char *folder) {
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(folder, "", &names, NULL);

        for (size_t i = 0; r >= 0 && i < names.length; i++) {
                _cleanup_free_ char *file = str_printf("%s/%s/" SHIM_LOG, folder, names.items[i]);
                KeptLog kept;

                if (file && kept_log_parse(names.items[i], &kept) && is_of_unit(log, kept.container) &&
                    is_new(log, kept.created))
                        r = add_source(log, kept.created, str_printf("%s/%s", folder, names.items[i]),
                                       access(file, F_OK) == 0);
        }
        return r;
}

static int add_sources(InstanceLog *log, Error *error) {
        _cleanup_free_ char *folder = strchr(log->unit, '@') ? engine_files_path(KEPT_LOGS_FOLDER) : NULL;
        int r;

        if (log->folder && log->n_sources == 0)
                return add_source(log, 0, strdup(log->folder), true);
        if (!folder)
                return 0;
        r = add_kept(log, folder);
        if (r >= 0)
                r = engine_files_walk(add_present, log);
        return r < 0 ? error_set_errno(error, r, "cannot look for the logs of its containers") : 0;
}

/* A container that was removed a moment ago has no directory. Its lines then come from the supervisor's log. */
static int open_source(InstanceSource *source, uint64_t tail, Error *error) {
        const int r = source->has_log ? log_reader_open(&source->reader, source->directory, tail, error) : 0;

        source->has_log &= r >= 0;
        return r == -ENOENT ? 0 : r;
}

int instance_log_open(InstanceLog *log, uint64_t tail, Error *error) {
        int result = add_sources(log, error);

        for (log->at = log->n_sources; log->at > 0;) {
                InstanceSource *source = &log->sources[--log->at];
                const int r = open_source(source, tail == UINT64_MAX ? tail : tail - log->in_tail, error);

                result = min_of(result, r);
                log->in_tail += source->reader.in_tail;
                if (log->in_tail == tail || source->created <= log->since)
                        break;
        }
        return result;
}

int instance_log_refresh(InstanceLog *log, Error *error) {
        const size_t known = log->n_sources;
        int result = add_sources(log, error);

        for (size_t i = known; i < log->n_sources; i++) {
                const int r = open_source(&log->sources[i], UINT64_MAX, error);

                result = min_of(result, r);
        }
        return result;
}

void instance_log_close(InstanceLog *log) {
        for (size_t i = 0; i < log->n_sources; i++) {
                log_reader_close(&log->sources[i].reader);
                free(log->sources[i].directory);
        }
        free(log->sources);
        for (size_t i = 0; i < ARRAY_SIZE(log->pieces); i++)
                buffer_deinit(&log->pieces[i]);
}

bool instance_log_covers(const InstanceLog *log, WallUsec at) {
        for (size_t i = log->n_sources; i-- > 0;)
                if (log->sources[i].created <= at)
                        return log->sources[i].has_log && !log->folder;
        return false;
}

/* ---- reading ---- */

static void give(const InstanceLog *log, SupervisorStream stream, Slice text) {
        log->line(log->userdata, &(SupervisorLogLine){.at = log->last, .stream = stream, .text = text});
}

static void give_gap(const InstanceLog *log, uint64_t count, const char *why) {
        _cleanup_free_ char *text = NULL;

        if (count == 0)
                return;
        text = str_printf("%" PRIu64 " %s missing here, because %s", count, count == 1 ? "line is" : "lines are", why);
        give(log, SUPERVISOR_STREAM_GAP, slice_from(text ?: why));
}

static void give_pieces(InstanceLog *log, bool is_error) {
        Slice text = buffer_text(&log->pieces[is_error]);

        if (text.length == 0)
                return;
        text.length -= text.data[text.length - 1] == '\n';
        give(log, is_error ? SUPERVISOR_STREAM_ERROR : SUPERVISOR_STREAM_OUTPUT, text);
        buffer_clear(&log->pieces[is_error]);
}

static void on_entry(void *userdata, Slice line) {
        InstanceLog *log = userdata;
        LogReader *reader = &log->sources[log->at].reader;
        const uint64_t missing = reader->missing;
        json_auto_t *json = NULL;
        LogEntry entry;

        reader->missing = 0;
        log->n_read++;
        if (log_entry_parse(line, &json, &entry) < 0) {
                give_gap(log, 1, "the container's log is damaged");
                return;
        }
        if (entry.at < log->since)
                return;
        log->last = min_of(entry.at, log->until);
        if (log->sources[log->at].created <= log->until)
                give_gap(log, missing,
                         log->folder ? "the log has a limited size"
                                     : "the container's log has a limited size (max-size and max-file of \"logging\")");
        if (entry.at > log->until)
                return;
        give_gap(log, entry.lost,
                 log->folder ? "the log could not be written, as when the disk is full"
                             : "the container's log could not be written, as when the disk is full");
        (void)buffer_append(&log->pieces[entry.is_error], entry.text.data, entry.text.length);
        if (entry.text.length < LOG_PIECE_MAX || entry.text.data[entry.text.length - 1] == '\n' ||
            buffer_length(&log->pieces[entry.is_error]) >= JOINED_MAX)
                give_pieces(log, entry.is_error);
}

int instance_log_step(InstanceLog *log) {
        LogReader *reader = log->at < log->n_sources ? &log->sources[log->at].reader : NULL;
        const int r = reader && reader->directory >= 0 ? log_reader_step(reader, on_entry, log) : 0;

        if (r != 0 || log->at + 1 >= log->n_sources)
                return r;
        give_pieces(log, false);
        give_pieces(log, true);
        log_reader_close(reader);
        log->at++;
        return 1;
}
