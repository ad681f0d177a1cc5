/* "faering volume drill": asks the holder of a copy for a drill, and waits for its result. src/data/drill does the work. */
#include "data/drill/drill.h"

#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/duration.h"
#include "cli/volume/volume.h"
#include "client/fleet/service.h"

enum { EVERY_MIN_SEC = 600, EVERY_MAX_SEC = 366 * 86400, BEGIN_SEC = 60, LOOK_MSEC = 500 };

typedef struct Request {
        json_int_t every;  /* -1 leaves the schedule as it is, and 0 ends it */
        json_int_t number; /* that it has got */
} Request;

static void note_request(DrillRecord *record, void *userdata) {
        Request *request = userdata;

        record->asked = request->number = request->every == 0 ? 0 : record->asked + 1;
        record->asked_at = clock_wall() / (WallUsec)USEC_PER_SEC;
        if (request->every > 0)
                record->every = request->every;
}

/* Adds the volume that stands for this one's group. That is the first, unless others have a record already. Of instances
 * that hold the same data, the first stands for all. */
static int add_group(json_t *all, const json_t *volume, const json_t *rows, json_t *chosen) {
        const json_t *leading = fleet_find_volume(all, json_item(json_object_get(volume, "sameData"), 0));
        const json_t *names = json_object_get(leading ?: volume, "group");
        const char *first = json_item(names, 0);

        for (size_t i = 0; i < json_array_size(rows); i++) {
                DrillRecord record;

                if (drill_record_read(json_array_get(rows, i), &record) < 0 || !json_has_text(names, record.volume))
                        continue;
                first = "";
                if (app_list_add(chosen, record.volume) < 0)
                        return -ENOMEM;
        }
        return *first ? app_list_add(chosen, first) : 0;
}

/* The name is that of a volume, or else of an application. */
static int choose_groups(FleetGroup *group, json_t *all, const char *name, json_t *chosen) {
        _cleanup_app_ App app = {.fleet = &group->client, .ui = &group->ui, .name = name};
        const json_t *named = fleet_find_volume(all, name) ?: volume_find_by_title(all, name), *volume, *user;
        json_auto_t *rows = NULL;
        size_t i, k;

        if (fleet_check(group, drill_records_load(&group->client, &rows, &group->error)) != 0 ||
            (!named && app_name_check(name, NULL) == 0 && app_read(&app, false) != 0))
                return CLI_FAILED;
        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                bool is_meant = volume == named;

                json_array_foreach (json_object_get(volume, "users"), k, user)
                        is_meant |= app_unit(&app, json_as_text(user))->exists;
                if (is_meant && add_group(all, volume, rows, chosen) < 0)
                        return app_out_of_memory(&app);
        }
        if (json_array_size(chosen) == 0)
                return fleet_fail(group, "%s is neither a volume nor an application with data; see \"%s list\"", name,
                                  group->program);
        return 0;
}

static int check_copy(FleetGroup *group, const char *name, const json_t *copy) {
        if (!json_is_object(copy))
                return fleet_fail(group, "%s has no copy to drill. \"%s copy\" makes one", name, group->program);
        if (!json_flag(copy, "present"))
                return fleet_fail(group, "the copy of %s is on %s, which is away", name, fleet_place_label(copy).text);
        return 0;
}

static int check_group(FleetGroup *group, json_t *all, const char *name) {
        _cleanup_(drill_group_deinit) DrillGroup drilled = {.app = {.fleet = &group->client, .ui = &group->ui}};
        const json_t *volume = fleet_find_volume(all, name), *copy = json_object_get(volume, "copy");
        _cleanup_string_list_ StringList voters = {0};

        if (drill_group_read(&drilled, all, volume) != 0 || check_copy(group, name, copy) != 0 ||
            app_list_image_servers(&drilled.app, &voters) != 0)
                return CLI_FAILED;
        if (!string_list_contains(&voters, json_text(copy, "machine")))
                return fleet_fail(
                        group, "%s cannot be drilled: its copy is on %s, which is a worker or runs no container engine",
                        name, fleet_place_label(copy).text);
        return 0;
}

static int print_result(FleetGroup *group, const DrillRecord *record) {
        Slice rest = slice_trim(slice_from(record->result.log)), line;

        if (record->result.has_passed) {
                printf("The drill of %s has passed: %s.\n", record->volume, record->result.text);
                return CLI_OK;
        }
        fleet_complain(group, "the drill of %s has failed: %s", record->volume, record->result.text);
        while (rest.length > 0 && slice_split(&rest, '\n', &line))
                ui_remark(&group->ui, "  %.*s\n", (int)line.length, line.data);
        return CLI_FAILED;
}

/* The unit is provided in each round, since a machine that had not seen the request may have destroyed it. */
static int await_result(FleetGroup *group, const char *name, json_int_t number) {
        group->client.outage = DRILL_OUTAGE;
        for (Usec seen = clock_monotonic();; (void)usleep(LOOK_MSEC * USEC_PER_MSEC)) {
                json_auto_t *all = NULL, *rows = NULL;
                const json_t *copy;
                DrillRecord record;

                cli_flush();
                if (fleet_check(group, drill_record_load(&group->client, name, &record, &group->error)) != 0)
                        return CLI_FAILED;
                if (record.answered >= number)
                        return print_result(group, &record);
                if (record.asked < number)
                        return fleet_fail(group, "somebody has ended the drills of %s", name);
                if (fleet_check(group, service_provide_unit(&group->client, OWN_UNIT_DRILL, "", SERVICE_TEXT_KEEP,
                                                            &group->error)) != 0 ||
                    fleet_check(group, drill_records_load(&group->client, &rows, &group->error)) != 0 ||
                    fleet_get_volumes(group, &all) != 0)
                        return CLI_FAILED;
                copy = json_object_get(fleet_find_volume(all, name), "copy");
                if (check_copy(group, name, copy) != 0)
                        return fleet_fail(group, "the drill runs as soon as it can");
                if (json_find(rows, "name", drill_mark_name(json_text(copy, "machine")).text))
                        seen = clock_monotonic();
                if (clock_monotonic() - seen > BEGIN_SEC * USEC_PER_SEC)
                        return fleet_fail(
                                group,
                                "%s has not begun the drill of %s, and does so as soon as it can. It may be receiving "
                                "a volume, or need an upgrade; see \"faering fleet journal " DRILL_UNIT "\"",
                                fleet_place_label(copy).text, name);
        }
}

/* All groups are checked before any is asked for, and all are asked for before the wait, which the user may end. */
static int drill(FleetGroup *group, const char *name, Request request) {
        json_auto_t *all = NULL, *chosen = json_array(), *numbers = json_object();
        int code = CLI_OK;

        if (fleet_get_volumes(group, &all) != 0 || choose_groups(group, all, name, chosen) != 0)
                return CLI_FAILED;
        for (size_t i = 0; request.every != 0 && i < json_array_size(chosen); i++)
                if (check_group(group, all, json_item(chosen, i)) != 0)
                        return CLI_FAILED;
        for (size_t i = 0; i < json_array_size(chosen); i++) {
                const char *volume = json_item(chosen, i);

                if (fleet_check(group, drill_record_change(&group->client, volume, note_request, &request,
                                                           &group->error)) != 0)
                        return CLI_FAILED;
                if (json_object_set_new(numbers, volume, json_integer(request.number)) < 0)
                        return fleet_fail(group, "out of memory");
                if (request.every == 0)
                        printf("The group of %s is no longer drilled.\n", volume);
                else if (request.every > 0)
                        printf("Drilling the group of %s, now and every %s\n", volume,
                               duration_spell((Usec)request.every * USEC_PER_SEC).text);
                else
                        printf("Drilling the group of %s\n", volume);
        }
        for (size_t i = 0; request.every != 0 && i < json_array_size(chosen); i++)
                code |= await_result(group, json_item(chosen, i), json_int(numbers, json_item(chosen, i)));
        return code;
}

int volume_verb_drill(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_free_ char *every = NULL;
        bool serves = false, clears = false;
        Request request = {.every = -1};
        const Option options[] = {
                {"every", 0, OPTION_STRING, "TIME", NULL,
                 "repeat it this often, such as 1d; \"never\" ends that, and forgets the last result", &every, NULL},
                {"serve", 0, OPTION_SWITCH, NULL, NULL, NULL, &serves, NULL}, /* these two are for the unit */
                {"clear", 0, OPTION_SWITCH, NULL, NULL, NULL, &clears, NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if (serves)
                drill_serve(&group->client, &group->ui);
        if (clears)
                return drill_site_clear(&group->ui);
        if (every && str_equals(every, "never"))
                request.every = 0;
        else if (!service_read_span(every, EVERY_MIN_SEC, EVERY_MAX_SEC, &request.every))
                return fleet_refuse(group, "%s--every takes a time from 10min to 1y, such as 1d, or never",
                                    service_span_fault(every));
        volume_name_normalize(call->arguments.items[0]);
        return drill(group, call->arguments.items[0], request);
}
