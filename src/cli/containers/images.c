/* images, tag, rmi, version, info */
#include <stdio.h>
#include <time.h>

#include "base/human.h"
#include "base/json.h"
#include "base/time-text.h"
#include "base/version.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"

/* ---- images ---- */

static const Column columns[] = {{"REPOSITORY", .key = "Repository"}, {"TAG", .key = "Tag"},
                                 {"DIGEST", .key = "Digest", .is_hidden = true},          {"IMAGE ID", .key = "ID"},
                                 {"CREATED", .key = "CreatedSince"},  {"SIZE", .key = "Size"},
                                 {"CREATED AT", .key = "CreatedAt", .is_hidden = true},   {0}};

static json_t *fields(const json_t *image, const char *name, bool whole) {
        _cleanup_buffer_ Buffer created = BUFFER_INIT, size = BUFFER_INIT;
        const char *id = json_text(image, "Id"), *colon = strrchr(name, ':'),
                   *digest = json_string_value(json_array_get(json_object_get(image, "RepoDigests"), 0)) ?: "";
        const WallUsec at = (WallUsec)json_integer_value(json_object_get(image, "Created")) * (WallUsec)USEC_PER_SEC, now = clock_wall();
        const TimeText time = time_text_local(json_int(image, "Created"), "%F %T %z %Z");

        human_duration(now > at ? (Usec)(now - at) : 0, &created);
        (void)buffer_append_string(&created, " ago");
        human_size((uint64_t)json_integer_value(json_object_get(image, "Size")), &size);
        if (!whole && str_starts_with(id, "sha256:"))
                id += strlen("sha256:");
        return json_pack("{s:s#, s:s, s:s#, s:s, s:s, s:s, s:s}", "Repository", name, (int)(colon ? (size_t)(colon - name) : strlen(name)),
                         "Tag", colon ? colon + 1 : "<none>", "ID", id, (int)(whole ? strlen(id) : min_of(strlen(id), (size_t)12)),
                         "CreatedSince", buffer_string(&created) ?: "", "Size", buffer_string(&size) ?: "", "CreatedAt", time.text, "Digest",
                         strchr(digest, '@') ? strchr(digest, '@') + 1 : "<none>");
}

static int print_images(const ContainersGroup *group, json_t *images, const char *format, bool whole, bool header,
                        bool digests) {
        Column shown[ARRAY_SIZE(columns)];
        json_t *rows = json_array(), *image, *names, *name;
        size_t i, k;
        int code;

        json_array_foreach(images, i, image) {
                names = json_object_get(image, "RepoTags");
                if (json_array_size(names) == 0)
                        (void)json_array_append_new(rows, fields(image, "<none>", whole));
                json_array_foreach(names, k, name)
                        (void)json_array_append_new(rows, fields(image, json_string_value(name) ?: "", whole));
        }
        memcpy(shown, columns, sizeof(columns));
        shown[2].is_hidden = !digests;
        code = containers_show(group, shown, rows, format, header);
        json_decref(rows);
        return code;
}

int containers_verb_images(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool quiet = false, whole = false, no_header = false, all = false, digests = false;
        _cleanup_free_ char *output = NULL, *format = NULL;
        _cleanup_string_list_ StringList filters = {0};
        const Option options[] = {
                {"filter", 'f', OPTION_LIST, "NAME=VALUE", NULL,
                 "filter by reference, label, dangling, before or since", &filters, NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Repository}}, or json",
                 &format, NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "print only IDs", &quiet, NULL},
                {"no-trunc", 0, OPTION_SWITCH, NULL, NULL, "print full IDs", &whole, NULL},
                {"output", 'o', OPTION_STRING, "FORM", NULL, "table (default) or json", &output, NULL},
                {"digests", 0, OPTION_SWITCH, NULL, NULL, "show digests", &digests, NULL},
                VERB_LEGEND_OPTION(no_header),
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "include images of build steps", &all, NULL},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        Error error = ERROR_NONE;
        json_t *image;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        (void)buffer_printf(&target, "/images/json?all=%d", all);
        if ((call->arguments.length > 0 && string_list_take(&filters, str_printf("reference=%s", call->arguments.items[0])) < 0) ||
            containers_add_filters(&filters, &target, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        code = buffer_string(&target) ? docker_request(group->docker, "GET", buffer_string(&target), NULL, &answer) : CLI_FAILED;
        if (code != 0)
                return code;
        if (output && str_equals(output, "json")) {
                printf("%s\n", answer.body);
        } else if (quiet) {
                json_array_foreach(answer.json, i, image)
                        printf(whole ? "%s\n" : "%.12s\n", json_text(image, "Id") + (whole ? 0 : strlen("sha256:")));
        } else {
                return print_images(group, answer.json, format, whole, !no_header, digests);
        }
        return CLI_OK;
}

/* ---- names ---- */

int containers_verb_tag(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer action = BUFFER_INIT;
        _cleanup_free_ char *text = NULL, *target = NULL;
        Error error = ERROR_NONE;

        if (!verb_read(call, NULL))
                return call->exit_code;
        (void)buffer_append_string(&action, "/tag?repo=");
        (void)url_encode(&action, URL_SEGMENT, slice_from(call->arguments.items[1]));
        text = buffer_steal_string(&action, NULL);
        target = text ? docker_target("images", call->arguments.items[0], text) : NULL;
        if (!target || docker_ask(group->docker, "POST", target, NULL, &answer, &error) < 0)
                return docker_complain_unreachable(group->docker, &error);
        if (!str_starts_with(json_text(answer.json, "message"), "invalid reference format"))
                return answer.status < 400 ? CLI_OK : docker_complain(group->docker, &answer);
        return cli_fail(group->program, "Error parsing reference: \"%s\" is not a valid repository/tag: %s",
                        call->arguments.items[strstr(json_text(answer.json, "message"), call->arguments.items[0]) ? 0 : 1],
                        json_text(answer.json, "message"));
}

int containers_verb_rmi(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool force = false, no_prune = false;
        const Option options[] = {
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "also remove an image that has several names", &force, NULL},
                {"no-prune", 0, OPTION_SWITCH, NULL, NULL, "keep untagged parent images", &no_prune, NULL},
                {0},
        };
        int failed = CLI_OK;

        if (!verb_read_options(call, options)) /* it was released without a need for names */
                return call->exit_code;
        for (size_t i = 0; i < call->arguments.length; i++) {
                _cleanup_free_ char *query = str_printf("?force=%d&noprune=%d", force, no_prune);
                _cleanup_free_ char *target = query ? docker_target("images", call->arguments.items[i], query) : NULL;
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error = ERROR_NONE;
                const char *what;
                json_t *row, *name;
                size_t k;

                if (!target || docker_ask(group->docker, "DELETE", target, NULL, &answer, &error) < 0)
                        return docker_complain_unreachable(group->docker, &error);
                if (answer.status == 404 && force)
                        (void)docker_complain(group->docker, &answer);
                else if (answer.status >= 400)
                        failed = docker_complain(group->docker, &answer);
                json_array_foreach(answer.json, k, row) json_object_foreach(row, what, name)
                        printf("%s: %s\n", what, json_string_value(name) ?: "");
        }
        return failed;
}

/* ---- the engine ---- */

static int format_version(ContainersGroup *group, const char *format) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = docker_request(group->docker, "GET", "/version", NULL, &answer);
        json_t *both = code == CLI_OK ? json_pack("{s:{s:s}, s:O}", "Client", "Version", FAERING_VERSION, "Server", answer.json) : NULL;

        if (both)
                code = containers_show_one(group, both, format);
        json_decref(both);
        return code;
}

int containers_verb_version(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *format = NULL;
        const Option options[] = {
                {"format", 'f', OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Server.Version}}, or json", &format, NULL},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *component;
        size_t at;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (format)
                return format_version(group, format);
        printf("Client:\n Version:      %s\n", FAERING_VERSION);
        code = docker_request(group->docker, "GET", "/version", NULL, &answer);
        if (code == 0)
                printf("\nServer:\n Version:      %s\n API version:  %s (minimum %s)\n OS/Arch:      %s/%s\n Kernel:   "
                       "    %s\n",
                       json_text(answer.json, "Version"), json_text(answer.json, "ApiVersion"),
                       json_text(answer.json, "MinAPIVersion"), json_text(answer.json, "Os"),
                       json_text(answer.json, "Arch"), json_text(answer.json, "KernelVersion"));
        json_array_foreach (json_object_get(answer.json, "Components"), at, component)
                if (str_equals(json_text(component, "Name"), "Faering"))
                        printf(" Faering:      %s\n", json_text(component, "Version"));
        return code;
}

int containers_verb_info(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        static const char *const numbers[] = {
                "Containers", "ContainersRunning", "ContainersPaused", "ContainersStopped", "Images",
                "NCPU",       "MemTotal"};
        static const char *const texts[] = {
                "ServerVersion", "Driver",          "CgroupDriver", "CgroupVersion", "DefaultRuntime",
                "KernelVersion", "OperatingSystem", "Architecture", "Name",          "ID",
                "DockerRootDir"};
        _cleanup_free_ char *output = NULL, *format = NULL;
        const Option options[] = {
                {"output", 'o', OPTION_STRING, "FORM", NULL, "text (default) or json", &output, NULL},
                {"format", 'f', OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.ServerVersion}}, or json", &format, NULL},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = docker_request(group->docker, "GET", "/info", NULL, &answer);
        if (code != 0)
                return code;
        if (format)
                return containers_show_one(group, answer.json, format);
        if (output && str_equals(output, "json")) {
                printf("%s\n", answer.body);
                return CLI_OK;
        }
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                printf("%-18s %lld\n", numbers[i],
                       (long long)json_integer_value(json_object_get(answer.json, numbers[i])));
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                printf("%-18s %s\n", texts[i], json_text(answer.json, texts[i]));
        cli_flush();
        for (size_t i = 0; i < json_array_size(json_object_get(answer.json, "Warnings")); i++)
                (void)fprintf(stderr, "%s\n", json_string_value(json_array_get(json_object_get(answer.json, "Warnings"), i)) ?: "");
        return CLI_OK;
}
