/* events: what happens to containers, as it happens. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/json.h"
#include "base/time-text.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"

enum { LINE_MAX_BYTES = 1 << 20 };

typedef struct Events {
        const ContainersGroup *group;
        const char *format; /* NULL: docker's own */
        Buffer rest;        /* of a line */
        HttpCall *call;
        bool done;
        int r, code;
        unsigned status;
        Error error;
} Events;

/* "container die 0123… (exitCode=0, image=busybox, name=web)" after the time */
static void print_event(const json_t *event) {
        const json_t *actor = json_object_get(event, "Actor");
        const int64_t at = json_int(event, "timeNano");
        const TimeText offset = time_text_local(at / 1000000000, "%z"); /* "+0100" */
        json_auto_t *attributes = containers_sort(json_object_get(actor, "Attributes"));
        const char *key, *separator = " (";
        char zone[sizeof("+01:00")] = "Z";
        json_t *value;

        if (!str_equals(offset.text, "+0000"))
                (void)snprintf(zone, sizeof(zone), "%.3s:%.2s", offset.text, offset.text + 3);
        printf("%s.%09lld%s %s %s %s", time_text_local(at / 1000000000, "%FT%T").text, (long long)(at % 1000000000),
               zone, json_text(event, "Type"), json_text(event, "Action"), json_text(actor, "ID"));
        json_object_foreach (attributes, key, value) {
                printf("%s%s=%s", separator, key, json_as_text(value));
                separator = ", ";
        }
        printf("%s\n", separator[0] == ',' ? ")" : "");
}

static void on_piece(HttpCall *call, Slice bytes) {
        Events *events = http_call_userdata(call);
        const char *end;

        (void)buffer_append(&events->rest, bytes.data, bytes.length);
        while (http_call_status(call) == 200 && buffer_length(&events->rest) > 0 &&
               (end = memchr(buffer_data(&events->rest), '\n', buffer_length(&events->rest)))) {
                size_t length = (size_t)(end - buffer_data(&events->rest)) + 1;
                json_t *event = json_loadb(buffer_data(&events->rest), length, 0, NULL);

                if (event && events->format)
                        events->code |= containers_show_one(events->group, event, events->format);
                else if (event)
                        print_event(event);
                json_decref(event);
                buffer_consume(&events->rest, length);
        }
        cli_flush();
}

static void on_done(HttpCall *call, int r, const Error *error) {
        Events *events = http_call_userdata(call);

        events->call = NULL;
        events->done = true;
        events->r = r;
        events->error = *error;
        events->status = http_call_status(call);
}

static const HttpCallOps ops = {.body = on_piece, .done = on_done};

static int follow(ContainersGroup *group, const char *target, const char *format) {
        Events events = {.group = group, .format = format, .rest = BUFFER_INIT_LIMIT(LINE_MAX_BYTES)};
        const HttpCallSpec spec = {.url = &group->docker->endpoint, .target = target};
        int code;

        if (http_client_call(group->docker->http, &spec, &ops, &events, &events.call) < 0)
                return CLI_FAILED;
        while (!events.done && events.code == CLI_OK)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        if (events.call)
                http_call_cancel(events.call);
        code = events.code;
        if (events.r < 0) {
                code = docker_complain_unreachable(group->docker, &events.error);
        } else if (events.done && events.status != 200) {
                _cleanup_json_answer_ JsonAnswer answer = {
                        .status = events.status, .json = json_loads(buffer_string(&events.rest) ?: "", 0, NULL)};

                code = docker_complain(group->docker, &answer);
        }
        buffer_deinit(&events.rest);
        return code;
}

int containers_verb_events(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_string_list_ StringList filters = {0};
        _cleanup_free_ char *since = NULL, *until = NULL, *format = NULL;
        const Option options[] = {
                {"filter", 'f', OPTION_LIST, "NAME=VALUE", NULL, "filter by container, event, image, label or type",
                 &filters, NULL},
                {"since", 0, OPTION_STRING, "TIME", NULL, "begin at a time, or a duration such as 10m ago", &since,
                 NULL},
                {"until", 0, OPTION_STRING, "TIME", NULL, "end at a time", &until, NULL},
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Action}}, or json", &format,
                 NULL},
                {0},
        };
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        (void)buffer_append_string(&target, "/events?");
        if (containers_add_time(group, &target, "since", since) < 0 ||
            containers_add_time(group, &target, "until", until) < 0 ||
            containers_add_filters(&filters, &target, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        return buffer_string(&target) ? follow(group, buffer_string(&target), format) : CLI_FAILED;
}
