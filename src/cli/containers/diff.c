/* diff, export, top, history: what a container has changed, its files, its processes; the steps of an image. */
#include <unistd.h>

#include "base/human.h"
#include "base/json.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"

static int get(ContainersGroup *group, const char *kind, const char *name, const char *action, JsonAnswer *ret) {
        _cleanup_free_ char *target = docker_target(kind, name, action);

        return target ? docker_request(group->docker, "GET", target, NULL, ret) : CLI_FAILED;
}

int containers_verb_diff(void *userdata, VerbCall *call) {
        static const char kinds[] = "CAD"; /* changed, added, deleted */
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *change;
        size_t i;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        code = get(userdata, "containers", call->arguments.items[0], "/changes", &answer);
        json_array_foreach (answer.json, i, change) {
                json_int_t kind = json_int(change, "Kind");

                printf("%c %s\n", kind >= 0 && kind < (json_int_t)strlen(kinds) ? kinds[kind] : '?',
                       json_text(change, "Path"));
        }
        return code;
}

int containers_verb_export(void *userdata, VerbCall *call) {
        const ContainersGroup *group = userdata;
        _cleanup_free_ char *path = NULL, *target = NULL;
        const Option options[] = {
                {"output", 'o', OPTION_STRING, "FILE", NULL, "write to a file (default: standard output)", &path, NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if (!path && isatty(STDOUT_FILENO)) {
                cli_complain(group->program, "cowardly refusing to export to a terminal: give --output FILE");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        target = docker_target("containers", call->arguments.items[0], "/export");
        return target ? containers_download(userdata, target, path) : CLI_FAILED;
}

/* ---- top ---- */

enum { TOP_WIDTH = 20 }; /* of a column */

static char *ps_options(const StringList *names) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, action = BUFFER_INIT;

        for (size_t i = 1; i < names->length; i++)
                (void)buffer_printf(&text, "%s%s", i > 1 ? " " : "", names->items[i]);
        (void)buffer_append_string(&action, names->length > 1 ? "/top?ps_args=" : "/top");
        (void)url_encode(&action, URL_SEGMENT, buffer_slice(&text));
        return buffer_steal_string(&action, NULL);
}

int containers_verb_top(void *userdata, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *action = NULL;
        _cleanup_table_ Table table = {0};
        json_t *titles, *row, *cell;
        size_t i, k;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        action = ps_options(&call->arguments);
        code = action ? get(userdata, "containers", call->arguments.items[0], action, &answer) : CLI_FAILED;
        titles = json_object_get(answer.json, "Titles");
        if (code != CLI_OK || json_array_size(titles) == 0)
                return code;
        table_init(&table, json_array_size(titles));
        table.least = TOP_WIDTH;
        json_array_foreach (titles, i, cell)
                (void)table_add(&table, json_as_text(cell));
        json_array_foreach (json_object_get(answer.json, "Processes"), i, row)
                for (k = 0; k < json_array_size(titles); k++)
                        (void)table_add(&table, json_item(row, k));
        table_print(&table, TABLE_WIDE, true);
        return CLI_OK;
}

/* ---- history ---- */

enum { CREATED_BY_SHOWN = 45, ID_SHOWN = 12 };

static json_t *step_fields(const json_t *step, bool whole, bool human) {
        const WallUsec created = (WallUsec)json_int(step, "Created") * (WallUsec)USEC_PER_SEC, now = clock_wall();
        const char *id = json_text(step, "Id"), *by = json_text(step, "CreatedBy");
        _cleanup_buffer_ Buffer since = BUFFER_INIT, size = BUFFER_INIT, command = BUFFER_INIT;
        const json_int_t bytes = json_int(step, "Size");

        if (!whole && str_starts_with(id, "sha256:"))
                id += strlen("sha256:");
        human_duration(now > created ? (Usec)(now - created) : 0, &since);
        (void)buffer_append_string(&since, " ago");
        if (human)
                human_size((uint64_t)bytes, &size);
        else
                (void)buffer_printf(&size, "%lld", (long long)bytes);
        (void)buffer_printf(&command, whole || strlen(by) <= CREATED_BY_SHOWN ? "%s" : "%.44s…", by);
        return json_pack("{s:s#, s:s, s:s, s:s, s:s}", "ID", id,
                         whole ? (int)strlen(id) : (int)min_of(strlen(id), (size_t)ID_SHOWN), "CreatedSince",
                         buffer_string(&since) ?: "", "CreatedBy", buffer_string(&command) ?: "", "Size",
                         buffer_string(&size) ?: "", "Comment", json_text(step, "Comment"));
}

int containers_verb_history(void *userdata, VerbCall *call) {
        static const Column columns[] = {
                {"IMAGE", .key = "ID"},  {"CREATED", .key = "CreatedSince"}, {"CREATED BY", .key = "CreatedBy"},
                {"SIZE", .key = "Size"}, {"COMMENT", .key = "Comment"},      {0}};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *format = NULL;
        bool whole = false, human = true, quiet = false;
        const Option options[] = {
                {"no-trunc", 0, OPTION_SWITCH, NULL, NULL, "print full IDs and commands", &whole, NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "print only IDs", &quiet, NULL},
                {"human", 'H', OPTION_SWITCH, NULL, NULL, "human-readable sizes and times (default: true)", &human,
                 NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.CreatedBy}}, or json",
                 &format, NULL},
                {0},
        };
        json_t *rows, *step;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = get(userdata, "images", call->arguments.items[0], "/history", &answer);
        if (code != CLI_OK)
                return code;
        rows = json_array();
        json_array_foreach (answer.json, i, step)
                (void)json_array_append_new(rows, step_fields(step, whole, human));
        code = containers_show(userdata, columns, rows, quiet ? "{{.ID}}" : format, true);
        json_decref(rows);
        return code;
}
