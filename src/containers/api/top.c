/* GET /containers/ID/top: what ps says of the container's processes; without ps, what /proc does. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "containers/api/handlers.h"
#include "os/file.h"
#include "os/run-program.h"

enum {
        ARGUMENTS_MAX = 32,
        COLUMNS_MAX = 64,
        PS_OUTPUT_MAX = 64 * 1024 * 1024,
};

typedef struct Top {
        uv_work_t work;
        HttpRequest *request; /* NULL: gone */
        PidList pids;
        char *options; /* of ps */
        Buffer output;
        Error error;
        int r;
} Top;

static Top *top_free(Top *top) {
        free(top->options);
        buffer_deinit(&top->output);
        pid_list_deinit(&top->pids);
        free(top);
        return NULL;
}

CLEANUP_DEFINE(Top, top_free)

static void on_gone(HttpRequest *request) {
        ((Top *)http_request_data(request))->request = NULL;
}

/* ---- ps ---- */

/* On a thread of its own. */
static void call_ps(uv_work_t *work) {
        Top *top = work->data;
        const char *argv[ARGUMENTS_MAX + 2] = {"ps"};
        char *rest = top->options, *word;
        size_t n = 1;

        while ((word = strtok_r(NULL, " \t\n", &rest)))
                if (n <= ARGUMENTS_MAX)
                        argv[n++] = word;
        top->r = run_program_output(argv, slice_from(""), PS_OUTPUT_MAX, &top->output, &top->error);
}

/* The next word of a line; the last column takes all that is left of it. */
static Slice next_field(Slice *line, bool last) {
        size_t length = 0;
        Slice field;

        while (line->length > 0 && (line->data[0] == ' ' || line->data[0] == '\t'))
                *line = (Slice){line->data + 1, line->length - 1};
        while (length < line->length && (last || (line->data[length] != ' ' && line->data[length] != '\t')))
                length++;
        field = (Slice){line->data, length};
        *line = (Slice){line->data + length, line->length - length};
        return slice_trim(field);
}

static bool has_pid(const PidList *pids, Slice text) {
        uint64_t pid;

        if (str_parse_u64(text, INT32_MAX, &pid) < 0)
                return false;
        for (size_t i = 0; i < pids->length; i++)
                if (pids->items[i] == (pid_t)pid)
                        return true;
        return false;
}

static void write_row(JsonWriter *json, Slice line, size_t columns, size_t pid_column, const PidList *pids) {
        Slice fields[COLUMNS_MAX];

        for (size_t i = 0; i < columns; i++)
                fields[i] = next_field(&line, i + 1 == columns);
        if (!has_pid(pids, fields[pid_column]))
                return;
        json_begin_array(json);
        for (size_t i = 0; i < columns; i++)
                json_write_string(json, fields[i]);
        json_end_array(json);
}

static int write_table(JsonWriter *json, Slice output, const PidList *pids, Error *error) {
        size_t columns = 0, pid_column = SIZE_MAX;
        Slice line = {0}, title;

        (void)slice_split(&output, '\n', &line);
        json_begin_object(json);
        json_field_array(json, "Titles");
        for (; columns < COLUMNS_MAX && (title = next_field(&line, false)).length > 0; columns++) {
                if (slice_equals(title, slice_from("PID")))
                        pid_column = columns;
                json_write_string(json, title);
        }
        json_end_array(json);
        if (pid_column == SIZE_MAX)
                return error_set(error, -EIO, "Couldn't find PID field in ps output");
        json_field_array(json, "Processes");
        while (output.length > 0 && slice_split(&output, '\n', &line))
                write_row(json, line, columns, pid_column, pids);
        json_end_array(json);
        json_end_object(json);
        return 0;
}

static void on_called(uv_work_t *work, int status) {
        _cleanup_(top_freep) Top *top = work->data;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        int r = status < 0 ? status : top->r;

        if (!top->request)
                return;
        http_request_set_gone(top->request, NULL, false);
        if (r >= 0)
                r = write_table(&json, buffer_slice(&top->output), &top->pids, &top->error);
        if (r < 0)
                api_fail(top->request, 500, top->error.text[0] ? top->error.text : strerror(-r));
        else
                api_respond_json(top->request, 200, &text);
}

/* ---- /proc ---- */

static void write_process(JsonWriter *json, pid_t pid) {
        _cleanup_free_ char *path = str_printf("/proc/%d/cmdline", (int)pid),
                            *stat_path = str_printf("/proc/%d/stat", (int)pid);
        _cleanup_buffer_ Buffer command = BUFFER_INIT, stat = BUFFER_INIT;
        char text[16], state = '?';
        const char *end;
        int parent = 0;

        if (!path || !stat_path || file_read(path, 65536, &command, NULL) < 0 ||
            file_read(stat_path, 4096, &stat, NULL) < 0)
                return; /* it has ended meanwhile */
        end = strrchr(buffer_string(&stat) ?: "", ')');
        if (end)
                (void)sscanf(end + 1, " %c %d", &state, &parent);
        for (size_t i = 0; i + 1 < buffer_length(&command); i++)
                if (buffer_data(&command)[i] == '\0')
                        buffer_data(&command)[i] = ' ';
        json_begin_array(json);
        (void)snprintf(text, sizeof(text), "%d", (int)pid);
        json_write_string(json, slice_from(text));
        (void)snprintf(text, sizeof(text), "%d", parent);
        json_write_string(json, slice_from(text));
        (void)snprintf(text, sizeof(text), "%c", state);
        json_write_string(json, slice_from(text));
        json_write_string(json, slice_from(buffer_string(&command) ?: ""));
        json_end_array(json);
}

static void answer_from_proc(HttpRequest *request, const PidList *pids) {
        static const char *const titles[] = {"PID", "PPID", "STAT", "CMD"};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_array(&json, "Titles");
        for (size_t i = 0; i < ARRAY_SIZE(titles); i++)
                json_write_string(&json, slice_from(titles[i]));
        json_end_array(&json);
        json_field_array(&json, "Processes");
        for (size_t i = 0; i < pids->length; i++)
                write_process(&json, pids->items[i]);
        json_end_array(&json);
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}

/* ---- the request ---- */

static int list_processes(const Container *container, PidList *ret, Error *error) {
        _cleanup_cgroup_ Cgroup group = {0};
        int r;

        if (!container_is_running(container))
                return error_set(error, -EBUSY, "container %s is not running", container->id);
        r = container_group_open(container, &group);
        return r < 0 ? r : cgroup_list_pids(&group, ret);
}

void api_container_top(ContainersApi *api, HttpRequest *request, const char *argument) {
        const Container *container = api_container(api, request, argument);
        _cleanup_free_ char *options = api_query(request, "ps_args");
        _cleanup_(top_freep) Top *top = container ? calloc(1, sizeof(*top)) : NULL;
        Error error = ERROR_NONE;
        int r;

        if (!container)
                return;
        r = top ? list_processes(container, &top->pids, &error) : -ENOMEM;
        if (r >= 0)
                engine_emit(container, "top", NULL, NULL);
        if (r >= 0 && !run_program_is_there("ps")) {
                if (options && options[0])
                        api_fail(request, 500, "options of ps need ps on the engine's machine: install procps");
                else
                        answer_from_proc(request, &top->pids);
                return;
        }
        if (r >= 0) {
                top->request = request;
                top->work.data = top;
                top->options = options && options[0] ? take_ptr(options) : strdup("-ef");
                r = top->options ? uv_queue_work(api->engine->loop, &top->work, call_ps, on_called) : -ENOMEM;
        }
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        http_request_set_data(request, take_ptr(top));
        http_request_set_gone(request, on_gone, false);
}
