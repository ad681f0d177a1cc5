/*
 * What a change checks and says about mirrors, and its wait for them. It only writes Mirror= into the units. fleet does
 * the work, and goes on with it if the command ends.
 */
#include <stdio.h>

#include "app/model/units.h"
#include "base/duration.h"
#include "base/text.h"
#include "base/volume-files.h"
#include "cli/app/change.h"
#include "cli/volume/volume.h"
#include "client/fleet/copies.h"
#include "client/fleet/machines.h"
#include "client/fleet/names.h"
#include "client/fleet/units.h"
#include "client/fleet/volumes.h"
#include "os/disk-reserve.h"

#define LOOK_EVERY USEC_PER_SEC
#define STUCK_PATIENCE (30 * USEC_PER_SEC) /* a report may be a moment old */
#define IDLE_PATIENCE (180 * USEC_PER_SEC) /* for a step in which no data flows */

enum { FILE_SYSTEM_OWN_MIB = 96 }; /* the least that XFS takes for its log and its tables */

static uint64_t size_with(const AppOptions *options, const Version *version, const char *service) {
        const char *value = copies_value(options, version, version_service(version, service), COPY_KEY_MIRROR);

        return copies_amount(COPY_KEY_MIRROR, value);
}

/* These two give 0 for a service without a mirror. */
static uint64_t wanted_size(const App *app, const Version *version, const char *service) {
        return size_with(&app->state.head.options, version, service);
}

static uint64_t earlier_size(const App *app, const char *service) {
        return size_with(&app->state.head.before, app->state.current, service);
}

/* The service of the application that uses the volume first, or "". */
static AppName service_of(const App *app, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");

        for (size_t i = 0; i < json_array_size(users); i++)
                if (app_unit(app, json_item(users, i))->exists)
                        return instance_service_of(app->name, json_item(users, i), NULL);
        return (AppName){0};
}

/* ---- before the change ---- */

/* What the group of one service has now. */
typedef struct MirrorWish {
        const char *service;
        uint64_t size, data;
        const char *home;     /* "": it is not known */
        const json_t *mirror; /* that it has; NULL: none */
} MirrorWish;

/* It has no users after "app remove". */
static bool is_of_group(const App *app, const AppPlan *plan, const json_t *volume, const StringList *group) {
        for (size_t i = 0; i < group->length; i++)
                if (string_list_contains(&version_service(plan->version, group->items[i])->volumes,
                                         json_text(volume, "name")))
                        return true;
        return string_list_contains(group, service_of(app, volume).text);
}

static MirrorWish find_wish(const App *app, const AppPlan *plan, const char *service, const StringList *group) {
        MirrorWish wish = {.service = service, .size = wanted_size(app, plan->version, service), .home = ""};
        json_auto_t *sizes = json_object();
        json_t *volume;
        size_t i;

        for (size_t k = 0; k < app->planned.keys.length; k++)
                if (str_equals(instance_service_of(app->name, app->planned.keys.items[k], NULL).text, service))
                        wish.home = app->planned.values.items[k];
        json_array_foreach (json_object_get(plan->volumes, "volumes"), i, volume) {
                const json_t *mirror = json_object_get(volume, "mirror");

                if (!is_of_group(app, plan, volume, group) || !json_flag(volume, "present"))
                        continue;
                wish.home = json_text(volume, "machine");
                if (*json_text(mirror, "name"))
                        wish.mirror = mirror;
                volume_add_sizes(app_group(app), volume, sizes);
                wish.data += json_amount(json_object_get(volume, "size"), "bytes");
        }
        return wish;
}

/* Takes the room off the machine's offer, or appends why it cannot. `usages` has the answers by machine. */
static bool take_room(json_t *usages, const char *machine, uint64_t bytes, Buffer *why) {
        json_t *offer = json_object_get(json_object_get(usages, machine), "mirror");
        const uint64_t room = json_amount(offer, "room");

        if (offer && !*json_text(offer, "problem") && room >= bytes)
                return json_object_set_new(offer, "room", json_integer((json_int_t)(room - bytes))) == 0;
        (void)buffer_printf(why, "%s%s ", buffer_length(why) > 0 ? "; " : "", fleet_machine_label(machine).text);
        if (!offer)
                (void)buffer_append_string(why, "is away, does not answer, or runs an older release");
        else if (*json_text(offer, "problem"))
                (void)buffer_printf(why, "cannot have one: %s", json_text(offer, "problem"));
        else
                (void)buffer_printf(why, "has room for only %s in %s", copies_size(room).text,
                                    json_text(offer, "folder"));
        return false;
}

static bool find_room(json_t *usages, const json_t *machines, const MirrorWish *wish, Buffer *why) {
        const uint64_t more = wish->size - min_of(wish->size, json_amount(wish->mirror, "reservedBytes"));
        size_t missing = *wish->home ? 1 : 2, i;
        const json_t *machine;

        if (wish->mirror)
                return more == 0 || (take_room(usages, json_text(wish->mirror, "home"), more, why) &&
                                     take_room(usages, json_text(wish->mirror, "partner"), more, why));
        if (*wish->home && !take_room(usages, wish->home, more, why))
                return false;
        json_array_foreach (machines, i, machine)
                if (missing > 0 && !str_equals(json_text(machine, "id"), wish->home))
                        missing -= take_room(usages, json_text(machine, "id"), more, why);
        if (missing > 0 && buffer_length(why) == 0)
                (void)buffer_append_string(why, "the cluster has no second machine");
        return missing == 0;
}

static int check_size(App *app, const AppPlan *plan, const MirrorWish *wish) {
        const uint64_t has = json_amount(wish->mirror, "reservedBytes"), size = max_of(wish->size, has);
        const uint64_t needed = wish->data + disk_reserve(size) * DISK_MARGIN_COPIES / DISK_MARGIN_RESERVE +
                                ((uint64_t)FILE_SYSTEM_OWN_MIB << 20);

        if (wish->size < has && wish->size != earlier_size(app, wish->service) && !plan->restored)
                return ui_fail(
                        app->ui,
                        "the mirror of %s has %s, and cannot shrink. Nothing was changed: deploy with \"--mirror "
                        "never\", and then with the smaller size",
                        wish->service, copies_size(has).text);
        if (!json_flag(wish->mirror, "partnerHasAll") && wish->size != earlier_size(app, wish->service) &&
            needed > size)
                return ui_fail(
                        app->ui,
                        "%s has %s of data, which leaves too little free in a mirror of %s. Nothing was changed: "
                        "choose a larger size",
                        wish->service, copies_size(wish->data).text, copies_size(size).text);
        return 0;
}

/* The machines are asked once, and only if a mirror is new or grows. */
typedef struct Survey {
        JsonAnswer overview;
        json_t *usages;
} Survey;

static void survey_deinit(Survey *survey) {
        json_decref(survey->overview.json);
        json_decref(survey->usages);
}

static int check_machines(App *app, Survey *survey, const MirrorWish *wish) {
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        Error error = ERROR_NONE;

        if (wish->size <= json_amount(wish->mirror, "reservedBytes") || wish->size == earlier_size(app, wish->service))
                return 0;
        if (!survey->overview.json &&
            ui_check(app->ui,
                     fleet_client_call(app->fleet, "GET", NULL, &survey->overview, &error, "/faering/v1/overview"),
                     &error) != 0)
                return CLI_FAILED;
        if (!survey->usages)
                survey->usages =
                        fleet_ask_machines(app->fleet, "usage", json_object_get(survey->overview.json, "machines"));
        if (find_room(survey->usages, json_object_get(survey->overview.json, "machines"), wish, &why))
                return 0;
        if (wish->mirror)
                return ui_fail(app->ui, "the mirror of %s cannot grow to %s: %s. Nothing was changed", wish->service,
                               copies_size(wish->size).text, text_of(&why));
        return ui_fail(app->ui, "%s cannot get a mirror of %s: %s. Nothing was changed", wish->service,
                       copies_size(wish->size).text, text_of(&why));
}

int app_check_mirrors(App *app, const AppPlan *plan) {
        _cleanup_(survey_deinit) Survey survey = {0};
        _cleanup_string_list_ StringList seen = {0};

        version_foreach (plan->version, service) {
                _cleanup_string_list_ StringList group = {0};
                MirrorWish wish;

                if (!plan->has_changes || wanted_size(app, plan->version, service->name) == 0 ||
                    string_list_contains(&seen, service->name))
                        continue;
                if (version_group_of(plan->version, service->name, &group) < 0 ||
                    string_list_add_all(&seen, &group) < 0)
                        return app_out_of_memory(app);
                wish = find_wish(app, plan, service->name, &group);
                if (check_machines(app, &survey, &wish) != 0 || check_size(app, plan, &wish) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

static void describe_price(const App *app, const Version *version, const char *service, uint64_t size) {
        const Note price = NOTE(.kind = NOTE_RISK);
        const char *time = copies_of_group(&app->state.head.options, version, service, COPY_KEY_RECOVER);

        app_note(app, price, "The data of %s gets a mirror. That is experimental, and has a price:", service);
        app_note(app, price,
                 "  The data cannot grow beyond %s. That room is taken on each of two machines, and %s more.",
                 copies_size(size).text, copies_size(VOLUME_MIRROR_METADATA_SIZE).text);
        app_note(app, price, "  Each commit waits for the other machine's disk, and for the way there and back.");
        app_note(app, price,
                 "  Only writes that the service has synced are safe. After %s, the other machine goes on with all of "
                 "them.",
                 duration_spell(copies_amount(COPY_KEY_RECOVER, time)).text);
        app_note(app, price, "  The services stop once more when the data goes into the mirror.");
}

/* The mirror itself counts, too: it outlasts "app remove", and keeps its size when a deploy that has enlarged it fails. */
static uint64_t present_size(const App *app, const AppPlan *plan, const StringList *group) {
        const json_t *volume;
        uint64_t size = 0;
        size_t i;

        for (i = 0; i < group->length; i++)
                size = max_of(size, earlier_size(app, group->items[i]));
        json_array_foreach (json_object_get(plan->volumes, "volumes"), i, volume)
                if (fleet_volume_is_mirrored(volume) && is_of_group(app, plan, volume, group))
                        size = max_of(size, json_amount(json_object_get(volume, "mirror"), "reservedBytes"));
        return size;
}

/* The unit of another application that asks for the mirror of the volume, or NULL. */
static const char *find_other_asker(const App *app, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");

        for (size_t i = 0; i < json_array_size(users); i++) {
                const char *user = json_item(users, i);
                json_auto_t *unit = NULL;

                if (app_unit(app, user)->exists)
                        continue;
                /* Without an answer, the plan warns of the loss. */
                if (fleet_client_get_of(app->fleet, "/fleet/v1/units", user, &unit, NULL) >= 0 && unit &&
                    fleet_unit_has_key(unit, "Mirror"))
                        return user;
        }
        return NULL;
}

static void describe_end(const App *app, const AppPlan *plan, const char *service, const StringList *group) {
        const char *other = NULL;
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(plan->volumes, "volumes"), i, volume)
                if (!other && is_of_group(app, plan, volume, group))
                        other = find_other_asker(app, volume);
        if (other)
                app_note(app, NOTE(.kind = NOTE_ADVICE), "The data of %s stays in its mirror while %s asks for that.",
                         service, other);
        else
                app_note(app, NOTE(.kind = NOTE_LOSS),
                         "The data of %s leaves its mirror, so a lost machine costs its last writes. The services stop "
                         "once more for that.",
                         service);
}

void app_describe_mirrors(const App *app, const AppPlan *plan) {
        const Version *version = plan->version;
        _cleanup_string_list_ StringList seen = {0};

        version_foreach (version, service) {
                const uint64_t size = wanted_size(app, version, service->name);
                _cleanup_string_list_ StringList group = {0};
                uint64_t had;

                if (service->volumes.length == 0 || string_list_contains(&seen, service->name))
                        continue;
                (void)version_group_of(version, service->name, &group); /* at worst a note is repeated */
                (void)string_list_add_all(&seen, &group);
                had = present_size(app, plan, &group);
                if (size > 0 && had == 0)
                        describe_price(app, version, service->name, size);
                else if (size > had)
                        app_note(app, NOTE(.kind = NOTE_RISK),
                                 "The mirror of %s grows to %s on each of its two machines. It cannot shrink again, "
                                 "not even if this deploy fails.",
                                 service->name, copies_size(size).text);
                else if (size == 0 && had > 0)
                        describe_end(app, plan, service->name, &group);
        }
}

/* ---- after the change ---- */

static bool is_under_way(const json_t *volume) {
        const json_t *mirror = json_object_get(volume, "mirror");
        const char *state = json_text(mirror, "state");

        if (str_equals(state, "paired") || str_equals(state, "alone"))
                return json_amount(mirror, "bytes") < json_amount(mirror, "wantedBytes");
        return str_equals(state, "preparing") || str_equals(state, "ending");
}

/* The application's first volume that satisfies the test, or NULL. */
static const json_t *find_volume(const App *app, const json_t *all, bool (*test)(const json_t *volume)) {
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (*service_of(app, volume).text && test(volume))
                        return volume;
        return NULL;
}

static bool is_not_ready(const json_t *volume) {
        return *json_text(volume, "machine") && !str_equals(json_text(volume, "state"), "ready");
}

/* A unit that was stopped for its data stays so for a moment after that is ready. Jobs may take as long as they like. */
static bool are_services_back(const App *app) {
        instances_foreach (&app->state.instances, instance) {
                const Service *service = application_service(&app->state, instance->service.text);
                const VerdictKind kind = application_verdict(&app->state, instance).kind;

                if (!service || service->kind != SERVICE_LASTING || instance->is_one_off ||
                    instance->desired != UNIT_LAUNCHED)
                        continue;
                if (kind != VERDICT_WORKS && kind != VERDICT_DONE)
                        return false;
        }
        return true;
}

typedef struct Wait {
        char *told; /* the last line */
        Usec since; /* of that line, or of the last sign that data flows */
} Wait;

static void wait_deinit(Wait *wait) {
        free(wait->told);
}

/* Takes `line`. Returns how long nothing has changed. */
static Usec tell(const App *app, Wait *wait, char *line, bool is_busy) {
        _cleanup_free_ char *text = line, *named = text ? machine_names_apply(fleet_names(), text) : NULL;
        const bool is_new = named && !(wait->told && str_equals(named, wait->told));

        if (is_new) {
                printf("%s.\n", named);
                app->ui->flush();
                free(wait->told);
                wait->told = take_ptr(named);
        }
        if (is_new || is_busy)
                wait->since = clock_monotonic();
        return clock_monotonic() - wait->since;
}

/* Returns 1 if there is more to wait for, 0 if not, and -1 if it has failed. */
static int look(App *app, Wait *wait, const json_t *all) {
        const json_t *volume = find_volume(app, all, is_under_way), *mirror = json_object_get(volume, "mirror");
        Usec idle;

        if (!volume && (!wait->told || (!find_volume(app, all, is_not_ready) && are_services_back(app))))
                return 0;
        if (volume)
                idle = tell(app, wait,
                            str_printf("The mirror of %s: %s", service_of(app, volume).text, json_text(mirror, "why")),
                            json_flag(mirror, "busy"));
        else
                idle = tell(app, wait, strdup("Waiting until the services work again"), false);
        if (idle < (json_flag(mirror, "stuck") ? STUCK_PATIENCE : IDLE_PATIENCE))
                return 1;
        ui_complain(app->ui,
                    "%s. The new version stays, and so does the old data. \"faering status\" shows how it goes on",
                    volume ? "the mirror is not as you have asked yet, and fleet keeps trying"
                           : "not all services work again yet");
        return -1;
}

static void tell_result(const App *app, const json_t *all) {
        _cleanup_string_list_ StringList told = {0};
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const json_t *mirror = json_object_get(volume, "mirror");

                if (!*service_of(app, volume).text || !json_flag(mirror, "partnerHasAll") ||
                    string_list_contains(&told, json_text(mirror, "name")))
                        continue;
                (void)string_list_add(&told, json_text(mirror, "name")); /* at worst the line is repeated */
                printf("The data of %s is on %s and on %s.\n", service_of(app, volume).text,
                       fleet_machine_label(json_text(mirror, "home")).text,
                       fleet_machine_label(json_text(mirror, "partner")).text);
        }
}

bool app_has_mirrors(const App *app, const Version *version) {
        return *copies_overall(&app->state.head.options, version, COPY_KEY_MIRROR) ||
               (app->state.current && *copies_overall(&app->state.head.before, app->state.current, COPY_KEY_MIRROR));
}

bool app_mirrors_are_changing(const App *app) {
        json_auto_t *all = NULL;

        if (!version_is_tied(app->state.current) || fleet_client_get_volumes(app->fleet, &all, NULL) < 0)
                return false;
        return find_volume(app, all, is_under_way);
}

int app_await_mirrors(App *app) {
        _cleanup_(wait_deinit) Wait wait = {0};

        for (;;) {
                json_auto_t *all = NULL;
                int r;

                if (fleet_get_volumes(app_group(app), &all) != 0)
                        return CLI_FAILED;
                /* The last look at the units may be from before their stop, although the volumes are past it. */
                if (!find_volume(app, all, is_under_way) && app_look(app) != 0)
                        return CLI_FAILED;
                r = look(app, &wait, all);
                if (r == 0 && wait.told)
                        tell_result(app, all);
                if (r <= 0)
                        return r < 0 ? CLI_FAILED : 0;
                if (app_wait(app, clock_monotonic() + LOOK_EVERY) != 0)
                        return CLI_FAILED;
        }
}
