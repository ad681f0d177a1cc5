/* GET /events */
#include <errno.h>

#include "base/json.h"
#include "base/unit-clients.h"
#include "containers/api/keep.h"
#include "containers/log/log-read.h"

typedef struct EventStream {
        EngineListener listener;
        HttpRequest *request;
        json_t *filters;
        WallUsec until; /* 0: no end */
        uv_timer_t timer;
} EventStream;

static void on_timer_closed(uv_handle_t *handle) {
        EventStream *stream = handle->data;

        json_decref(stream->filters);
        free(stream);
}

static void events_free(EventStream *stream) {
        list_unlink(&stream->listener.link);
        stream->request = NULL;
        uv_close((uv_handle_t *)&stream->timer, on_timer_closed);
}

static void on_gone(HttpRequest *request) {
        events_free(http_request_data(request));
}

/* "health_status" stands for "health_status: healthy" too, and "busybox" for "busybox:1". */
static bool matches_up_to_colon(const char *text, const char *value) {
        const size_t length = strlen(value);

        return strncmp(text, value, length) == 0 && (text[length] == '\0' || text[length] == ':');
}

static json_t *attributes_of(const json_t *event) {
        return json_object_get(json_object_get(event, "Actor"), "Attributes");
}

static bool action_matches(void *event, const char *value) {
        return matches_up_to_colon(json_text(event, "Action"), value);
}

static bool actor_matches(void *event, const char *value) {
        return value[0] && (str_starts_with(json_text(json_object_get(event, "Actor"), "ID"), value) ||
                            str_equals(json_text(attributes_of(event), "name"), value) ||
                            str_equals(json_text(attributes_of(event), UNIT_CLIENT_NAME_LABEL), value));
}

static bool type_matches(void *event, const char *value) {
        return str_equals(json_text(event, "Type"), value);
}

static bool scope_matches(void *event, const char *value) {
        return str_equals(json_text(event, "scope"), value);
}

static bool image_matches(void *event, const char *value) {
        return matches_up_to_colon(json_text(attributes_of(event), type_matches(event, "image") ? "name" : "image"),
                                   value) ||
               matches_up_to_colon(json_text(event, "id"), value);
}

static bool passes(const json_t *filters, const char *text) {
        static const struct {
                const char *name;
                FilterMatch matches;
        } rows[] = {{"event", action_matches}, {"container", actor_matches}, {"network", actor_matches},
                    {"volume", actor_matches}, {"image", image_matches},     {"type", type_matches},
                    {"scope", scope_matches}};
        json_auto_t *event = json_object_size(filters) > 0 ? json_loads(text, 0, NULL) : NULL;

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (!filters_any(filters, rows[i].name, rows[i].matches, event))
                        return false;
        return filters_labels(filters, filters_object_has_label, attributes_of(event));
}

static void on_event(EngineListener *listener, const EngineEvent *event) {
        EventStream *stream = container_of(listener, EventStream, listener);

        if (stream->request && passes(stream->filters, event->json))
                (void)http_respond_write(stream->request, slice_from(event->json));
}

static void on_until(uv_timer_t *timer) {
        EventStream *stream = timer->data;
        HttpRequest *request = stream->request;

        if (!request)
                return;
        http_request_set_gone(request, NULL, false);
        events_free(stream);
        http_respond_end(request);
}

static int query_moment(HttpRequest *request, const char *name, WallUsec *ret) {
        _cleanup_free_ char *text = api_query(request, name);

        if (!text || !text[0] || log_moment_parse(text, ret) >= 0)
                return 0;
        api_fail(request, 400, "since and until must be times: seconds since 1970, or 2006-01-02T15:04:05Z");
        return -EINVAL;
}

/* Takes `filters`. */
static EventStream *events_new(Engine *engine, HttpRequest *request, json_t *filters, WallUsec until) {
        EventStream *stream = malloc(sizeof(*stream));

        if (!stream) {
                json_decref(filters);
                return NULL;
        }
        *stream = (EventStream){.listener.event = on_event, .request = request, .filters = filters, .until = until};
        engine_listen(engine, &stream->listener);
        return stream;
}

/* Sends the past events that were asked for, and sets the end. */
static void events_begin(EventStream *stream, Engine *engine, WallUsec since) {
        const WallUsec until = stream->until, now = clock_wall();

        for (size_t i = 0; (since > 0 || until > 0) && i < engine->n_events && stream->request; i++)
                if (engine->events[i].at >= since && (until == 0 || engine->events[i].at <= until))
                        on_event(&stream->listener, &engine->events[i]);
        if (stream->request && until > 0)
                (void)uv_timer_start(&stream->timer, on_until, until > now ? (uint64_t)(until - now) / 1000 : 0, 0);
}

void api_events(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"container", "event", "image",  "label", "network",
                                            "scope",     "type",  "volume", NULL};
        WallUsec since = 0, until = 0;
        EventStream *stream;
        json_t *filters;

        (void)argument;
        if (query_moment(request, "since", &since) < 0 || query_moment(request, "until", &until) < 0 ||
            api_filters(request, known, &filters) < 0)
                return;
        if (until > 0 && since > until) {
                json_decref(filters);
                api_fail(request, 400, "`since` time cannot be after `until` time");
                return;
        }
        stream = events_new(api->engine, request, filters, until);
        if (!stream) {
                api_fail(request, 500, "out of memory");
                return;
        }
        api_begin_stream(api, request, &stream->timer, on_gone, stream);
        events_begin(stream, api->engine, since);
}

/* ---- from one engine to the next ---- */

void api_events_keep(ContainersApi *api, void (*keep)(void *userdata, const EventsKept *kept), void *userdata) {
        list_foreach (&api->engine->listeners, node) {
                const EventStream *stream = container_of(node, EventStream, listener.link);
                EventsKept kept;

                if (container_of(node, EngineListener, link)->event != on_event ||
                    http_request_keep(stream->request, &kept.answer) < 0)
                        continue;
                kept.filters = stream->filters;
                kept.until = stream->until;
                list_unlink(node);
                keep(userdata, &kept);
        }
}

int api_events_take(ContainersApi *api, HttpServer *server, const EventsKept *kept) {
        HttpRequest *request;
        EventStream *stream;
        int r = http_server_take(server, &kept->answer, &request);

        if (r < 0)
                return r;
        stream = events_new(api->engine, request, json_incref(kept->filters), kept->until);
        if (!stream) {
                http_respond_abort(request);
                return -ENOMEM;
        }
        (void)uv_timer_init(api->engine->loop, &stream->timer);
        stream->timer.data = stream;
        http_request_set_data(request, stream);
        http_request_set_gone(request, on_gone, true);
        events_begin(stream, api->engine, 1); /* all that this engine has found at its start */
        return 0;
}
