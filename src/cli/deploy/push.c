/* Calls the checks in their order, and gives app/deploy-key/loss.h the archive and the sealed files of both versions. */
#include "cli/deploy/push.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "app/deploy-key/loss.h"
#include "app/deploy/previews.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "os/user-file.h"

enum { UPLOADED_MAX = 200 }; /* of one folder */

static LossCheck check_of(Push push) {
        return (LossCheck){.app = &push.app->state,
                           .granted = push.confinement->granted,
                           .wanted = push.project->draft.version,
                           .input = project_input(push.project),
                           .archive = DEPLOY_KEY_ARCHIVE,
                           .refusals = &push.confinement->refusals};
}

/* Adds the entries of a folder of the container, while the list is shorter than `most`. A file has none. */
static int list_entries(const json_t *mount, const char *inside, size_t most, StringList *paths) {
        _cleanup_free_ char *top = NULL, *source = NULL;
        int r = user_file_fetch(json_text(mount, "source"), NULL, &top, NULL);
        DIR *folder;

        if (r < 0)
                return r;
        source = str_printf("%s%s", top, inside + strlen(json_text(mount, "target")));
        folder = source ? opendir(source) : NULL;
        if (!folder)
                return source ? 0 : -ENOMEM;
        for (const struct dirent *entry = readdir(folder); entry && r == 0 && paths->length < most;
             entry = readdir(folder))
                if (slice_find_word(slice_from(". .. .git"), ' ', slice_from(entry->d_name)) < 0)
                        r = string_list_take(paths, str_printf("%s/%s", inside, entry->d_name));
        (void)closedir(folder);
        return r;
}

/* The upper levels come first, since what git leaves out is mostly there. */
static int note_uploaded(const json_t *work, StringList *paths) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(work, "model"), "volumes"), i, mount) {
                const size_t first = paths->length, most = first + UPLOADED_MAX;

                if (!json_flag(json_find(json_object_get(work, "uploads"), "source", json_text(mount, "source")),
                               "mirror"))
                        continue;
                if (list_entries(mount, json_text(mount, "target"), most, paths) < 0)
                        return -ENOMEM;
                for (size_t next = first; next < paths->length && paths->length < most; next++)
                        if (list_entries(mount, paths->items[next], most, paths) < 0)
                                return -ENOMEM;
        }
        return 0;
}

int push_note_inputs(Push push) {
        const InputsAuthor author = push.app->key ? INPUTS_OF_KEY : INPUTS_OF_PERSON;

        version_foreach (push.project->draft.version, service)
                if (loss_note_inputs(&push.project->compose, &push.app->state.head.options, author, service) < 0 ||
                    (author == INPUTS_OF_PERSON &&
                     note_uploaded(json_object_get(push.project->draft.work, service->name),
                                   &service->inputs.uploaded) < 0))
                        return app_out_of_memory(push.app);
        return 0;
}

static int read_files(App *app, const Service *service, json_t **ret) {
        if (app_read_bundle(app, service->bundle, ret) != 0)
                return UI_FAILED;
        return *ret ? 0
                    : ui_fail(app->ui, "the sealed settings of %s cannot be read. Nothing was changed", service->name);
}

static int check_service(App *app, const LossCheck *check, AppSide wanted) {
        version_foreach (app->state.current, running) {
                json_auto_t *files = NULL;

                if (!loss_is_successor(check, running, wanted.service))
                        continue;
                if (read_files(app, running, &files) != 0)
                        return UI_FAILED;
                if (loss_check_service(check, (AppSide){running, files}, wanted) < 0)
                        return app_out_of_memory(app);
        }
        if (version_service(app->state.current, wanted.service->name))
                return 0;
        return loss_check_service(check, (AppSide){0}, wanted) < 0 ? app_out_of_memory(app) : 0;
}

static int check_losses(Push push, const json_t *bundles) {
        const LossCheck check = check_of(push);

        version_foreach (check.wanted, service) {
                json_auto_t *files = json_incref(json_object_get(bundles, service->name));

                if (service_equals(service, version_service(check.app->current, service->name)))
                        continue;
                if ((!files && read_files(push.app, service, &files) != 0) ||
                    check_service(push.app, &check, (AppSide){service, files}) != 0)
                        return UI_FAILED;
        }
        return loss_check_version(&check) < 0 ? app_out_of_memory(push.app) : 0;
}

/* A preview has no administrator's deploy, so it cannot lose what one has brought. */
static bool can_lose(Push push) {
        return !deploy_key_is_for_previews(push.app->key);
}

int push_check_version(Push push, const json_t *bundles) {
        const int code = can_lose(push) ? check_losses(push, bundles) : 0;

        return confinement_check_version(push.app, push.confinement, push.project->draft.version, push.project) ?: code;
}

/* ---- a push that is refused before its draft is final ---- */

/* The first look has listed the secrets and configs that the archive lacks. They must not hide the service's other losses. */
static void drop_missing_files(const ComposeProject *project, json_t *work) {
        json_t *files = json_object_get(work, "files");

        for (size_t i = json_array_size(files); i-- > 0;) {
                const char *source = json_text(json_array_get(files, i), "source");

                if (*source && !compose_is_shipped(project, source) && user_file_look(source, NULL) < 0)
                        (void)json_array_remove(files, i);
        }
}

static int foresee_losses(Push push, const StringList *staying) {
        LossCheck check = check_of(push);
        App *app = push.app;

        check.staying = staying;
        version_foreach (push.project->draft.version, service) {
                json_auto_t *files = NULL;

                if (!push.confinement->may_gather || string_list_contains(staying, service->name))
                        continue;
                drop_missing_files(&push.project->compose, json_object_get(push.project->draft.work, service->name));
                if (project_gather(app->ui, push.project, service, application_service(&app->state, service->name),
                                   &files) != 0 ||
                    check_service(app, &check, (AppSide){service, files}) != 0)
                        return UI_FAILED;
        }
        return loss_check_version(&check) < 0 ? app_out_of_memory(app) : 0;
}

/* Adds what the later checks would refuse, and says all. If one of them fails, it has said why, and the list is shorter. */
static void refuse(Push push) {
        _cleanup_string_list_ StringList staying = {0};
        bool is_finished = false;

        if (confinement_look_ahead(push.app, push.confinement, push.project, &staying, &is_finished) == 0 &&
            is_finished && can_lose(push))
                (void)foresee_losses(push, &staying);
        (void)confinement_tell(push.app, push.confinement, push.project->draft.version, push.project);
}

static void name_unset_variables(Push push) {
        const LossCheck check = check_of(push);
        _cleanup_string_list_ StringList unset = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (!can_lose(push) || loss_list_unset(&check, &unset) < 0 || unset.length == 0)
                return;
        for (size_t i = 0; i < unset.length; i++)
                text_list(&names, unset.items[i]);
        ui_complain(
                push.app->ui,
                "the cause may be that this push lacks variables which the running version has: %s. An administrator "
                "stores each with \"faering app env set %s NAME\"",
                text_of(&names), push.app->name);
}

int push_explain(Push push, int code) {
        if (!push.app->key)
                return code;
        if (key_refusals_exist(&push.confinement->refusals))
                refuse(push);
        name_unset_variables(push);
        return code;
}

/* ---- the first look ---- */

static int look_first(Push push) {
        LossCheck check;

        if (confinement_check_project(push.app, push.confinement, push.project) != 0)
                return UI_FAILED;
        check = check_of(push);
        return can_lose(push) && loss_check_draft(&check) < 0 ? app_out_of_memory(push.app) : 0;
}

int push_check_draft(Push push) {
        if (look_first(push) != 0) {
                (void)confinement_tell(push.app, push.confinement, push.project->draft.version, push.project);
                name_unset_variables(push);
                return UI_FAILED;
        }
        if (!key_refusals_exist(&push.confinement->refusals))
                return 0;
        (void)app_resolve_images(push.app, &push.project->draft, push.images); /* it only adds refusals now */
        return push_explain(push, UI_FAILED);
}

/* The draft would notice it only after the preview has taken one of the key's places. */
static int check_published(Push push) {
        const DeployKey *key = push.app->key;
        const StringList *targets = &key->previews.publish.values;
        const json_t *services = json_object_get(push.project->compose.model, "services");

        for (size_t i = 0; i < targets->length; i++) {
                const Slice service = {targets->items[i], strcspn(targets->items[i], ":")};

                if (!json_object_getn(services, service.data, service.length))
                        return ui_fail(push.app->ui,
                                       "the previews of the key %s publish the service %.*s, which this push does not "
                                       "have. Nothing was changed. An administrator names another with \"faering app "
                                       "allow %s %s --publish\"",
                                       key->name, (int)service.length, service.data, shell_word(key->application).text,
                                       key->name);
        }
        return 0;
}

/* The key's present names take the place of those that earlier pushes have left in the head. */
int push_open_preview(Push push, const AppVariables *variables) {
        AppOptions *options = &push.app->state.head.options;
        const Pairs earlier = options->publish;
        int code;

        options->publish = (Pairs){0};
        code = push_check_draft(push);
        options->publish = earlier;
        if (code != 0 || check_published(push) != 0 || preview_claim(push.app, variables) != 0)
                return UI_FAILED;
        pairs_deinit(&options->publish);
        pairs_deinit(&options->publish_instead);
        return 0;
}
