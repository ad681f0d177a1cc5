/* ps, port, inspect */
#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "base/human.h"
#include "base/json.h"
#include "base/time-text.h"
#include "cli/containers/containers.h"
#include "cli/containers/ports.h"
#include "cli/containers/show.h"
#include "cli/containers/template.h"

enum { ID_SHOWN = 12, COMMAND_SHOWN = 20 };

/* ---- filters ---- */

/* --filter NAME=VALUE … as the API wants them: {"name":{"value":true}} */
int containers_add_filters(const StringList *filters, Buffer *target, Error *error) {
        json_t *root = json_object();
        _cleanup_free_ char *text = NULL;

        for (size_t i = 0; i < filters->length; i++) {
                _cleanup_free_ char *name = strdup(filters->items[i]);
                char *equals = name ? strchr(name, '=') : NULL;

                if (!equals) {
                        json_decref(root);
                        return error_set(error, -EINVAL, "--filter \"%s\" is not NAME=VALUE", filters->items[i]);
                }
                *equals = '\0';
                if (!json_object_get(root, name))
                        (void)json_object_set_new(root, name, json_object());
                (void)json_object_set_new(json_object_get(root, name), equals + 1, json_true());
        }
        text = filters->length ? json_dumps(root, JSON_COMPACT) : NULL;
        json_decref(root);
        if (text) {
                (void)buffer_append_string(target, "&filters=");
                (void)url_encode(target, URL_SEGMENT, slice_from(text));
        }
        return 0;
}

/* ---- cells ---- */

/* As docker, it shows further names only with --no-trunc. */
static void append_names(json_t *row, bool whole, Buffer *to) {
        json_t *names = json_object_get(row, "Names"), *name;
        size_t i;

        json_array_foreach(names, i, name) {
                const char *text = json_string_value(name) ?: "";

                (void)buffer_printf(to, "%s%s", i > 0 ? "," : "", text[0] == '/' ? text + 1 : text);
                if (!whole)
                        return;
        }
}

static void append_command(json_t *row, bool whole, Buffer *to) {
        const char *command = json_text(row, "Command");
        json_auto_t *shown =
                whole || !command[template_prefix_length(command, COMMAND_SHOWN)]
                        ? json_string(command)
                        : json_sprintf("%.*s…", (int)template_prefix_length(command, COMMAND_SHOWN - 1), command);
        _cleanup_free_ char *quoted = json_dumps(shown, JSON_ENCODE_ANY);

        (void)buffer_append_string(to, quoted ?: "");
}

static void append_created(json_t *row, Buffer *to) {
        WallUsec created = (WallUsec)json_integer_value(json_object_get(row, "Created")) * (WallUsec)USEC_PER_SEC,
                 now = clock_wall();

        human_duration(now > created ? (Usec)(now - created) : 0, to);
        (void)buffer_append_string(to, " ago");
}

/* One that is known by its id alone is shown as containers are. */
static const char *image_text(const json_t *row, bool whole, char room[static ID_SHOWN + 1]) {
        const char *image = json_text(row, "Image");

        if (whole || !str_starts_with(image, "sha256:"))
                return image;
        (void)snprintf(room, ID_SHOWN + 1, "%s", image + strlen("sha256:"));
        return room;
}

static const Column columns[] = {{"CONTAINER ID", .key = "ID"},
                                 {"IMAGE", .key = "Image"},
                                 {"COMMAND", .key = "Command"},
                                 {"CREATED", .key = "RunningFor"},
                                 {"STATUS", .key = "Status"},
                                 {"PORTS", .key = "Ports"},
                                 {"NAMES", .key = "Names"},
                                 {"CREATED AT", .key = "CreatedAt", .is_hidden = true},
                                 {"STATE", .key = "State", .is_hidden = true},
                                 {"LABELS", .key = "Labels", .is_hidden = true},
                                 {"LABEL", .key = SHOW_LABEL, .is_hidden = true},
                                 {"LOCAL VOLUMES", .key = "LocalVolumes", .is_hidden = true},
                                 {"MOUNTS", .key = "Mounts", .is_hidden = true},
                                 {"NETWORKS", .key = "Networks", .is_hidden = true},
                                 {"SIZE", .key = "Size", .is_hidden = true},
                                 {0}};

static void append_mounts(json_t *row, Buffer *to) {
        json_t *mounts = json_object_get(row, "Mounts"), *mount;
        size_t i;

        json_array_foreach(mounts, i, mount)
                (void)buffer_printf(to, "%s%s", i > 0 ? "," : "", *json_text(mount, "Name") ? json_text(mount, "Name") : json_text(mount, "Source"));
}

static void append_networks(json_t *row, Buffer *to) {
        const char *name;
        json_t *network;

        json_object_foreach(json_object_get(json_object_get(row, "NetworkSettings"), "Networks"), name, network)
                (void)buffer_printf(to, "%s%s", buffer_length(to) > 0 ? "," : "", name);
}

static void append_sizes(json_t *row, Buffer *to) {
        if (!json_object_get(row, "SizeRootFs"))
                return;
        human_size((uint64_t)json_integer_value(json_object_get(row, "SizeRw")), to);
        (void)buffer_append_string(to, " (virtual ");
        human_size((uint64_t)json_integer_value(json_object_get(row, "SizeRootFs")), to);
        (void)buffer_append_byte(to, ')');
}

static size_t count_volumes(json_t *mounts) {
        size_t count = 0, i;
        json_t *mount;

        json_array_foreach(mounts, i, mount)
                count += str_equals(json_text(mount, "Type"), "volume");
        return count;
}

/* What the table shows, and templates may name. */
static json_t *row_fields(json_t *row, bool whole) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT, ports = BUFFER_INIT, created = BUFFER_INIT, command = BUFFER_INIT, mounts = BUFFER_INIT,
                                networks = BUFFER_INIT, sizes = BUFFER_INIT;
        _cleanup_free_ char *labels = containers_join_labels(json_object_get(row, "Labels")),
                            *volumes = str_printf("%zu", count_volumes(json_object_get(row, "Mounts")));
        const TimeText at = time_text_local(json_int(row, "Created"), "%F %T %z %Z");
        char image[ID_SHOWN + 1];

        append_names(row, whole, &names);
        containers_format_ports(json_object_get(row, "Ports"), &ports);
        append_created(row, &created);
        append_command(row, whole, &command);
        append_mounts(row, &mounts);
        append_networks(row, &networks);
        append_sizes(row, &sizes);
        return json_pack("{s:s#, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:O}", "ID", json_text(row, "Id"),
                         whole ? (int)strlen(json_text(row, "Id")) : ID_SHOWN, "Image", image_text(row, whole, image), "Command",
                         buffer_string(&command) ?: "", "Names", buffer_string(&names) ?: "", "Ports", buffer_string(&ports) ?: "",
                         "RunningFor", buffer_string(&created) ?: "", "Status", json_text(row, "Status"), "State", json_text(row, "State"),
                         "Labels", labels ?: "", "CreatedAt", at.text, "Mounts", buffer_string(&mounts) ?: "", "Networks",
                         buffer_string(&networks) ?: "", "Size", buffer_string(&sizes) ?: "0B", "LocalVolumes", volumes ?: "", SHOW_LABEL,
                         json_object_get(row, "Labels") ?: json_null());
}

static int print_rows(const ContainersGroup *group, json_t *list, const char *format, bool whole, bool header, bool sizes) {
        Column shown[ARRAY_SIZE(columns)];
        json_t *rows = json_array(), *row;
        size_t i;
        int code;

        memcpy(shown, columns, sizeof(columns));
        for (i = 0; shown[i].key; i++)
                if (sizes && str_equals(shown[i].key, "Size"))
                        shown[i].is_hidden = false;
        json_array_foreach(list, i, row)
                (void)json_array_append_new(rows, row_fields(row, whole));
        code = containers_show(group, shown, rows, format, header);
        json_decref(rows);
        return code;
}

int containers_verb_ps(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool all = false, quiet = false, whole = false, no_header = false, last = false, sizes = false;
        _cleanup_free_ char *format = NULL, *output = NULL;
        _cleanup_string_list_ StringList filters = {0};
        uint64_t count = 0;
        const Option options[] = {
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "include stopped containers", &all, NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "print only IDs", &quiet, NULL},
                {"no-trunc", 0, OPTION_SWITCH, NULL, NULL, "print full IDs and commands", &whole, NULL},
                {"filter", 'f', OPTION_LIST, "NAME=VALUE", NULL, "filter by id, name, status, label or ancestor",
                 &filters, NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Names}} or "
                                                               "json", &format, NULL},
                {"output", 'o', OPTION_STRING, "FORM", NULL, "table (default) or json", &output, NULL},
                {"last", 'n', OPTION_U64, "N", NULL, "show only the N newest", &count, NULL},
                {"latest", 'l', OPTION_SWITCH, NULL, NULL, "show only the newest", &last, NULL},
                {"size", 's', OPTION_SWITCH, NULL, NULL, "show sizes on disk", &sizes, NULL},
                VERB_LEGEND_OPTION(no_header),
                {0},
        };
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        json_t *row;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        count = last ? 1 : count;
        sizes = sizes || (format && strstr(format, ".Size"));
        (void)buffer_printf(&target, "/containers/json?all=%d&size=%d", all || count > 0, sizes);
        if (count > 0)
                (void)buffer_printf(&target, "&limit=%llu", (unsigned long long)count);
        if (containers_add_filters(&filters, &target, &error) < 0) {
                cli_complain(group->program, "%s", error.text);
                return CONTAINERS_BAD_ARGUMENTS;
        }
        code = buffer_string(&target) ? docker_request(group->docker, "GET", buffer_string(&target), NULL, &answer)
                                      : CLI_FAILED;
        if (code != 0)
                return code;
        if (output && str_equals(output, "json")) {
                printf("%s\n", answer.body);
        } else if (quiet) {
                json_array_foreach(answer.json, i, row) printf(whole ? "%s\n" : "%.12s\n", json_text(row, "Id"));
        } else {
                return print_rows(group, answer.json, format, whole, !no_header, sizes);
        }
        return CLI_OK;
}

/* ---- port ---- */

static int compare_naturally(const void *a, const void *b) {
        return strverscmp(*(char *const *)a, *(char *const *)b);
}

int containers_verb_port(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_string_list_ StringList lines = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *target = NULL, *wanted = NULL;
        json_t *ports, *list, *one;
        const char *name;
        size_t i;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        if (call->arguments.length == 2)
                wanted = str_printf("%s%s", call->arguments.items[1], strchr(call->arguments.items[1], '/') ? "" : "/tcp");
        target = docker_target("containers", call->arguments.items[0], "/json");
        code = target ? docker_request(group->docker, "GET", target, NULL, &answer) : CLI_FAILED;
        if (code != 0)
                return code;
        ports = json_object_get(json_object_get(answer.json, "NetworkSettings"), "Ports");
        json_object_foreach(ports, name, list) json_array_foreach(list, i, one) {
                if (wanted && !str_equals(wanted, name))
                        continue;
                (void)string_list_take(&lines,
                                       str_printf(strchr(json_text(one, "HostIp"), ':') ? "%s%s[%s]:%s" : "%s%s%s:%s",
                                                  wanted ? "" : name, wanted ? "" : " -> ", json_text(one, "HostIp"),
                                                  json_text(one, "HostPort")));
                }
        if (lines.length > 0)
                qsort(lines.items, lines.length, sizeof(*lines.items), compare_naturally);
        for (i = 0; i < lines.length; i++)
                printf("%s\n", lines.items[i]);
        if (wanted && lines.length == 0)
                return cli_fail(group->program, "No public port '%s' published for %s", call->arguments.items[1],
                                call->arguments.items[0]);
        return CLI_OK;
}

/* ---- inspect ---- */

/* A container of that name, else an image, a network or a volume: the first that is there. */
static int inspect_one(ContainersGroup *group, const char *name, const char *type, bool size, json_t **ret) {
        static const char *const kinds[][3] = {{"container", "containers", "/json"},
                                               {"image", "images", "/json"},
                                               {"network", "networks", ""},
                                               {"volume", "volumes", ""}};

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
                _cleanup_free_ char *target =
                        docker_target(kinds[i][1], name, size && i == 0 ? "/json?size=1" : kinds[i][2]);
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error = ERROR_NONE;

                if (type && !str_equals(type, kinds[i][0]))
                        continue;
                if (!target || docker_ask(group->docker, "GET", target, NULL, &answer, &error) < 0)
                        return docker_complain_unreachable(group->docker, &error);
                if (answer.status < 400) {
                        *ret = json_incref(answer.json);
                        return 0;
                }
                if (answer.status != 404 || group->kind)
                        return docker_complain(group->docker, &answer);
        }
        return cli_fail(group->program, "Error: No such %s: %s", type ?: "object", name);
}

static int print_inspected(ContainersGroup *group, json_t *found, const char *format) {
        json_t *one;
        size_t i;

        if (!format || str_equals(format, "json"))
                return cli_print_json(found, format ? JSON_COMPACT : JSON_INDENT(4));
        json_array_foreach (found, i, one) {
                json_auto_t *omitted = json_pack("{s:s, s:s}", "Name", "", "Driver", ""); /* of a bind */
                const json_t *mounts = json_object_get(one, "Mounts");

                for (size_t k = 0; !strstr(format, "json") && k < json_array_size(mounts); k++)
                        (void)json_object_update_missing(json_array_get(mounts, k), omitted);
                if (containers_show_one(group, one, format) != CLI_OK)
                        return CLI_FAILED;
        }
        return CLI_OK;
}

int containers_verb_inspect(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *format = NULL, *type = NULL;
        bool size = false;
        const Option options[] = {
                {"format", 'f', OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.State.Status}} or "
                                                                 "json", &format, NULL},
                {"type", 0, OPTION_STRING, "KIND", NULL, "container, image, network or volume", &type, NULL},
                {"size", 's', OPTION_SWITCH, NULL, NULL, NULL, &size, NULL},
                {0},
        };
        json_auto_t *found = json_array();
        int code, failed = CLI_OK;

        if (!verb_read_options(call, options)) /* it was released without a need for names */
                return call->exit_code;
        for (size_t i = 0; i < call->arguments.length; i++) {
                json_t *one = NULL;

                if (inspect_one(group, call->arguments.items[i], type ?: group->kind, size, &one) == 0)
                        (void)json_array_append_new(found, one);
                else
                        failed = CLI_FAILED;
        }
        code = print_inspected(group, found, format);
        return code != CLI_OK ? code : failed;
}
