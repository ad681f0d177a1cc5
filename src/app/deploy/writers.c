/*
 * Reads the current and pending versions of all applications. One from before 0.5.0 does not say which of its mounts are
 * read-only or external. Its sealed files do, and they are read only where the answer can matter.
 */
#include "app/deploy/writers.h"

#include <errno.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "app/deploy/writers-files.h"
#include "app/draft/diff.h"
#include "app/model/databases.h"
#include "app/model/sharing.h"
#include "app/model/writes.h"
#include "base/json.h"
#include "base/text.h"
#include "fleet/unit/path-findings.h"

enum { LINK_ROUNDS = 40, LINK_PAUSE_USEC = 200000 }; /* a machine gives a path up after five seconds */

typedef struct Survey {
        FleetClient *fleet;
        Heads heads;
        Deployment *all; /* the survey owns their versions */
        size_t count;
} Survey;

static void survey_deinit(Survey *survey) {
        for (size_t i = 0; i < survey->count; i++)
                (void)version_unref((Version *)survey->all[i].version);
        free(survey->all);
        heads_deinit(&survey->heads);
}

static int add_deployment(Survey *survey, const char *name, unsigned number, const AppOptions *options, Error *error) {
        Version *version = NULL;
        const int r = number > 0 ? app_load_version(survey->fleet, name, number, &version, error) : 0;

        if (version)
                survey->all[survey->count++] = (Deployment){version, options};
        return r == -ENOENT ? 0 : r; /* a command has removed it meanwhile */
}

static int survey_read(Survey *survey, Error *error) {
        int r = app_load_heads(survey->fleet, &survey->heads, error);

        if (r < 0)
                return r;
        survey->all = calloc(2 * survey->heads.names.length + 1, sizeof(*survey->all));
        if (!survey->all)
                return -ENOMEM;
        for (size_t i = 0; i < survey->heads.names.length; i++) {
                const Head *head = &survey->heads.items[i];

                r = add_deployment(survey, survey->heads.names.items[i], head->current, &head->before, error);
                if (r < 0)
                        return r;
                r = add_deployment(survey, survey->heads.names.items[i], head->pending, &head->options, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* *ret is NULL if fleet refuses the service's files. */
static int read_container(FleetClient *fleet, const Service *service, json_t **ret, Error *error) {
        _cleanup_free_ char *target = str_printf("/faering/v1/files/%s", service->bundle);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_send(
                fleet, &(FleetRequest){.method = "GET", .target = target, .takes_refusals = true}, &answer, error);

        if (r < 0)
                return r;
        *ret = app_container_of(json_object_get(answer.json, "files"));
        return 0;
}

/* ---- older versions ---- */

/* A service keeps its guess if fleet refuses its files, as it does on a worker. */
static int open_bundles(FleetClient *fleet, const Version *version, Error *error) {
        version_foreach (version, service) {
                json_auto_t *container = NULL;
                int r;

                if (!service->has_guessed_writes ||
                    (service->n_writes == 0 && !service->writes_data && !service_shares_machine(service)))
                        continue;
                r = read_container(fleet, service, &container, error);
                if (r < 0)
                        return r;
                if (container && service_find_writes(version, service, container) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The guess misses the files of a database that has another folder than usual, or has it under "shared". */
static bool may_hide_a_database(const Service *service) {
        return service->writes_data && database_find(service->image.name) && !services_share_database(service, service);
}

static bool needs_a_closer_look(const Version *version, const Sharings *guessed) {
        sharings_foreach (guessed, sharing) {
                const bool matters = sharing->harm != HARM_NONE || sharing_has_one_image(sharing) ||
                                     *sharing->first.write->database || *sharing->second.write->database;

                if (matters && (sharing->first.of.version == version || sharing->second.of.version == version))
                        return true;
        }
        version_foreach (version, service)
                if (may_hide_a_database(service))
                        return true;
        return false;
}

/* Adds the sharing of `own`, or with NULL that of all. */
static int add_sharings(const Survey *survey, const Deployment *own, Sharings *found) {
        if (own)
                return sharings_add(found, *own, survey->all, survey->count);
        for (size_t i = 0; i < survey->count; i++)
                if (sharings_add(found, survey->all[i], survey->all, i) < 0)
                        return -ENOMEM;
        return 0;
}

static int read_command(FleetClient *fleet, const Writer *writer, Error *error) {
        json_auto_t *container = NULL;
        const int r = writer->service->command == 0 ? read_container(fleet, writer->service, &container, error) : 0;

        if (container)
                service_note_command(version_service(writer->of.version, writer->service->name), container);
        return r;
}

/* As add_sharings(), but it first reads the commands that matter. */
static int judge_sharings(const Survey *survey, const Deployment *own, Sharings *found, Error *error) {
        _cleanup_sharings_ Sharings rough = {0};

        if (add_sharings(survey, own, &rough) < 0)
                return -ENOMEM;
        sharings_foreach (&rough, sharing) {
                int r;

                if (sharing->first.service == sharing->second.service || !sharing_has_one_image(sharing))
                        continue;
                r = read_command(survey->fleet, &sharing->first, error);
                if (r < 0)
                        return r;
                r = read_command(survey->fleet, &sharing->second, error);
                if (r < 0)
                        return r;
        }
        return add_sharings(survey, own, found);
}

/* Reads the cluster, with the bundles that matter for `own`, or with NULL for any application. */
static int survey_open(Survey *survey, const Deployment *own, Error *error) {
        _cleanup_sharings_ Sharings guessed = {0};
        _cleanup_free_ bool *opens = NULL;
        int r = survey_read(survey, error);

        if (r < 0)
                return r;
        opens = calloc(survey->count + 1, sizeof(*opens));
        if (!opens || add_sharings(survey, own, &guessed) < 0)
                return -ENOMEM;
        /* All are chosen first, since `guessed` points to the writes that the bundles replace. */
        for (size_t i = 0; i < survey->count; i++)
                opens[i] = (own && str_equals(survey->all[i].version->name, own->version->name)) ||
                           needs_a_closer_look(survey->all[i].version, &guessed);
        for (size_t i = 0; i < survey->count; i++) {
                r = opens[i] ? open_bundles(survey->fleet, survey->all[i].version, error) : 0;
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- symbolic links ---- */

static int list_paths(const Version *version, StringList *paths) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->n_writes; i++)
                        if (volume_is_path(service->writes[i].source) &&
                            list_add_once(paths, service->writes[i].source) < 0)
                                return -ENOMEM;
        return 0;
}

/* Adds the paths that lead elsewhere on that machine. One that is silent, or of an older release, adds none. */
static int ask_for_links(FleetClient *fleet, const char *machine, const StringList *paths, Pairs *links) {
        json_auto_t *question = json_pack("{s:o, s:b}", "paths", json_from_list(paths), "resolve", true);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        for (unsigned round = 0; round < LINK_ROUNDS; round++) {
                bool is_looking = false;
                const char *path;
                json_t *real;

                (void)fleet_client_call(fleet, "POST", question, &answer, &(Error){0}, "/faering/v1/paths?machine=%s",
                                        machine);
                json_object_foreach (json_object_get(answer.json, "resolved"), path, real) {
                        is_looking |= json_is_null(real);
                        if (json_is_string(real) && !str_equals(path, json_as_text(real)) &&
                            pairs_set(links, path, json_as_text(real)) < 0)
                                return -ENOMEM;
                }
                if (!is_looking)
                        break;
                (void)usleep(LINK_PAUSE_USEC);
        }
        return 0;
}

static int apply_links(const Version *version, const Pairs *links) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->n_writes; i++) {
                        ServiceWrite *write = &service->writes[i];
                        const char *real = pairs_get(links, write->source);
                        _cleanup_free_ char *files = NULL;

                        if (!*real)
                                continue;
                        files = volume_contains(write->source, write->files)
                                        ? str_printf("%s%s", real, write->files + strlen(write->source))
                                        : strdup("");
                        if (!files || keep_text(&service->room, files, &write->files) < 0 ||
                            keep_text(&service->room, real, &write->source) < 0)
                                return -ENOMEM;
                }
        return 0;
}

/* Puts the real paths into the survey and into `own`. A link can change, so that must not be a version which is to be stored. */
static int follow_links(App *app, const Survey *survey, const Version *own) {
        _cleanup_string_list_ StringList paths = {0}, machines = {0};
        _cleanup_pairs_ Pairs links = {0};

        if (list_paths(own, &paths) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; paths.length > 0 && i < survey->count; i++)
                if (list_paths(survey->all[i].version, &paths) < 0)
                        return app_out_of_memory(app);
        if (paths.length < 2)
                return 0;
        if (app_list_machines(app, &machines) != 0)
                return UI_FAILED;
        for (size_t at = 0; at < paths.length; at += PATH_FINDINGS_MAX) {
                const StringList some = {.items = paths.items + at,
                                         .length = min_of(paths.length - at, (size_t)PATH_FINDINGS_MAX)};

                for (size_t i = 0; i < machines.length; i++)
                        if (ask_for_links(app->fleet, machines.items[i], &some, &links) < 0)
                                return app_out_of_memory(app);
        }
        for (size_t i = 0; i < survey->count; i++)
                if (apply_links(survey->all[i].version, &links) < 0)
                        return app_out_of_memory(app);
        return apply_links(own, &links) < 0 ? app_out_of_memory(app) : 0;
}

/* ---- a change ---- */

static int note_writer(json_t *names, const Writer *writer, const char *app) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        (void)buffer_append_string(&name, writer->service->name);
        if (!str_equals(writer->of.version->name, app))
                (void)buffer_printf(&name, " of %s", writer->of.version->name);
        if (writer->instances > 1)
                (void)buffer_printf(&name, " (%u instances)", writer->instances);
        return json_object_set(names, buffer_string(&name), json_true()) < 0 ? -ENOMEM : 0;
}

static int write_remarks(const App *app, const Sharings *sharings, StringList *to) {
        json_auto_t *by_data = json_object();
        const char *data, *name;
        json_t *names, *value;

        sharings_foreach (sharings, sharing) {
                _cleanup_buffer_ Buffer what = BUFFER_INIT;

                sharing_name_data(sharing, &what);
                if (!json_object_get(by_data, text_of(&what)))
                        (void)json_object_set_new(by_data, text_of(&what), json_object());
                names = json_object_get(by_data, text_of(&what));
                if (note_writer(names, &sharing->second, app->name) < 0 ||
                    note_writer(names, &sharing->first, app->name) < 0)
                        return -ENOMEM;
        }
        json_object_foreach (by_data, data, names) {
                _cleanup_buffer_ Buffer list = BUFFER_INIT;

                json_object_foreach (names, name, value)
                        text_list(&list, name);
                if (string_list_take(to, str_printf("Several containers can write to %s: %s.", data, text_of(&list))) <
                    0)
                        return -ENOMEM;
        }
        return 0;
}

static int refuse(const App *app, const Sharing *sharing) {
        _cleanup_buffer_ Buffer what = BUFFER_INIT, advice = BUFFER_INIT;

        sharing_describe(sharing, "would write", &what);
        sharing_advise(sharing, &advice);
        return ui_fail(app->ui, "%s. Nothing was changed. %s%s", text_of(&what), text_of(&advice),
                       app->key ? ", and let an administrator deploy that" : "");
}

static void warn_of_first_harm(const App *app, const Sharings *sharings) {
        _cleanup_buffer_ Buffer what = BUFFER_INIT, advice = BUFFER_INIT;

        sharings_foreach (sharings, sharing) {
                if (!sharing_is_harmful(sharing))
                        continue;
                sharing_describe(sharing, "already write", &what);
                sharing_advise(sharing, &advice);
                app_note(app, NOTE(.kind = NOTE_RISK, .script = SCRIPT_WARNING), "%s. %s", text_of(&what),
                         text_of(&advice));
                return;
        }
}

static bool writes_anything(const Version *version) {
        version_foreach (version, service)
                if (service->n_writes > 0)
                        return true;
        return false;
}

int app_check_writers(App *app, const Version *version, WriterRemarks *remarks) {
        _cleanup_(survey_deinit) Survey survey = {.fleet = app->fleet};
        _cleanup_version_ Version *copy = version_new(version->name);
        const Deployment own = {copy, &app->state.head.options};
        _cleanup_sharings_ Sharings before = {0}, after = {0};
        Error error = {"out of memory"};

        if (open_bundles(app->fleet, version, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (!writes_anything(version))
                return 0;
        if (!copy)
                return app_out_of_memory(app);
        version_foreach (version, service)
                if (version_copy_service(copy, service) < 0)
                        return app_out_of_memory(app);
        copy->commit = version->commit;
        if (survey_open(&survey, &own, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (follow_links(app, &survey, copy) != 0)
                return UI_FAILED;
        if (judge_sharings(&survey, &own, &after, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        for (size_t i = 0; i < survey.count; i++)
                if (str_equals(survey.all[i].version->name, app->name) &&
                    judge_sharings(&survey, &survey.all[i], &before, &error) < 0)
                        return ui_fail(app->ui, "%s", error.text);
        if (app_find_new_databases(app, &after, &before) != 0)
                return UI_FAILED;
        sharings_foreach (&after, sharing)
                if (sharing_is_harmful(sharing) && sharing_is_new(sharing, &before))
                        return refuse(app, sharing);
        if (!remarks)
                return 0;
        warn_of_first_harm(app, &after);
        if (write_remarks(app, &before, &remarks->before) < 0 || write_remarks(app, &after, &remarks->after) < 0)
                return app_out_of_memory(app);
        return 0;
}

int app_claim_writers(App *app, const Version *version) {
        if (writes_anything(version) && app_lock_writers(app) != 0)
                return UI_FAILED;
        return app_check_writers(app, version, NULL);
}

/* ---- what runs ---- */

/* 1: the cluster is to run that instance, or its timer. */
static int is_launched(FleetClient *fleet, const Version *version, const Service *service, unsigned number,
                       Error *error) {
        const AppName unit = app_unit_name(version->name, service->name, number,
                                           service->kind == SERVICE_SCHEDULED ? "timer" : "service");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_call(fleet, "GET", NULL, &answer, error, "/fleet/v1/units/%s", unit.text);

        return r < 0 ? r : str_equals(json_text(answer.json, "desiredState"), "launched");
}

/* Fails if `other` of that version is running. */
static int check_stopped(App *app, const Service *service, const Version *version, const Service *other) {
        Error error = {"out of memory"};
        const int r = is_launched(app->fleet, version, other, 1, &error);

        if (r < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (r == 0)
                return 0;
        return ui_fail(app->ui,
                       "this would start a second database server on the files of %s of %s, which "
                       "loses data. Nothing was "
                       "changed: give another command after \"--\", or run \"faering app stop %s %s\" "
                       "first. If you mean it, "
                       "give %s \"x-faering: {several_writers: true}\"",
                       other->name, version->name, version->name, other->name, service->name);
}

static int check_servers(App *app, const Service *service, const Version *version) {
        version_foreach (version, other)
                if (other->kind == SERVICE_LASTING && !other->has_several_writers &&
                    services_share_database(service, other) && check_stopped(app, service, version, other) != 0)
                        return UI_FAILED;
        return 0;
}

static int check_unknown_server(App *app, const Survey *survey, const Deployment *own, const Service *service,
                                bool *is_server) {
        _cleanup_sharings_ Sharings before = {0}, after = {0};

        if (add_sharings(survey, own, &before) < 0 || add_sharings(survey, own, &after) < 0 ||
            sharings_add_one_off(&after, *own, service) < 0)
                return app_out_of_memory(app);
        if (app_find_new_databases(app, &after, &before) != 0)
                return UI_FAILED;
        sharings_foreach (&after, sharing)
                if (sharing->found && sharing->first.service == service) {
                        *is_server = true;
                        return check_stopped(app, service, own->version, service);
                }
        return 0;
}

int app_check_one_off_server(App *app, const Version *version, const Service *service, bool *is_server) {
        _cleanup_(survey_deinit) Survey survey = {.fleet = app->fleet};
        const Deployment own = {version, &app->state.head.options};
        Error error = {"out of memory"};

        if (open_bundles(app->fleet, version, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (service->kind != SERVICE_LASTING || service->has_several_writers || service->n_writes == 0)
                return 0;
        if (app_check_left_servers(app, service) != 0)
                return UI_FAILED;
        if (survey_open(&survey, &own, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (!service_has_common_database(service))
                return check_unknown_server(app, &survey, &own, service, is_server);
        *is_server = true;
        for (size_t i = 0; i < survey.count; i++)
                if (check_servers(app, service, survey.all[i].version) != 0)
                        return UI_FAILED;
        return 0;
}

static int add_row(FleetClient *fleet, const Sharing *sharing, json_t *rows, Error *error) {
        const Writer *first = &sharing->first, *second = &sharing->second;
        _cleanup_buffer_ Buffer what = BUFFER_INIT, advice = BUFFER_INIT;
        int r;

        if (json_find(rows, "subject", first->write->source))
                return 0;
        r = is_launched(fleet, first->of.version, first->service, 1, error);
        if (r <= 0)
                return r;
        r = is_launched(fleet, second->of.version, second->service, first->service == second->service ? 2 : 1, error);
        if (r <= 0)
                return r;
        sharing_describe(sharing, "write", &what);
        sharing_advise(sharing, &advice);
        r = json_array_append_new(rows, json_pack("{s:s, s:s+, s:s+}", "subject", first->write->source, "text",
                                                  text_of(&what), ".", "next", text_of(&advice), "."));
        return r < 0 ? -ENOMEM : 0;
}

int app_list_harmful_writers(FleetClient *fleet, json_t **ret, Error *error) {
        _cleanup_(survey_deinit) Survey survey = {.fleet = fleet};
        _cleanup_sharings_ Sharings sharings = {0};
        json_auto_t *rows = json_array();
        bool is_whole = true;
        int r = survey_open(&survey, NULL, error);

        if (r < 0)
                return r;
        r = judge_sharings(&survey, NULL, &sharings, error);
        if (r < 0)
                return r;
        r = app_find_databases(fleet, &sharings, error);
        if (r < 0)
                return r;
        sharings_foreach (&sharings, sharing) {
                if (!sharing_is_harmful(sharing))
                        continue;
                if (sharing->first.service->has_guessed_writes || sharing->second.service->has_guessed_writes) {
                        is_whole = false;
                        continue;
                }
                r = add_row(fleet, sharing, rows, error);
                if (r < 0)
                        return r;
        }
        *ret = take_ptr(rows);
        return is_whole ? 0
                        : error_set(
                                  error, -ENOKEY,
                                  "needs full access on a voter for applications that an earlier release has deployed");
}
