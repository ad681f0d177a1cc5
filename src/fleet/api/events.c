/* events: GET answers from the chronicle. POST takes what a command has done to an application, which fleet cannot see. */
#include <errno.h>

#include "fleet/api/write.h"
#include "fleet/registry/volumes.h"
#include "net/url.h"

#define APPLICATION_ACTIONS                                                                                            \
        "started updated rolled-back scaled restarted stopped removed failed allowed disallowed drilled drill-failed"
#define APPLICATION_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_-*" /* a pattern of previews has the last */

/* ---- GET ---- */

static int read_number(HttpRequest *request, const char *key, uint64_t max, uint64_t *value, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const int r = url_query_get(http_request_query(request), key, &text);

        if (r == 0 || (r > 0 && str_parse_u64(buffer_text(&text), max, value) >= 0))
                return 0;
        return error_set(error, -EINVAL, "%s must be a whole number from 0 to %llu", key, (unsigned long long)max);
}

static void answer(FleetApi *api, HttpRequest *request, const Chronicle *chronicle) {
        const WallUsec oldest = clock_wall() - CHRONICLE_AGE_SEC * (WallUsec)USEC_PER_SEC;
        _cleanup_buffer_ Buffer name = BUFFER_INIT, body = BUFFER_INIT;
        uint64_t limit = UINT32_MAX, since = 0, routine = 1;
        JsonWriter json = json_writer(&body);
        Error error = {"name has an invalid percent-encoding"};
        ChronicleQuery query = {0};

        if (url_query_get(http_request_query(request), "name", &name) < 0 ||
            read_number(request, "limit", UINT32_MAX, &limit, &error) < 0 ||
            read_number(request, "since", INT64_MAX / USEC_PER_SEC, &since, &error) < 0 ||
            read_number(request, "after", INT64_MAX, &query.after, &error) < 0 ||
            read_number(request, "routine", 1, &routine, &error) < 0) {
                fleet_fail(request, 400, error.text);
                return;
        }
        query.name = buffer_length(&name) > 0 ? buffer_string(&name) : NULL;
        api->events_asked = true;
        query.limit = limit;
        query.since = max_of((WallUsec)(since * USEC_PER_SEC), oldest);
        query.without_routine = !routine;
        json_begin_object(&json);
        if (chronicle_answer(chronicle, &query, &json) < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        if (chronicle == recorder_chronicle(api->registry))
                json_field_string(&json, "epoch", registry_epoch(api->registry));
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

static void release(FleetWrite *reading) {
        free(reading);
}

static void on_read(void *userdata, const StoreReply *reply) {
        FleetWrite *reading = userdata;
        _cleanup_(chronicle_clear) Chronicle chronicle;

        chronicle_init(&chronicle);
        if (!reading->request || (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND)) {
                fleet_write_fail(reading, FLEET_API_FAILURE_NO_STORE);
                return;
        }
        for (size_t i = 0; reply->node && i < reply->node->node_count; i++) {
                const StoreNode *node = &reply->node->nodes[i];

                if (node->value && chronicle_put(&chronicle, store_node_name(node), node->value, node->created) < 0) {
                        fleet_write_refuse(reading, 500, "out of memory");
                        return;
                }
        }
        http_request_set_gone(reading->request, NULL, false);
        answer(reading->api, take_ptr(reading->request), &chronicle);
        fleet_write_end(reading, NULL);
}

/* A daemon that has started without a majority has no mirror, but its member of the store still has the keys. */
static void answer_from_store(FleetApi *api, HttpRequest *request) {
        FleetWrite *reading = calloc(1, sizeof(*reading));

        if (!reading || fleet_write_begin(reading, api, request, "", 200) < 0) {
                free(reading);
                fleet_fail(request, 500, "out of memory");
                return;
        }
        reading->release = release;
        if (recorder_read(api->registry, on_read, reading) < 0)
                fleet_write_refuse(reading, 500, "out of memory");
}

/* ---- POST ---- */

static int read_event(json_t *body, Event *event, Error *error) {
        json_error_t fault;

        if (json_unpack_ex(body, &fault, JSON_STRICT, "{ss,ss,ss,s?s}", "application", &event->subject, "action",
                           &event->action, "phrase", &event->phrase, "reason", &event->reason) < 0)
                return error_set(
                        error, -EINVAL,
                        "the body must be a JSON object with application, action, phrase and optionally reason: %s",
                        fault.text);
        if (!*event->subject || strlen(event->subject) >= APPLICATION_NAME_MAX ||
            event->subject[strspn(event->subject, APPLICATION_CHARACTERS)])
                return error_set(error, -EINVAL, "this is not the name of an application");
        if (slice_find_word(slice_from(APPLICATION_ACTIONS), ' ', slice_from(event->action)) < 0)
                return error_set(error, -EINVAL, "the action must be one of: " APPLICATION_ACTIONS);
        return 0;
}

static void add_event(FleetApi *api, HttpRequest *request) {
        const Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);
        const Asker asker = fleet_asker(request);
        Event event = {.type = "application", .by = asker.text};
        Error error = ERROR_NONE;

        if (recorder_is_of_worker(api->registry)) {
                fleet_fail(request, 403, "this machine is a worker, which cannot change applications; use a voter");
        } else if (read_event(body, &event, &error) < 0) {
                fleet_fail(request, 400, error.text);
        } else {
                recorder_commit(api->registry,
                                recorder_draft(api->registry, EVENT_CLASS_CHANGES, &event, "%s", event.phrase));
                fleet_respond_empty(request, 204);
        }
}

void fleet_events_handle(FleetApi *api, HttpRequest *request, const char *path) {
        if (*path)
                fleet_fail(request, 404, "");
        else if (http_request_method(request) == HTTP_METHOD_POST)
                add_event(api, request);
        else if (http_request_method(request) != HTTP_METHOD_GET)
                fleet_fail(request, 405, "only GET and POST supported against this resource");
        else if (registry_is_readable(api->registry))
                answer(api, request, recorder_chronicle(api->registry));
        else
                answer_from_store(api, request);
}
