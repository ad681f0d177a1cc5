/* What the verbs about sealed files share: their command lines, their requests and their listings. */
#include "base/json.h"
#include "cli/files/files.h"
#include "cli/group.h"

/* Megabytes take their time in the store, and a registry may be slow to answer. */
enum { PATIENCE_SEC = 90 };

int files_parse(FleetGroup *group, const FilesUsage *usage, int argc, char **argv, StringList *arguments) {
        const Verb *verb = verb_find(group->verbs, argv[0], false);
        int code;

        if (verb_parse(verb, group->program, usage->options, OPTIONS_GNU, argc, argv, arguments, &code) < 0)
                return code == CLI_OK ? -1 : code;
        if (arguments->length >= usage->least && arguments->length <= usage->most)
                return 0;
        if (usage->most == 0)
                fleet_complain(group, "%s takes no arguments", verb->name);
        else
                fleet_complain(group, "%s needs %s, as in \"%s %s\"", verb->name, verb->arguments, group->program,
                               verb->example);
        return CLI_USAGE;
}

int files_request(FleetGroup *group, const FilesRequest *request, JsonAnswer *ret) {
        _cleanup_free_ char *body = request->body ? json_dumps(request->body, JSON_COMPACT) : NULL;
        _cleanup_json_answer_ JsonAnswer unwanted = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        JsonAnswer *answer = ret ?: &unwanted;
        const char *message;
        int code;

        (void)buffer_printf(&target, "/faering/v1/%s%s", request->resource, request->name ? "/" : "");
        (void)url_encode(&target, URL_SEGMENT, slice_from(request->name ?: ""));
        if (!buffer_string(&target) || (request->body && !body))
                return CLI_FAILED;
        if (group->request_timeout > 0)
                group->request_timeout = max_of(group->request_timeout, PATIENCE_SEC * USEC_PER_SEC);
        code = fleet_request_any(group, request->method, buffer_string(&target), body, answer);
        if (code != 0 || answer->status < 400)
                return code;
        message = json_text(json_object_get(answer->json, "error"), "message");
        if (*message)
                fleet_complain(group, "%s", message);
        else if (strchr(request->name ?: "", '/'))
                fleet_complain(group, "%s: a name cannot contain a slash", request->name);
        else
                fleet_complain(group, "this machine's fleet does not know %s: upgrade it",
                               str_starts_with(request->resource, "entrance") ? "the entrance" : "sealed files");
        return CLI_FAILED;
}

int files_list(FleetGroup *group, const FilesListing *listing, int argc, char **argv) {
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_table_ Table table = {0};
        bool as_json = false, no_legend = false;
        const Option options[] = {{"no-legend", 0, OPTION_SWITCH, NULL, NULL, "omit the header line", &no_legend, NULL},
                                  FLEET_FORM_OPTION(as_json),
                                  {0}};
        const int code =
                files_parse(group, &(FilesUsage){.options = options}, argc, argv, &arguments)
                        ?: files_request(group, &(FilesRequest){.method = "GET", .resource = listing->resource},
                                         &answer);
        json_t *items = json_object_get(answer.json, listing->resource), *item;
        size_t i;

        if (code != 0)
                return max_of(code, 0);
        if (as_json)
                return cli_print_json(json_incref(items));
        table_init(&table, listing->columns);
        for (i = 0; i < listing->columns; i++)
                (void)table_add(&table, listing->header[i]);
        json_array_foreach (items, i, item) {
                listing->add_row(&table, item);
                if (*json_text(item, "problem"))
                        fleet_complain(group, "%s", json_text(item, "problem"));
        }
        table_print(&table, TABLE_SPACES, !no_legend);
        return CLI_OK;
}
