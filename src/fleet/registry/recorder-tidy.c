/*
 * Mirrors the batches of events, moves those of workers into the chronicle, and deletes what exceeds its limits. Several
 * daemons may take a step at once, with the same result. That is needed while the leader runs an earlier release.
 */
#include <errno.h>

#include "fleet/registry/internal.h"
#include "fleet/registry/names.h"

enum {
        LEADER_FIRST_SEC = 3,
        WORKER_BATCH_BYTES_MAX = 32768,
        WORKER_BATCH_NAME_MAX = 64,
};

/* ---- the mirror ---- */

void mirror_clear_events(Registry *registry) {
        Recorder *recorder = &registry->recorder;

        chronicle_clear(&recorder->chronicle);
        json_decref(take_ptr(recorder->inboxes));
        /* a store that was recovered may be behind these */
        recorder->writing.index = recorder->tidying.index = recorder->presence.index = 0;
}

static int mirror_inbox(Recorder *recorder, const char *machine, const char *name, const char *value) {
        json_t *inbox = json_object_get(recorder->inboxes, machine);

        if (!value || !str_starts_with(value, CHRONICLE_BATCH_START) || strlen(value) > WORKER_BATCH_BYTES_MAX ||
            strlen(name) > WORKER_BATCH_NAME_MAX) {
                (void)json_object_del(inbox, name);
                if (json_object_size(inbox) == 0)
                        (void)json_object_del(recorder->inboxes, machine);
                return 0;
        }
        recorder->inboxes = recorder->inboxes ?: json_object();
        if (!inbox && json_object_set_new_nocheck(recorder->inboxes, machine, json_object()) < 0)
                return -ENOMEM;
        inbox = json_object_get(recorder->inboxes, machine);
        return json_object_set_new_nocheck(inbox, name, json_string_nocheck(value)) < 0 ? -ENOMEM : 0;
}

int mirror_event_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                     bool quiet) {
        Recorder *recorder = &registry->recorder;
        const bool of_chronicle = length > 0 && str_equals(parts[0], REGISTRY_EVENTS_KEY);
        const bool of_machine = length > 1 && str_equals(parts[0], "machines");
        const bool of_inbox = of_machine && length > 2 && str_equals(parts[2], REGISTRY_EVENTS_KEY);
        int r = 0;

        if (!value && of_machine && length == (of_inbox ? 3 : 2))
                (void)json_object_del(recorder->inboxes, parts[1]);
        if (!of_chronicle && !of_inbox)
                return 0;
        if (of_inbox && length == 4)
                r = mirror_inbox(recorder, parts[1], parts[3], value);
        else if (of_chronicle && length == 1)
                chronicle_clear(&recorder->chronicle);
        else if (of_chronicle && length == 2 && value)
                r = chronicle_put(&recorder->chronicle, parts[1], value, index);
        else if (of_chronicle && length == 2)
                chronicle_remove(&recorder->chronicle, parts[1]);
        recorder->untidy = true;
        if (!quiet && recorder->config.machine)
                recorder->config.wake(recorder->config.userdata);
        if (!quiet && of_chronicle && value && recorder->config.readable)
                recorder->config.readable(recorder->config.userdata);
        return r < 0 ? r : 1;
}

/* ---- workers ---- */

static bool worker_may_say(const Event *event) {
        const char *actions = str_equals(event->type, "unit")      ? "failed"
                              : str_equals(event->type, "volume")  ? "failed copied"
                              : str_equals(event->type, "machine") ? "drained uncordoned skipped"
                                                                   : "";

        return slice_find_word(slice_from(actions), ' ', slice_from(event->action)) >= 0;
}

/* A worker speaks only of its own machine, and in nobody's name. NULL without memory. */
static char *vet_batch(Registry *registry, const char *machine, const char *value) {
        const RecorderConfig *config = &registry->recorder.config;
        json_auto_t *batch = json_loads(value, 0, NULL), *rows = json_array();
        _cleanup_machine_names_ MachineNames names = {0};
        MachineLabel label;
        const json_t *row;
        size_t i;

        if (registry_add_names(registry, &names) < 0)
                return NULL;
        label = machine_names_label(&names, machine);
        json_array_foreach (json_object_get(batch, "events"), i, row) {
                Event event;

                if (event_from_row(row, &event) < 0 || !worker_may_say(&event))
                        continue;
                event.time = min_of(event.time, config->wall(config->userdata));
                event.by = EVENT_BY_FLEET;
                event.machine = label.text;
                if (str_equals(event.type, "machine"))
                        event.subject = label.text;
                if (json_array_append_new(rows, event_to_row(&event, NULL)) < 0)
                        return NULL;
        }
        return chronicle_format_batch(rows, NULL);
}

/* The first call creates the batch in the chronicle, and the second deletes it from the inbox. */
static void move_batch(Registry *registry, const char *machine, const char *name, const char *value) {
        Recorder *recorder = &registry->recorder;
        const EventClass class = str_starts_with(name, chronicle_classes[EVENT_CLASS_COPIES].name)
                                         ? EVENT_CLASS_COPIES
                                         : EVENT_CLASS_FAILURES;
        _cleanup_free_ char *key =
                str_printf(REGISTRY_EVENTS_KEY "/%s-%s-%s", chronicle_classes[class].name, machine, name);
        _cleanup_free_ char *source = NULL, *vetted = NULL;

        if (key && map_get(&recorder->chronicle.by_name, slice_from(key + strlen(REGISTRY_EVENTS_KEY "/")))) {
                source = str_printf("machines/%s/" REGISTRY_EVENTS_KEY "/%s", machine, name);
                recorder_lane_send(&recorder->tidying, source, NULL);
                return;
        }
        vetted = vet_batch(registry, machine, value);
        recorder_lane_send(&recorder->tidying, vetted ? key : NULL, vetted);
}

/* ---- steps ---- */

void recorder_tidy(Registry *registry, bool leads) {
        Recorder *recorder = &registry->recorder;
        const RecorderConfig *config = &recorder->config;
        void *inbox = json_object_iter(recorder->inboxes), *batch = json_object_iter(json_object_iter_value(inbox));
        _cleanup_free_ char *key = NULL;
        const ChronicleBatch *surplus;

        if (!recorder_lane_is_free(&recorder->tidying) || !recorder->untidy || config->is_worker)
                return;
        surplus = chronicle_surplus(&recorder->chronicle, config->wall(config->userdata));
        if (!surplus && !batch) {
                recorder->untidy = recorder->has_waited = false;
        } else if (!leads && !recorder->has_waited) {
                recorder->has_waited = true;
                recorder->tidying.not_before = config->now(config->userdata) + LEADER_FIRST_SEC * USEC_PER_SEC;
        } else if (surplus) {
                key = str_printf(REGISTRY_EVENTS_KEY "/%s", surplus->name);
                recorder_lane_send(&recorder->tidying, key, NULL);
        } else {
                move_batch(registry, json_object_iter_key(inbox), json_object_iter_key(batch),
                           json_string_value(json_object_iter_value(batch)));
        }
}
