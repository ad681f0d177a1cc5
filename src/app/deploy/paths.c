/* Machines report only on the paths of units that exist. So a deploy asks them itself, before it makes its plan. */
#include "app/deploy/paths.h"

#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/names.h"
#include "fleet/unit/path-findings.h"

enum { ASK_SEC = 8, AGAIN_MSEC = 200 }; /* a machine says after five seconds that a path hangs */

/* Without memory, it is unasked. */
static PathFinding finding_of(const json_t *report, const char *path) {
        _cleanup_path_findings_ PathFindings findings = {0};

        (void)path_findings_read(&findings, report);
        return path_findings_get(&findings, path);
}

/* ---- asking ---- */

/* 1: the machine is still looking. One that cannot be asked counts as silent, and never as lacking a path. */
static int ask_machine(App *app, const char *id, const StringList *paths, const char *body) {
        _cleanup_free_ char *target = str_printf("/faering/v1/paths?machine=%s", id);
        _cleanup_path_findings_ PathFindings findings = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool looks = false;

        if (!target)
                return -1;
        (void)fleet_client_send(
                app->fleet, &(FleetRequest){.method = "POST", .target = target, .body = body, .takes_refusals = true},
                &answer, &(Error){0});
        app->paths.has_old_machine |= answer.status == 404;
        for (size_t i = 0; i < paths->length; i++) {
                const PathFinding found = answer.status == 200 ? finding_of(answer.json, paths->items[i])
                                                               : (PathFinding){.content = PATH_SILENT};

                looks |= found.content == PATH_UNASKED;
                if (path_findings_put(&findings, paths->items[i], found) < 0 ||
                    (found.share[0] && pairs_set(&app->paths.shares, paths->items[i], found.share) < 0))
                        return -1;
        }
        return json_object_set_new(app->paths.reports, id, path_findings_write(&findings)) < 0 ? -1 : looks;
}

/* A machine that has not answered may have the files. */
static int note_empty(App *app, const char *path) {
        bool is_empty = false;
        const json_t *report;
        const char *id;

        json_object_foreach (app->paths.reports, id, report) {
                const PathContent content = finding_of(report, path).content;

                if (content != PATH_EMPTY && content != PATH_MISSING)
                        return 0;
                is_empty |= content == PATH_EMPTY;
        }
        return string_list_add(is_empty ? &app->paths.empty : &app->paths.missing, path);
}

static int list_paths(const AppDraft *draft, StringList *paths) {
        const json_t *work;
        const char *name;

        json_object_foreach (draft->work, name, work)
                for (size_t i = 0; i < json_array_size(json_object_get(work, "binds")); i++)
                        if (list_add_once(paths, json_item(json_object_get(work, "binds"), i)) < 0)
                                return -1;
        return 0;
}

/* A first version whose service has never had a machine has no data. */
static int note_data(App *app, const Version *version) {
        version_foreach (version, service) {
                if (version != app->state.current && !*app_machine_of(app, service->name, 1))
                        continue;
                for (size_t i = 0; i < service->data.values.length; i++) {
                        const char *path = service->data.values.items[i];

                        if (!pairs_has(&app->paths.data, path) &&
                            pairs_set(&app->paths.data, path,
                                      string_list_contains(&service->volumes, path) ? path : "") < 0)
                                return -1;
                }
        }
        return 0;
}

int app_note_data_paths(App *app) {
        if (note_data(app, app->state.current) < 0 || note_data(app, app->state.pending) < 0)
                return app_out_of_memory(app);
        return 0;
}

int app_ask_paths(App *app, const AppDraft *draft) {
        const Usec end = clock_monotonic() + ASK_SEC * USEC_PER_SEC;
        _cleanup_string_list_ StringList paths = {0}, machines = {0};
        json_auto_t *question = NULL;
        _cleanup_free_ char *body = NULL;

        if (app_note_data_paths(app) != 0)
                return UI_FAILED;
        if (list_paths(draft, &paths) < 0)
                return app_out_of_memory(app);
        if (paths.length == 0)
                return 0;
        if (app_list_machines(app, &machines) != 0)
                return UI_FAILED;
        app->paths.reports = json_object();
        question = json_pack("{s:o}", "paths", json_from_list(&paths));
        body = json_dumps(question, JSON_COMPACT);
        while (machines.length > 0) {
                _cleanup_string_list_ StringList looking = {0};

                for (size_t i = 0; i < machines.length; i++) {
                        const int r = body ? ask_machine(app, machines.items[i], &paths, body) : -1;

                        if (r < 0 ||
                            (r > 0 && clock_monotonic() < end && string_list_add(&looking, machines.items[i]) < 0))
                                return app_out_of_memory(app);
                }
                string_list_swap(&looking, &machines);
                if (machines.length > 0)
                        (void)usleep(AGAIN_MSEC * USEC_PER_MSEC);
        }
        for (size_t i = 0; i < paths.length; i++)
                if (note_empty(app, paths.items[i]) < 0)
                        return app_out_of_memory(app);
        return 0;
}

bool app_machine_lacks_path(const App *app, const char *machine, const char *path) {
        const Usec end = clock_monotonic() + ASK_SEC * USEC_PER_SEC;
        json_auto_t *question = json_pack("{s:[s]}", "paths", path);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        while (clock_monotonic() < end) {
                PathContent content;

                if (fleet_client_call(app->fleet, "POST", question, &answer, &(Error){0},
                                      "/faering/v1/paths?machine=%s", machine) < 0 ||
                    answer.status != 200)
                        return false;
                content = finding_of(answer.json, path).content;
                if (content != PATH_UNASKED)
                        return content == PATH_MISSING;
                (void)usleep(AGAIN_MSEC * USEC_PER_MSEC);
        }
        return false;
}

/* ---- saying ---- */

/* Appends the names of the machines that have said this of the path. */
static void name_machines(const App *app, const char *path, PathContent content, Buffer *to) {
        _cleanup_string_list_ StringList ids = {0};
        const json_t *report;
        const char *id;

        json_object_foreach (app->paths.reports, id, report)
                if (finding_of(report, path).content == content)
                        (void)string_list_add(&ids, id);
        app_name_machines(&ids, to);
}

static void describe_path(const App *app, const Service *service, const char *path) {
        const char *share = pairs_get(&app->paths.shares, path);
        _cleanup_buffer_ Buffer having = BUFFER_INIT, silent = BUFFER_INIT;
        const bool is_needed = service_unit_has(service, "NeedsPath", path);
        const bool is_empty = string_list_contains(&app->paths.empty, path);
        const Service *old = version_service(app->state.current, service->name);
        const bool was_needed = old && service_unit_has(old, "NeedsPath", path);
        const Note need = {.kind = NOTE_ADVICE, .is_known = was_needed};

        name_machines(app, path, is_empty ? PATH_EMPTY : PATH_PRESENT, &having);
        name_machines(app, path, PATH_SILENT, &silent);
        if (is_needed && *share)
                app_note(app, service->writes_data ? NOTE(.kind = NOTE_RISK) : need,
                         "%s is a network share (%s). %s runs only where that is mounted (now on %s), and it is not "
                         "copied.%s",
                         path, share, service->name, text_of(&having),
                         service->writes_data
                                 ? " A machine that is cut off keeps using it while the service starts elsewhere."
                                 : "");
        else if (is_needed)
                app_note(app, need,
                         "%s only reads %s, and runs only where that exists (now on %s). It is not copied, unless "
                         "\"x-faering: data:\" names it.",
                         service->name, path, text_of(&having));
        else if (*share && string_list_contains(&service->volumes, path))
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = old && string_list_contains(&old->volumes, path)),
                         "%s is a network share (%s), and counts as data: %s stays on one machine, and copies read it "
                         "over the network. To avoid both, name it under \"x-faering: shared:\".",
                         path, share, service->name);
        if (!is_needed && string_list_contains(&service->made_paths, path))
                app_warn(app,
                         "no machine that is on has files at %s, so %s gets an empty directory wherever it "
                         "runs. Once the files are there, a deploy with --recreate --only %s keeps it with them",
                         path, service->name, service->name);
        if (is_needed && is_empty)
                app_warn(app,
                         "%s is empty on all machines that are on. If a disk or share belongs there, mount "
                         "it first",
                         path);
        if (buffer_length(&silent) > 0)
                app_warn(app, "there is no answer about %s from %s", path, text_of(&silent));
}

static void describe_share_volumes(const App *app, const ComposeProject *project, const Service *service) {
        const json_t *declared;
        const char *key;

        json_object_foreach (json_object_get(project->model, "volumes"), key, declared) {
                const char *type = json_text(json_object_get(declared, "driver_opts"), "type");

                if (path_type_is_share(type) && string_list_contains(&service->volumes, json_text(declared, "name")))
                        app_note(app, NOTE(.kind = NOTE_RISK),
                                 "The volume %s is a network share (%s). It is not copied, and it keeps %s on one "
                                 "machine, unless \"x-faering: shared:\" names it.",
                                 key, type, service->name);
        }
}

void app_describe_paths(const App *app, const ComposeProject *project, const AppDraft *draft,
                        const StringList *changed) {
        for (size_t i = 0; i < changed->length; i++) {
                const Service *service = version_service(draft->version, changed->items[i]);
                const json_t *work = json_object_get(draft->work, service->name),
                             *binds = json_object_get(work, "binds");

                for (size_t k = 0; k < json_array_size(binds); k++)
                        describe_path(app, service, json_item(binds, k));
                describe_share_volumes(app, project, service);
        }
}

void app_explain_paths(const App *app, const Service *service) {
        const json_t *first = json_object_iter_value(json_object_iter(app->paths.reports)), *entry;
        bool lacks = false;
        const char *path;

        json_object_foreach (json_object_get(first, "paths"), path, entry)
                for (PathContent content = PATH_SILENT; content < PATH_PRESENT; content++) {
                        _cleanup_buffer_ Buffer names = BUFFER_INIT;

                        name_machines(app, path, content, &names);
                        if (buffer_length(&names) == 0 || !service_unit_has(service, "NeedsPath", path))
                                continue;
                        ui_complain(app->ui, "on %s, %s %s", text_of(&names), path, path_content_phrase(content));
                        lacks = true;
                }
        if (lacks)
                ui_complain(app->ui,
                            "%s runs only where its paths are, and machines that are off were not asked. Mount the "
                            "disk or share, or put the files there. A path that may be missing or empty belongs under "
                            "\"x-faering: shared:\"",
                            service->name);
}
