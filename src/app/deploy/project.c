/* Gives the pure reader and the pure draft this computer's files. */
#include "app/deploy/project.h"

#include <errno.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "app/deploy/app.h"
#include "app/deploy/loading.h"
#include "app/draft/copying.h"
#include "app/draft/guard.h"
#include "app/draft/publish.h"
#include "app/draft/recording.h"
#include "app/draft/shipped.h"
#include "base/json.h"
#include "base/path.h"
#include "os/caller.h"
#include "os/confined.h"
#include "os/user-file.h"

/* A project is read more than once. `editions` may be NULL. */
static int read_from(const Editions *editions, const char *path, Buffer *content) {
        const char *inside;
        const Edition *edition = editions_locate(editions, path, &inside);

        if (edition)
                return shipped_read(edition, inside, content);
        return user_file_read_repeatably(path, COMPOSE_FILE_MAX, content, NULL);
}

static int read_file(void *editions, const char *path, Buffer *content) {
        return read_from(editions, path, content);
}

static const ComposeDisk disk = {.read = read_file};

static int measure_folder(const char *path, AppSource *source, Error *error) {
        FTS *walk =
                fts_open((char *[]){(char *)(uintptr_t)path, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
        const FTSENT *entry;
        int r = walk ? 0 : error_set_errno(error, -errno, "cannot read %s", path);

        while (r == 0 && source->bytes <= APP_BUNDLE_BYTES && source->entries <= APP_BUNDLE_ENTRIES &&
               (entry = fts_read(walk))) {
                if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS)
                        r = error_set_errno(error, -entry->fts_errno, "cannot read %s", entry->fts_path);
                else if (entry->fts_info == FTS_F && access(entry->fts_path, R_OK) < 0)
                        r = error_set_errno(error, -errno, "cannot read %s", entry->fts_path);
                source->entries += entry->fts_level > 0 && entry->fts_info != FTS_DP;
                source->bytes += entry->fts_info == FTS_F ? (size_t)entry->fts_statp->st_size : 0;
        }
        if (walk)
                (void)fts_close(walk);
        if (r == -EACCES)
                *source = (AppSource){.kind = APP_SOURCE_CLOSED};
        return r == -EACCES ? 0 : r;
}

static const AppSourceKind kinds[] = {[USER_FILE_REGULAR] = APP_SOURCE_FILE,
                                      [USER_FILE_FOLDER] = APP_SOURCE_FOLDER,
                                      [USER_FILE_SPECIAL] = APP_SOURCE_SPECIAL};

static int look(const char *path, AppSource *ret, Error *error) {
        _cleanup_free_ char *local = NULL;
        struct stat status;
        UserFile file;
        int r = user_file_look(path, &file);

        *ret = (AppSource){.kind = r < 0 ? APP_SOURCE_MISSING : kinds[file.kind]};
        if (r < 0)
                return r == -ENOENT ? 0 : error_set_errno(error, r, "cannot read %s", path);
        if (file.kind == USER_FILE_SPECIAL)
                return 0;
        r = user_file_fetch(path, NULL, &local, error);
        if (r == -EACCES && file.kind == USER_FILE_FOLDER) {
                ret->kind = APP_SOURCE_CLOSED;
                return 0;
        }
        if (r < 0)
                return r;
        if (file.kind == USER_FILE_FOLDER)
                return measure_folder(local, ret, error);
        ret->bytes = stat(local, &status) == 0 ? (size_t)status.st_size : 0;
        return 0;
}

/* These two also answer after project_read(), and then note nothing. */
static int read_and_note(void *userdata, const char *path, Buffer *content) {
        const Project *project = userdata;
        const size_t before = buffer_length(content);
        const int r = read_from(project->editions, path, content);
        const Slice added = {buffer_text(content).data + before, buffer_length(content) - before};

        return project->is_recording && recording_note_file(project->recording, path, r, added) < 0 ? -ENOMEM : r;
}

static int look_and_note(void *userdata, const char *path, AppSource *ret, Error *error) {
        const Project *project = userdata;
        const char *inside;
        const Edition *edition = editions_locate(project->editions, path, &inside);
        const int r = edition ? 0 : look(path, ret, error);

        if (edition)
                *ret = shipped_look(edition, inside);
        return r == 0 && project->is_recording ? recording_note_look(project->recording, path, ret) : r;
}

static bool is_missing(void *userdata, const char *path) {
        const Project *project = userdata;
        AppSource source;
        UserFile file;
        int r;

        if (compose_is_shipped(&project->compose, path))
                return look_and_note(userdata, path, &source, &(Error){0}) == 0 && source.kind == APP_SOURCE_MISSING;
        r = user_file_look(path, &file);
        if (r == 0 && project->is_recording && !json_object_get(json_object_get(project->recording, "paths"), path))
                (void)recording_note_look(project->recording, path, &(AppSource){.kind = kinds[file.kind]});
        return r == -ENOENT;
}

void project_deinit(Project *project) {
        json_decref(project->recording);
        app_draft_deinit(&project->draft);
        compose_project_deinit(&project->compose);
        string_list_deinit(&project->old_placement);
        json_decref(take_ptr(project->earlier));
}

AppInput project_input(Project *project) {
        project->disk = (ComposeDisk){read_and_note, project};
        return (AppInput){.project = &project->compose,
                          .disk = &project->disk,
                          .look = look_and_note,
                          .is_missing = is_missing,
                          .home = caller_variable("HOME"),
                          .now = clock_wall()};
}

static int draft(Project *project, const AppKnown *known, Error *error) {
        AppInput input = project_input(project);

        input.known = *known;
        if (!known->old_placement)
                input.known.old_placement = &project->old_placement;
        app_draft_deinit(&project->draft);
        return app_draft(&input, &project->draft, error);
}

int project_redraft(const Ui *ui, Project *project, const AppKnown *known) {
        Error error = ERROR_NONE;
        const int r = draft(project, known, &error);

        return r < 0 ? ui_check(ui, r, &error) : 0;
}

/* Adds the services with a key that 0.3.0 ignored. With `current`, only those that run without it. */
static int list_placed(const Project *project, const Version *current, StringList *names) {
        const json_t *model;
        const char *name;

        json_object_foreach (json_object_get(project->compose.model, "services"), name, model) {
                const Service *old = version_service(current, name);

                if (app_placement_key(model) && (!current || (old && old->has_old_placement)) &&
                    string_list_add(names, name) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int project_keep_placement(const Ui *ui, Project *project, const Version *current) {
        const int r = current ? list_placed(project, current, &project->old_placement) : 0;

        return r < 0 ? ui_fail(ui, "out of memory") : 0;
}

bool project_renew_placement(Project *project, const Version *current, const StringList *only) {
        StringList *names = &project->old_placement;
        const size_t before = names->length;

        for (size_t i = before; i-- > 0;) {
                if ((only->length > 0 && !string_list_contains(only, names->items[i])) ||
                    str_equals(version_service(project->draft.version, names->items[i])->unit,
                               version_service(current, names->items[i])->unit))
                        continue;
                free(names->items[i]);
                names->items[i] = names->items[--names->length];
                names->items[names->length] = NULL;
        }
        return names->length < before;
}

/* Only the cluster knows whether a service that could not be global or apart has to be. */
static int draft_first(const Ui *ui, Project *project) {
        _cleanup_string_list_ StringList all = {0};
        Error error = ERROR_NONE;
        const int r = draft(project, &(AppKnown){0}, &error);

        if (r >= 0)
                return 0;
        if (list_placed(project, NULL, &all) < 0 || all.length == 0)
                return ui_check(ui, r, &error);
        return project_redraft(ui, project, &(AppKnown){.old_placement = &all});
}

/* With ${HOME} or a variable, such a path looks like one of the user's own computer. */
static int warn_of_own_paths(ComposeProject *project, const Caller *caller) {
        const json_t *service, *mount;
        const char *name;
        size_t i;

        json_object_foreach (json_object_get(project->model, "services"), name, service)
                json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                        const char *source = json_text(mount, "source");
                        const bool is_own = path_is_within(source, project->directory) ||
                                            (strlen(caller->home) > 1 && path_is_within(source, caller->home));

                        if (str_equals(json_text(mount, "type"), "bind") && is_own &&
                            !compose_bind_is_relative(project, mount) &&
                            compose_warn(project, mount, NULL,
                                         "%s is absolute, so it is a path of the cluster's machines, and your files "
                                         "there are not "
                                         "sent. To send them, begin the path with ./ or ~/",
                                         source) < 0)
                                return -ENOMEM;
                }
        return 0;
}

/* The script gives a server no variable that the user's own files do not name. */
static void explain_unsent_variable(Error *error) {
        const Error failure = *error;

        if (caller_get() && str_starts_with(failure.text, COMPOSE_SHIPPED))
                (void)error_set(error, 0,
                                "%s. The script does not send a variable of your shell that only this file names: "
                                "give it with -e NAME=VALUE",
                                failure.text);
}

int project_read(const Ui *ui, ComposeRequest *request, Project *project) {
        _cleanup_free_ char *directory = user_file_folder();
        _cleanup_loading_ Loading loading = {0};
        Error error = ERROR_NONE;
        int r, code;

        if (!directory)
                return ui_check(ui, error_set_errno(&error, -errno, "cannot find the current directory"), &error);
        project->has_owners = !process_is_confined && !caller_get();
        request->directory = directory;
        project->editions = request->editions;
        project->recording = json_object();
        project->is_recording = true;
        r = loading_run(&loading, compose_load, request, &(ComposeDisk){read_and_note, project}, &project->compose,
                        &error);
        if (r < 0)
                explain_unsent_variable(&error);
        if (r >= 0 && recording_note_request(project->recording, &loading.request, caller_variable("HOME")) < 0)
                r = error_set(&error, -ENOMEM, "out of memory");
        if (r >= 0 && caller_get() && warn_of_own_paths(&project->compose, caller_get()) < 0)
                r = error_set(&error, -ENOMEM, "out of memory");
        request->directory = NULL;
        code = r < 0 ? ui_check(ui, r, &error) : draft_first(ui, project);
        project->is_recording = false;
        return code;
}

char *project_peek_name(const ComposeRequest *request) {
        _cleanup_free_ char *directory = user_file_folder();
        _cleanup_compose_project_ ComposeProject found = {0};
        _cleanup_loading_ Loading loading = {0};
        ComposeRequest own = *request;

        if (request->name && *request->name)
                return strdup(request->name);
        own.directory = directory;
        if (!directory || loading_run(&loading, compose_find_name, &own, &disk, &found, &(Error){0}) < 0)
                return NULL;
        return take_ptr(found.name);
}

int project_read_variables(const Ui *ui, const char *path, json_t *stored, IfStored if_stored, json_t **ret) {
        _cleanup_free_ char *directory = user_file_folder();
        _cleanup_compose_project_ ComposeProject found = {0};
        _cleanup_string_list_ StringList paths = {0};
        Error error = {.text = "out of memory"};

        if (!directory || string_list_add(&paths, path) < 0 ||
            compose_read_variables(&(ComposeRequest){.directory = directory, .env_files = paths, .stored = stored},
                                   if_stored, &disk, &found, &error) < 0)
                return ui_fail(ui, "%s", error.text);
        for (size_t i = 0; i < found.warnings.length; i++)
                ui_complain(ui, "warning: %s", found.warnings.items[i]);
        *ret = json_incref(found.variables);
        return 0;
}

/* Only a deploy may wait for a pipe, or use up standard input. */
static int read_regular_file(void *userdata, const char *path, Buffer *content) {
        const char *inside;

        if (editions_locate(userdata, path, &inside))
                return read_file(userdata, path, content);
        if (str_equals(path, "/dev/stdin") || (user_file_is_stream(path) && !str_equals(path, "/dev/null")))
                return -ESPIPE;
        return read_file(userdata, path, content);
}

json_t *project_peek_services(const ComposeRequest *request, json_t *stored) {
        _cleanup_free_ char *directory = user_file_folder();
        _cleanup_compose_project_ ComposeProject found = {0};
        _cleanup_loading_ Loading loading = {0};
        ComposeRequest own = *request;
        const ComposeDisk regular = {read_regular_file, request->editions};

        own.directory = directory;
        own.stored = stored;
        if (!directory || loading_run(&loading, compose_load, &own, &regular, &found, &(Error){0}) < 0)
                return NULL;
        return json_incref(json_object_get(found.model, "services"));
}

int project_find_name(Project *project, Error *error) {
        _cleanup_free_ char *directory = user_file_folder();
        _cleanup_loading_ Loading loading = {0};

        if (!directory)
                return error_set_errno(error, -errno, "cannot find the current directory");
        return loading_run(&loading, compose_find_name,
                           &(ComposeRequest){.directory = directory, .environment = caller_get() ? NULL : environ},
                           &(ComposeDisk){.read = read_regular_file}, &project->compose, error);
}

int project_remember_published(const Ui *ui, Project *project, const json_t *given, AppOptions *options) {
        Error error = ERROR_NONE;
        const int r = app_publish_remember(&project->compose, given, options, &error);

        return r < 0 ? ui_check(ui, r, &error) : 0;
}

bool project_is_empty(const Ui *ui, const Project *project) {
        if (json_object_size(project->draft.work) > 0)
                return false;
        ui_complain(ui, "%s",
                    project->compose.disabled.length > 0 ? "every service has a profile; select one with --profile"
                                                         : "the Compose file has no services");
        return true;
}

static bool opens_port(const Version *from, const Version *to) {
        version_foreach (to, service) {
                const Service *old = version_service(from, service->name);

                for (size_t i = 0; i < service->ports.length; i++)
                        if (!old || !string_list_contains(&old->ports, service->ports.items[i]))
                                return true;
        }
        return false;
}

/* The length of the warning's "FILE:LINE:COLUMN". One about an option has none. */
static size_t measure_place(const char *warning) {
        const char *end = strstr(warning, ": "), *column = end;

        if (!end)
                return 0;
        while (column > warning && strchr("0123456789", column[-1]))
                column--;
        return column > warning && column[-1] == ':' ? (size_t)(end - warning) : 0;
}

void project_print_warnings(const App *app, Project *project) {
        while (project->printed < project->compose.warnings.length) {
                const char *warning = project->compose.warnings.items[project->printed++];
                Note note = {.kind = NOTE_WARNING, .script = SCRIPT_WARNING, .place = measure_place(warning)};

                if (string_list_contains(&project->compose.exposures, warning)) {
                        note.kind = NOTE_RISK;
                        note.is_known = app->state.current && !opens_port(app->state.current, project->draft.version);
                }
                app_note(app, note, "%s", warning);
        }
        notes_show_minor(app->notes, app->ui);
}

int project_settle_copies(App *app, Project *project, const CopySettings *given) {
        const Ui *ui = app->ui;
        AppOptions *options = &app->state.head.options;
        const GuardCheck guarded = {options, project->draft.version, project->draft.work, &project->compose};
        Error error = ERROR_NONE;
        int r = app_copying_settle(&project->compose, &project->draft, &error);

        if (r >= 0)
                r = app_copying_keep_spellings(options, app->state.current, project->draft.version);
        if (r >= 0)
                r = app_copying_remember(options, project->draft.version, given);
        if (r >= 0)
                r = app_copying_warn_of_mirrors(&project->compose, &project->draft, options);
        if (r < 0)
                return ui_check(ui, r, &error);
        project_print_warnings(app, project);
        if (memcmp(given, &(CopySettings){0}, sizeof(*given)) != 0 && !version_is_tied(project->draft.version))
                ui_complain(ui, "warning: %s has no data, so there is nothing to copy", project->compose.name);
        return ui_check(ui, app_check_guarded(&guarded, &error), &error);
}

static int set_placeholder_image(Project *project, Service *service, Error *error) {
        const char *name =
                json_text(json_object_get(json_object_get(project->draft.work, service->name), "image"), "name");
        json_auto_t *image = json_pack("{s:s, s:s}", "name", name, "use", "");

        return image ? app_draft_set_image(&project->draft, service, image, error) : -ENOMEM;
}

static int print_service(const App *app, Project *project, Service *service) {
        const Version *version = project->draft.version;
        const json_t *image = json_object_get(json_object_get(project->draft.work, service->name), "image");
        const char *name = json_object_get(image, "arguments") ? "BUILT" : json_text(image, "name");
        _cleanup_free_ char *bundle = str_printf("%s@VERSION", app_container_name(app->name, service->name, 0).text);
        _cleanup_free_ char *unit = NULL, *timer = NULL;
        int code;

        if (!bundle || app_draft_finish(&project->draft, service, bundle, &(AppEarlier){.number = 1}) < 0)
                return app_out_of_memory(app);
        code = app_text_of(app, version, service, false, &unit) ?: app_text_of(app, version, service, true, &timer);
        if (code != 0)
                return code;
        for (unsigned number = 1; number <= app_replicas(app, service); number++) {
                ui_say(app->ui, "# %s, with the image %.*s@DIGEST\n%s\n",
                       app_unit_name(app->name, service->name, number, "service").text, (int)strcspn(name, "@\r\n"),
                       name, unit);
                if (*service->timer)
                        ui_say(app->ui, "# %s\n%s\n", app_unit_name(app->name, service->name, number, "timer").text,
                               timer);
        }
        return 0;
}

int project_print(const Ui *ui, Project *project, const StringList *scale, const CopySettings *copies,
                  const json_t *publish) {
        _cleanup_app_ App app = {.ui = ui, .name = project->compose.name};
        AppOptions *options = &app.state.head.options;
        const Version *version;
        Error error = ERROR_NONE;
        int code = project_remember_published(ui, project, publish, options);

        if (code != 0)
                return code;
        code = project_redraft(ui, project, &(AppKnown){.publish = &options->publish});
        if (code != 0)
                return code;
        project_print_warnings(&app, project);
        version = project->draft.version;
        for (size_t i = 0; i < scale->length; i++) {
                code = app_set_scale(&app, version, scale->items[i]);
                if (code != 0)
                        return code;
        }
        version_foreach (version, service) {
                const int r = set_placeholder_image(project, service, &error);

                if (r < 0)
                        return ui_check(ui, r, &error);
        }
        code = project_settle_copies(&app, project, copies);
        for (size_t i = 0; code == 0 && i < version->n_services; i++)
                code = print_service(&app, project, version->services[i]);
        return code;
}
