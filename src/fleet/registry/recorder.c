/*
 * Queues this daemon's events, and writes them in batches. A batch has its name before it is first sent, and can be
 * created only once. So it is sent again until the store answers, and is never there twice.
 */
#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "fleet/event/text.h"
#include "fleet/registry/internal.h"
#include "fleet/registry/names.h"

#define APPLICATION_MARK "[X-Faering]\nApplication="

enum {
        QUEUE_MAX = 10000,
        BATCH_BYTES = 16384, /* the row that exceeds this is the last */
        INBOX_MAX = 32,      /* batches of a worker that nobody has moved yet */
        PACE_MSEC = 50,      /* between two batches */
        GATHER_MSEC = 150,   /* fleet's own events wait for others, and so also come after the order that caused them */
        RETRY_SEC = 1,
        ARRIVAL_SEC = 10,
};

void recorder_init(Registry *registry) {
        Recorder *recorder = &registry->recorder;

        chronicle_init(&recorder->chronicle);
        recorder->writing.registry = recorder->tidying.registry = recorder->presence.registry = registry;
}

void recorder_deinit(Registry *registry) {
        Recorder *recorder = &registry->recorder;

        (void)store_call_cancel(recorder->writing.call);
        (void)store_call_cancel(recorder->tidying.call);
        (void)store_call_cancel(recorder->presence.call);
        json_decref(recorder->queue);
        free(recorder->key);
        free(recorder->value);
        repeats_deinit(&recorder->repeats);
}

void recorder_enable(Registry *registry, const RecorderConfig *config) {
        registry->recorder.config = *config;
}

const Chronicle *recorder_chronicle(const Registry *registry) {
        return &registry->recorder.chronicle;
}

bool recorder_is_of_worker(const Registry *registry) {
        return registry->recorder.config.is_worker;
}

int recorder_read(Registry *registry, RegistryDone done, void *userdata) {
        return registry_write_key(registry, str_printf("%s" REGISTRY_EVENTS_KEY, registry->prefix),
                                  (StoreRequest){.verb = STORE_GET}, done, userdata);
}

static Usec now_of(const Recorder *recorder) {
        return recorder->config.now(recorder->config.userdata);
}

/* ---- lanes ---- */

bool recorder_lane_is_free(RecorderLane *lane) {
        if (now_of(&lane->registry->recorder) >= lane->not_before)
                lane->not_before = 0;
        return !lane->call && !lane->not_before && registry_has_reached(lane->registry, lane->index);
}

static void lane_pause(RecorderLane *lane) {
        lane->not_before = now_of(&lane->registry->recorder) + RETRY_SEC * USEC_PER_SEC;
}

static void on_replied(void *userdata, const StoreReply *reply) {
        RecorderLane *lane = userdata;
        Recorder *recorder = &lane->registry->recorder;
        Error note;

        lane->call = NULL;
        if (reply->r >= 0 && reply->node)
                lane->index = reply->node->modified;
        else
                lane_pause(lane);
        recorder->config.wake(recorder->config.userdata);
        if (lane != &recorder->writing)
                return;
        if (reply->r >= 0 || reply->code == STORE_KEY_EXISTS) {
                free(take_ptr(recorder->key));
                free(take_ptr(recorder->value));
                recorder->complained = false;
        } else if (!recorder->complained) {
                recorder->complained = true;
                (void)error_set(&note, reply->r, "events wait until the store takes them: %s", reply->error.text);
                recorder->config.note(recorder->config.userdata, note.text);
        }
}

void recorder_lane_send(RecorderLane *lane, const char *key, const char *value) {
        _cleanup_free_ char *path = key ? str_printf("%s%s", lane->registry->prefix, key) : NULL;
        const StoreRequest request = {
                .verb = value ? STORE_SET : STORE_DELETE,
                .key = path,
                .value = value,
                .exist = value ? STORE_EXIST_MUST_NOT : STORE_EXIST_ANY,
                .has_ttl = value && lane != &lane->registry->recorder.presence,
                .ttl = CHRONICLE_AGE_SEC,
        };

        assert(!lane->call);
        if (!path || storeclient_send(lane->registry->client, &request, on_replied, lane, &lane->call) < 0)
                lane_pause(lane);
}

/* ---- names ---- */

ApplicationName recorder_application_of(const char *unit_text) {
        const char *mark = strstr(unit_text ?: "", APPLICATION_MARK),
                   *value = mark ? mark + strlen(APPLICATION_MARK) : "";
        ApplicationName name;

        (void)snprintf(name.text, sizeof(name.text), "%.*s", (int)strcspn(value, "\n"), value);
        return name;
}

ApplicationName recorder_application_of_volume(const Registry *registry, const Picture *picture, const char *volume) {
        ApplicationName name = {""};

        for (size_t i = 0; picture && i < picture->with_volumes.length && !*name.text; i++) {
                const PictureUnit *user = picture->with_volumes.items[i];
                const RegistryUnit *unit = registry_unit(registry, picture_unit_name(user));

                if (unit && string_list_contains(&user->requirements->volumes, volume))
                        name = recorder_application_of(unit->text);
        }
        return name;
}

/* ---- events ---- */

WallUsec recorder_time(const Registry *registry) {
        const RecorderConfig *config = &registry->recorder.config;

        return config->machine ? config->wall(config->userdata) : 0;
}

json_t *recorder_draft(Registry *registry, EventClass class, const Event *event, const char *phrase, ...) {
        const RecorderConfig *config = &registry->recorder.config;
        const RegistryUnit *unit = str_equals(event->type, "unit") ? registry_unit(registry, event->subject) : NULL;
        const ApplicationName application = recorder_application_of(unit ? unit->text : NULL);
        char text[2 * EVENT_TEXT_MAX];
        Event whole = *event;
        va_list args;

        if (!config->machine)
                return NULL;
        va_start(args, phrase);
        (void)vsnprintf(text, sizeof(text), phrase, args);
        va_end(args);
        whole.time = event->time ?: recorder_time(registry);
        whole.phrase = text;
        whole.application = event->application ?: application.text;
        return json_pack("[io]", (int)class, event_to_row(&whole, NULL));
}

void recorder_commit(Registry *registry, json_t *draft) {
        Recorder *recorder = &registry->recorder;
        json_auto_t *taken = draft;
        Event event;
        Usec due;

        if (event_from_row(json_array_get(taken, 1), &event) < 0)
                return;
        recorder->queue = recorder->queue ?: json_array();
        if (json_array_size(recorder->queue) >= QUEUE_MAX || json_array_append(recorder->queue, taken) < 0) {
                recorder->skipped++;
                return;
        }
        due = str_equals(event.by, EVENT_BY_FLEET) ? now_of(recorder) + GATHER_MSEC * USEC_PER_MSEC
                                                   : recorder->written + PACE_MSEC * USEC_PER_MSEC;
        recorder->due = min_of(recorder->due ?: due, due);
        recorder->config.wake(recorder->config.userdata);
}

void recorder_add_failure(Registry *registry, const Event *event) {
        Recorder *recorder = &registry->recorder;
        const RegistryUnit *unit = registry_unit(registry, event->subject);
        const uint64_t round = unit ? max_of(unit->revised, unit->desired_index) : 0;
        _cleanup_free_ char *key = str_printf("%s %s", event->subject, event->action ?: "");
        Event whole = *event;
        uint64_t count;

        if (!recorder->config.machine || !key)
                return;
        whole.action = event->action ?: "failed";
        whole.machine = recorder->config.machine;
        count = repeats_count(&recorder->repeats, key, round, now_of(recorder));
        if (count == 1)
                recorder_commit(registry, recorder_draft(registry, EVENT_CLASS_FAILURES, &whole, "%s on %s",
                                                         event->phrase, whole.machine));
        else if (count > 1)
                recorder_commit(registry,
                                recorder_draft(registry, EVENT_CLASS_FAILURES, &whole, "%s %llu more times on %s",
                                               event->phrase, (unsigned long long)count, whole.machine));
}

bool recorder_takes_presence(Registry *registry) {
        return registry->recorder.config.machine && recorder_lane_is_free(&registry->recorder.presence);
}

void recorder_add_presence(Registry *registry, const Event *event) {
        Recorder *recorder = &registry->recorder;
        const char *id = event->subject;
        const ChronicleBatch *latest = map_get(&recorder->chronicle.latest, slice_from(id));
        const RegistryMachine *machine = registry_machine(registry, id);
        _cleanup_machine_names_ MachineNames names = {0};
        _cleanup_free_ char *key = NULL, *value = NULL;
        json_auto_t *rows = NULL, *more = NULL;
        Event whole = *event;

        whole.time = recorder_time(registry);
        whole.type = "machine";
        whole.machine = id;
        /* Without memory, the ID stands for the name. */
        if (latest && latest->hostname && !(machine && machine->present))
                (void)machine_names_add(&names, id, latest->hostname);
        else
                (void)registry_add_names(registry, &names);
        rows = json_pack("[o]", event_to_row(&whole, &names));
        more = json_pack("{ss,sI}", "hostname", machine_names_find(&names, id) ?: "", "registered",
                         (json_int_t)(machine && machine->present ? machine->registered : 0));
        /* A machine that boots is back with its first pulse, and registers a moment later. That is one arrival. */
        if (latest && str_equals(event->action, "registered") &&
            whole.time - latest->time < ARRIVAL_SEC * (WallUsec)USEC_PER_SEC)
                (void)json_object_set(more, "quiet", json_true());
        value = more ? chronicle_format_batch(rows, more) : NULL;
        key = str_printf(REGISTRY_EVENTS_KEY "/%s-%llu-%s", chronicle_classes[EVENT_CLASS_PRESENCE].name,
                         (unsigned long long)(latest ? latest->number + 1 : 1), id);
        recorder_lane_send(&recorder->presence, value ? key : NULL, value);
}

/* ---- batches ---- */

static EventClass class_at(const Recorder *recorder, size_t position) {
        return (EventClass)json_integer_value(json_array_get(json_array_get(recorder->queue, position), 0));
}

/* Takes the drafts at the front that are of one class. Without memory nothing changes. */
static void make_batch(Registry *registry) {
        Recorder *recorder = &registry->recorder;
        const EventClass class = class_at(recorder, 0);
        const bool is_worker = recorder->config.is_worker;
        _cleanup_machine_names_ MachineNames names = {0};
        _cleanup_free_ char *key = NULL, *value = NULL;
        json_auto_t *rows = json_array();
        size_t count = 0;

        if (registry_add_names(registry, &names) < 0)
                return;
        for (size_t bytes = 0; count < recorder->ripe && class_at(recorder, count) == class && bytes < BATCH_BYTES;
             count++) {
                Event event;

                if (event_from_row(json_array_get(json_array_get(recorder->queue, count), 1), &event) < 0 ||
                    json_array_append_new(rows, event_to_row(&event, &names)) < 0)
                        return;
                bytes += json_dumpb(json_array_get(rows, count), NULL, 0, JSON_COMPACT);
        }
        value = chronicle_format_batch(rows, NULL);
        key = str_printf("%s%s%s" REGISTRY_EVENTS_KEY "/%s-%llx-%08llx", is_worker ? "machines/" : "",
                         is_worker ? recorder->config.machine : "", is_worker ? "/" : "", chronicle_classes[class].name,
                         (unsigned long long)registry->life, (unsigned long long)++recorder->batches);
        if (!key || !value)
                return;
        recorder->key = take_ptr(key);
        recorder->value = take_ptr(value);
        recorder->written = now_of(recorder);
        recorder->ripe -= count;
        while (count-- > 0)
                (void)json_array_remove(recorder->queue, 0);
}

static void ripen(Recorder *recorder) {
        recorder->ripe = json_array_size(recorder->queue);
        recorder->due = 0;
}

static void admit_skipped(Registry *registry) {
        Recorder *recorder = &registry->recorder;
        const unsigned long long count = recorder->skipped;
        const Event event = {.type = "machine",
                             .subject = recorder->config.machine,
                             .action = "skipped",
                             .machine = recorder->config.machine,
                             .reason = "too many were waiting for the store"};

        recorder->skipped = 0;
        recorder_commit(registry,
                        recorder_draft(registry, EVENT_CLASS_FAILURES, &event, "did not record %llu events", count));
}

void recorder_run(Registry *registry, bool leads) {
        Recorder *recorder = &registry->recorder;

        if (!recorder->config.machine)
                return;
        if (recorder->presence.not_before && recorder_lane_is_free(&recorder->presence))
                recorder->config.wake(recorder->config.userdata);
        recorder_tidy(registry, leads);
        if (recorder->skipped > 0 && json_array_size(recorder->queue) == 0)
                admit_skipped(registry);
        if (recorder->due && now_of(recorder) >= recorder->due)
                ripen(recorder);
        if (!recorder_lane_is_free(&recorder->writing) || (!recorder->key && recorder->ripe == 0) ||
            json_object_size(json_object_get(recorder->inboxes, recorder->config.machine)) >= INBOX_MAX)
                return;
        if (!recorder->key)
                make_batch(registry);
        recorder_lane_send(&recorder->writing, recorder->key, recorder->value);
}

Usec recorder_next(const Registry *registry) {
        const Recorder *recorder = &registry->recorder;
        const Usec times[] = {recorder->due, recorder->writing.not_before, recorder->tidying.not_before,
                              recorder->presence.not_before};
        Usec next = USEC_INFINITY;

        for (size_t i = 0; i < ARRAY_SIZE(times); i++)
                next = min_of(next, times[i] ?: USEC_INFINITY);
        return next;
}

bool recorder_flush(Registry *registry) {
        Recorder *recorder = &registry->recorder;

        ripen(recorder);
        recorder_run(registry, false);
        return !recorder->key && recorder->ripe == 0;
}
