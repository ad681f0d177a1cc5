/* Sends no request unless a sharing or an overlap depends on the files. A machine of an older release finds nothing. */
#include "app/deploy/writers-files.h"

#include <errno.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/json.h"

enum { ROUNDS = 25, PAUSE_USEC = 200000 };

static int list_sources(const Sharings *sharings, const Sharings *before, StringList *sources) {
        sharings_foreach (sharings, sharing) {
                if (sharing->first.service->has_several_writers || sharing->second.service->has_several_writers ||
                    !sharing_depends_on_files(sharing) || !sharing_is_new(sharing, before))
                        continue;
                if (list_add_once(sources, sharing->first.write->source) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The ID of the machine that has the source, or "". */
static const char *find_home(const json_t *volumes, const char *source) {
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(volumes, "volumes"), i, volume)
                if (volume_contains(json_text(volume, "name"), source))
                        return json_text(volume, "machine");
        return "";
}

/* The member "database" of the answer has the "name" of what was found, or none. */
static int search(FleetClient *fleet, const char *machine, const char *source, JsonAnswer *answer, Error *error) {
        json_auto_t *question = json_pack("{s:[], s:s}", "paths", "databaseIn", source);

        for (unsigned round = 0; round < ROUNDS; round++) {
                const int r = fleet_client_call(fleet, "POST", question, answer, error, "/faering/v1/paths?machine=%s",
                                                machine);

                if (r < 0)
                        return r;
                if (!json_is_null(json_object_get(answer->json, "database")))
                        return 0;
                (void)usleep(PAUSE_USEC);
        }
        return error_set(error, -ETIMEDOUT, "its file system does not answer");
}

static int ask(FleetClient *fleet, const char *machine, const char *source, Sharings *sharings, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = search(fleet, machine, source, &answer, error);
        const json_t *found = json_object_get(answer.json, "database");

        if (r < 0)
                return r;
        sharings_note_database(sharings, source, json_text(found, "name"), json_text(found, "files"));
        return 0;
}

/* Data without a home is a shared path, or is new to the cluster, so any machine may have it. */
static int ask_for_change(App *app, const char *home, const char *source, Sharings *sharings) {
        _cleanup_string_list_ StringList machines = {0};
        Error error = {"no machine is up"};
        bool has_answer = false;

        if (*home)
                has_answer = ask(app->fleet, home, source, sharings, &error) == 0;
        else if (app_list_machines(app, &machines) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < machines.length; i++)
                has_answer |= ask(app->fleet, machines.items[i], source, sharings, &error) == 0;
        if (!has_answer)
                ui_complain(app->ui,
                            "warning: cannot tell whether %s has a database, which a second writer would damage: %s",
                            source, error.text);
        return 0;
}

int app_find_new_databases(App *app, Sharings *sharings, const Sharings *before) {
        _cleanup_string_list_ StringList sources = {0};
        json_auto_t *volumes = NULL;

        if (list_sources(sharings, before, &sources) < 0)
                return app_out_of_memory(app);
        if (sources.length > 0 && app_get_volumes(app, &volumes) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < sources.length; i++)
                if (ask_for_change(app, find_home(volumes, sources.items[i]), sources.items[i], sharings) != 0)
                        return UI_FAILED;
        return 0;
}

int app_find_databases(FleetClient *fleet, Sharings *sharings, Error *error) {
        _cleanup_string_list_ StringList sources = {0}, silent = {0};
        json_auto_t *volumes = NULL;
        int r = list_sources(sharings, &(Sharings){0}, &sources);

        if (r < 0 || sources.length == 0)
                return r;
        r = fleet_client_get_volumes(fleet, &volumes, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < sources.length; i++) {
                const char *home = find_home(volumes, sources.items[i]);

                if (!*home || string_list_contains(&silent, home))
                        continue;
                if (ask(fleet, home, sources.items[i], sharings, &(Error){0}) < 0 && string_list_add(&silent, home) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- starting first ---- */

/* Returns whether two containers must not run on the source, and then sets `why`. */
static bool bars_overlap(const App *app, const char *machine, const char *source, Error *why) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        const char *database;

        if (search(app->fleet, machine, source, &answer, &error) < 0)
                return error_set(why, true, "%s cannot be searched for a database: %s", source, error.text);
        database = json_text(json_object_get(answer.json, "database"), "name");
        if (!*database)
                return false;
        return error_set(why, true, "%s has the files of %s, which a second server would damage", source, database);
}

/* Only a running instance gets an additional one beside it, so the machines of the instances are asked. */
static bool has_database(const App *app, const Service *service, Error *why) {
        instances_foreach (&app->state.instances, instance) {
                if (!instance->is_present || instance->is_one_off || !str_equals(instance->service.text, service->name))
                        continue;
                for (size_t i = 0; i < service->n_writes; i++)
                        if (bars_overlap(app, instance->machine, service->writes[i].source, why))
                                return true;
        }
        return false;
}

static void end_overlaps(const App *app, const Version *version, OverlapNews news) {
        version_foreach (version, service) {
                Error why = ERROR_NONE;

                if (!service->may_overlap || !has_database(app, service, &why))
                        continue;
                if (news == OVERLAP_WARN && application_order(&app->state, version, service) == ORDER_STARTS_FIRST)
                        app_warn(app, "%s stops first in spite of several_writers, because %s", service->name,
                                 why.text);
                service->may_overlap = false;
        }
}

/* The earlier versions count on the way back from a failure. */
void app_keep_databases_alone(const App *app, const Version *version, OverlapNews news) {
        end_overlaps(app, version, news);
        end_overlaps(app, app->state.current, OVERLAP_QUIET);
        end_overlaps(app, app->state.pending, OVERLAP_QUIET);
}
