/*
 * Only the build cache lets a build give the same image twice, and a machine can lose that. A database must not restart for
 * that reason. So a build of shipped files is not repeated at all while its edition and its options stay.
 */
#include "cli/deploy/shipped.h"

#include "app/deploy/installed.h"
#include "app/deploy/sources.h"
#include "app/draft/recording.h"
#include "app/draft/shipped.h"
#include "base/json.h"
#include "base/path.h"
#include "base/text.h"
#include "os/caller.h"
#include "os/user-file.h"

static json_t *wanted_image(const Project *project, const Service *service) {
        return json_object_get(json_object_get(project->draft.work, service->name), "image");
}

int deploy_keep_shipped_builds(App *app, Project *project, const ImageWishes *wishes) {
        version_foreach (project->draft.version, service) {
                const Service *running = version_service(app->state.current, service->name);
                json_t *wanted = wanted_image(project, service);
                const char *inside;
                const Edition *edition = editions_locate(project->editions, app_build_context(wanted), &inside);
                json_auto_t *earlier = NULL;
                char digest[APP_DIGEST_TEXT];

                if (!edition || !shipped_build_is_closed(edition, wanted, project->draft.work))
                        continue;
                if (shipped_digest_build(edition, wanted, digest) < 0 ||
                    recording_note_build(project->recording, service->name, digest) < 0)
                        return app_out_of_memory(app);
                if (wishes->pull || wishes->no_cache || !running)
                        continue;
                earlier = sources_peek(app, version_service(project->editions->pins, service->name));
                if (str_equals(recording_build(earlier, service->name), digest) &&
                    json_object_set(wanted, "isKept", json_true()) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* ---- the plan ---- */

static void describe_choice(const App *app, const Project *project, const EditionChoice *choice) {
        const char *name = choice->edition->name;
        _cleanup_buffer_ Buffer services = BUFFER_INIT;

        version_foreach (project->draft.version, service)
                if (json_flag(json_object_get(project->compose.shipped_for, service->name), name))
                        (void)buffer_printf(&services, " %s", service->name);
        if (buffer_length(&services) == 0 || choice->pinned == 0 || choice->installed <= choice->pinned)
                return;
        if (choice->edition->number > choice->pinned)
                app_advise(app, COMPOSE_SHIPPED "%s goes from edition %u to %u.", name, choice->pinned,
                           choice->installed);
        else if (app->key)
                app_advise(app, COMPOSE_SHIPPED "%s stays at edition %u; --pull for all its services takes edition %u.",
                           name, choice->pinned, choice->installed);
        else
                app_advise(app, COMPOSE_SHIPPED "%s stays at edition %u; \"faering app update %s%s\" takes edition %u.",
                           name, choice->pinned, app->name, text_of(&services), choice->installed);
}

/* The script does not even tell whether such a variable is set, so this can only name those that have no value. */
static void describe_unsent_variables(const App *app, const ComposeProject *project) {
        _cleanup_string_list_ StringList unset = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        bool is_known = true;

        compose_inputs_foreach (project, input) {
                if (input->kind != COMPOSE_VARIABLE || input->origin != COMPOSE_FROM_NOWHERE || !input->may_be_named ||
                    !json_object_get(project->shipped_for, input->service))
                        continue;
                is_known &= version_service(app->state.current, input->service) != NULL;
                (void)list_add_once(&unset, input->variable);
        }
        if (unset.length == 0)
                return;
        for (size_t i = 0; i < unset.length; i++)
                text_list(&names, unset.items[i]);
        app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = is_known),
                 "The script sends your shell's variables only if your own files name them. Store these, or give them "
                 "with -e, if you need them: %s.",
                 text_of(&names));
}

void deploy_describe_editions(const App *app, const Project *project) {
        if (caller_get())
                describe_unsent_variables(app, &project->compose);
        for (size_t i = 0; i < project->editions->n_choices; i++)
                describe_choice(app, project, &project->editions->choices[i]);
}

/* Many projects have a folder of the same name. One that also has all of the shipped subfolders is a copy, of any age. */
static bool is_copy(const Edition *edition, const char *folder) {
        size_t found = 0;

        edition_foreach (edition, entry) {
                _cleanup_free_ char *path = NULL;

                if (entry->kind != EDITION_FOLDER || !*entry->path || strchr(entry->path, '/'))
                        continue;
                path = str_printf("%s/%s", folder, entry->path);
                if (!path || user_file_look(path, NULL) < 0)
                        return false;
                found++;
        }
        return found > 0;
}

/* The Compose file that was read from a folder of that name, or NULL. */
static const char *find_file(const ComposeProject *project, const char *name) {
        _cleanup_free_ char *ending = str_printf("%s/" COMPOSE_SHIPPED_FILE, name);

        for (size_t i = 0; ending && i < project->files.length; i++)
                if (str_ends_with(project->files.items[i], ending))
                        return project->files.items[i];
        return NULL;
}

void deploy_suggest_shipped(const App *app, const Project *project) {
        version_foreach (project->draft.version, service) {
                const char *context = app_build_context(wanted_image(project, service));
                const char *name = path_base_name(context), *file = find_file(&project->compose, name);
                const Edition *edition;

                if (context[0] != '/' || !file || installed_edition(name, &edition, &(Error){0}) < 0 ||
                    !is_copy(edition, context))
                        continue;
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = version_service(app->state.current, service->name)),
                         "No upgrade of Faering repairs the copy that %s is built from. Unless you have changed it, "
                         "write " COMPOSE_SHIPPED "%s in place of %s.",
                         service->name, name, file);
        }
}
