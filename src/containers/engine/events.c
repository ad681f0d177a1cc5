/* What happens to containers, images, networks and volumes, as Docker's /events tells it. */
#include <stdio.h>
#include "containers/engine/engine.h"

static char *event_json(const char *type, const char *action, const char *id, json_t *attributes, WallUsec at) {
        const bool has_old_fields = str_equals(type, "container") || str_equals(type, "image");
        json_auto_t *event = json_pack(
                "{s:s*, s:s*, s:O*, s:s, s:s, s:{s:s, s:o}, s:s, s:I, s:I}", "status", has_old_fields ? action : NULL,
                "id", has_old_fields ? id : NULL, "from", json_object_get(attributes, "image"), "Type", type, "Action",
                action, "Actor", "ID", id, "Attributes", attributes, "scope", "local", "time",
                (json_int_t)(at / (WallUsec)USEC_PER_SEC), "timeNano", (json_int_t)at * 1000);
        _cleanup_free_ char *text = json_dumps(event, JSON_COMPACT);

        return text ? str_printf("%s\n", text) : NULL;
}

/* The oldest makes room for the newest. */
static EngineEvent *next_slot(Engine *engine) {
        if (engine->n_events == ENGINE_EVENTS_MAX) {
                free(engine->events[0].json);
                memmove(&engine->events[0], &engine->events[1], (ENGINE_EVENTS_MAX - 1) * sizeof(engine->events[0]));
                engine->n_events--;
        }
        return &engine->events[engine->n_events];
}

void engine_emit_event(Engine *engine, const char *type, const char *action, const char *id, json_t *attributes) {
        WallUsec now = clock_wall();
        EngineEvent *event;
        char *json = event_json(type, action, id, attributes, now);

        if (!json)
                return;
        event = next_slot(engine);
        engine->n_events++;
        engine->events_total++;
        *event = (EngineEvent){.at = now, .json = json};
        (void)snprintf(event->action, sizeof(event->action), "%s", action);
        (void)snprintf(event->id, sizeof(event->id), "%s", id);
        list_foreach (&engine->listeners, node) {
                EngineListener *listener = container_of(node, EngineListener, link);

                listener->event(listener, event);
        }
}

void engine_emit_with(const Container *container, const char *action, json_t *attributes) {
        (void)json_object_set_new(attributes, "image", json_string(container->image_name));
        (void)json_object_set_new(attributes, "name", json_string(container->name));
        (void)json_object_update_missing(attributes, json_object_get(container->config, "Labels"));
        engine_emit_event(container->engine, "container", action, container->id, attributes);
}

void engine_emit(const Container *container, const char *action, const char *name, const char *value) {
        engine_emit_with(container, action, name ? json_pack("{s:s}", name, value) : json_object());
}

void engine_emit_prune(Engine *engine, const char *type, uint64_t bytes) {
        engine_emit_event(engine, type, "prune", "",
                          json_pack("{s:o}", "reclaimed", json_sprintf("%llu", (unsigned long long)bytes)));
}

void engine_listen(Engine *engine, EngineListener *listener) {
        list_append(&engine->listeners, &listener->link);
}
