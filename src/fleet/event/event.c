/* Converts events between their forms; docs/formats/events.md describes both. */
#include "fleet/event/event.h"

#include <errno.h>
#include <stdio.h>

#include "fleet/event/text.h"

/* The result lasts until the end of the block. */
#define CLEAN(text) event_text_clean((text) ?: "", (char[EVENT_TEXT_MAX]){0}, EVENT_TEXT_MAX)

static json_t *machine_field(const MachineNames *names, const char *id) {
        return json_string(names && id && *id ? CLEAN(machine_names_label(names, id).text) : CLEAN(id));
}

static json_t *sentence_field(const MachineNames *names, const char *text) {
        _cleanup_free_ char *named = names && text ? machine_names_apply(names, text) : NULL;

        return json_string(CLEAN(named ?: text));
}

json_t *event_to_row(const Event *event, const MachineNames *names) {
        return json_pack("[Isosoosoos]", (json_int_t)max_of(event->time, (WallUsec)0), CLEAN(event->type),
                         machine_field(str_equals(event->type, "machine") ? names : NULL, event->subject),
                         CLEAN(event->action), sentence_field(names, event->phrase),
                         sentence_field(names, event->reason ?: EVENT_ON_REQUEST), CLEAN(event->by ?: EVENT_BY_FLEET),
                         machine_field(names, event->machine), machine_field(names, event->other),
                         CLEAN(event->application));
}

int event_from_row(const json_t *row, Event *ret) {
        Event event = {.time = json_integer_value(json_array_get(row, 0))};
        const char **texts[] = {&event.type, &event.subject, &event.action, &event.phrase,     &event.reason,
                                &event.by,   &event.machine, &event.other,  &event.application};

        if (!json_is_integer(json_array_get(row, 0)) || event.time < 0)
                return -EBADMSG;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                *texts[i] = json_string_value(json_array_get(row, i + 1));
                if (!*texts[i])
                        return -EBADMSG;
        }
        *ret = event;
        return 0;
}

static bool unit_is(const char *unit, const char *name) {
        const char *at = strchr(name, '@'), *suffix = strrchr(unit, '.') ?: "";

        if (str_starts_with(unit, name) && str_equals(unit + strlen(name), ".service"))
                return true;
        return at && strncmp(unit, name, (size_t)(at - name) + 1) == 0 && (!at[1] || str_equals(at + 1, suffix));
}

bool event_concerns(const Event *event, const char *name) {
        return str_equals(event->subject, name) || str_equals(event->application, name) ||
               str_equals(event->machine, name) || str_equals(event->other, name) ||
               (str_equals(event->type, "unit") && unit_is(event->subject, name));
}

void event_write(JsonWriter *json, const Event *event, const char *id) {
        const char *subject = CLEAN(event->subject), *reason = CLEAN(event->reason);
        const char *kind = str_equals(event->type, "machine")       ? "Machine "
                           : str_equals(event->type, "volume")      ? "Volume "
                           : str_equals(event->type, "application") ? "Application "
                                                                    : "";
        const char *joint = !*reason ? "" : str_equals(reason, EVENT_ON_REQUEST) ? " " : ": ";
        char text[4 * EVENT_TEXT_MAX];

        (void)snprintf(text, sizeof(text), "%s%s %s%s%s%s", kind, subject, CLEAN(event->phrase), joint, reason,
                       str_ends_with(reason, ".") ? "" : ".");
        json_begin_object(json);
        json_field_string(json, "id", CLEAN(id));
        json_field_i64(json, "time", event->time / (WallUsec)USEC_PER_SEC);
        json_field_string(json, "type", CLEAN(event->type));
        json_field_string(json, "subject", subject);
        json_field_string(json, "action", CLEAN(event->action));
        json_field_string(json, "machine", CLEAN(event->machine));
        json_field_string(json, "text", text);
        json_field_string(json, "reason", reason);
        json_field_string(json, "by", CLEAN(event->by));
        json_end_object(json);
}
