/* Reads from the cluster what app/deploy-key needs to know. */
#include "app/deploy/confine.h"

#include <errno.h>

#include "app/deploy-key/check.h"
#include "app/deploy/keys.h"
#include "app/deploy/neighbours.h"
#include "app/deploy/paths.h"
#include "app/deploy/previews.h"
#include "app/draft/diff.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "base/release.h"
#include "base/text.h"
#include "client/fleet/names.h"

void confinement_deinit(Confinement *confinement) {
        (void)version_unref(confinement->granted);
        json_decref(confinement->containers);
        json_decref(confinement->running);
        string_list_deinit(&confinement->images);
        key_refusals_deinit(&confinement->refusals);
}

static bool is_by_key(const Version *version) {
        return str_starts_with(version->by, DEPLOY_KEY_BY);
}

/* Release 0.3.0 notes nothing, so a person's version that is younger than the note counts above it. */
static unsigned find_granted(const Application *state) {
        const Version *current = state->current;
        const Head *head = &state->head;

        if (!current || head_is_preview(head))
                return 0;
        if (is_by_key(current) || (head->granted > 0 && current->number <= head->granted_until))
                return head->granted;
        return current->number;
}

static void note_granted(Head *head, unsigned number) {
        head->granted = number;
        head->granted_until = head->last;
}

/* `work` has the containers of a draft, and `bundles` the entries that are not stored yet. Each may be NULL. */
static int read_containers(App *app, const Version *version, const json_t *work, const json_t *bundles, json_t **ret) {
        json_auto_t *containers = json_object();

        version_foreach (version, service) {
                json_t *container = json_incref(json_object_get(json_object_get(work, service->name), "container"));
                json_auto_t *files = json_incref(json_object_get(bundles, service->name));

                if (!container && !files && app_read_bundle(app, service->bundle, &files) != 0)
                        return UI_FAILED;
                if (json_object_set_new(containers, service->name, container ? container : app_container_of(files)) < 0)
                        return ui_fail(app->ui, "the sealed settings of %s in version %u cannot be read", service->name,
                                       version->number);
        }
        *ret = take_ptr(containers);
        return 0;
}

static int read_granted(App *app, Confinement *confinement, Error *root) {
        const unsigned number = find_granted(&app->state);

        if (number > 0 && app_find_version(app, number, &confinement->granted) != 0)
                return UI_FAILED;
        if (number > 0 && !confinement->granted)
                return ui_fail(
                        app->ui,
                        "version %u, the last one with full access, is no longer kept. An administrator must run "
                        "\"faering deploy --name %s\" once",
                        number, app->name);
        if (read_containers(app, confinement->granted, NULL, NULL, &confinement->containers) != 0)
                return UI_FAILED;
        return key_find_root((KeyVersion){confinement->granted, confinement->containers}, root) < 0
                       ? app_out_of_memory(app)
                       : 0;
}

int app_find_root(App *app, Error *why) {
        _cleanup_confinement_ Confinement confinement = {0};

        return read_granted(app, &confinement, why);
}

int confinement_read(App *app, Confinement *confinement) {
        Error root = ERROR_NONE;

        if (read_granted(app, confinement, &root) != 0 ||
            read_containers(app, app->state.current, NULL, NULL, &confinement->running) != 0)
                return UI_FAILED;
        if (*root.text && !app->key->amounts_to_root)
                return ui_fail(app->ui,
                               "%s, so whoever deploys %s can become root on its machines. Nothing was changed. An "
                               "administrator accepts that with \"faering app allow %s %s --amounts-to-root\"",
                               root.text, app->name, app->name, app->key->name);
        note_granted(&app->state.head, version_number(confinement->granted));
        version_foreach (confinement->granted, service)
                if (!service->image.is_built && list_add_once(&confinement->images, service->image.name) < 0)
                        return app_out_of_memory(app);
        return string_list_add_all(&confinement->images, &app->key->images) < 0 ? app_out_of_memory(app) : 0;
}

/* One check of a version. `project`, `shared` and `staying` are as in KeyCheck. */
typedef struct Look {
        const Version *version;
        const Project *project;
        const StringList *shared, *staying;
} Look;

static KeyCheck check_of(App *app, Confinement *confinement, Look look) {
        return (KeyCheck){.key = app->key,
                          .app = &app->state,
                          .granted = {confinement->granted, confinement->containers},
                          .running = {app->state.current, confinement->running},
                          .wanted.version = look.version,
                          .project = look.project ? &look.project->compose : NULL,
                          .shared = look.shared,
                          .images = &confinement->images,
                          .staying = look.staying,
                          .refusals = &confinement->refusals};
}

static int add_refusals(App *app, Confinement *confinement, Look look) {
        KeyCheck check = check_of(app, confinement, look);
        json_auto_t *containers = NULL;

        if (read_containers(app, look.version, look.project ? look.project->draft.work : NULL, NULL, &containers) != 0)
                return UI_FAILED;
        check.wanted.containers = containers;
        key_check_version(&check);
        return 0;
}

int confinement_tell(App *app, Confinement *confinement, const Version *version, const Project *project) {
        const KeyCheck check = check_of(app, confinement, (Look){version, .project = project});
        _cleanup_string_list_ StringList lines = {0};

        if (key_word_refusals(&check, &lines) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < lines.length; i++)
                ui_complain(app->ui, "%s", lines.items[i]);
        return lines.length > 0 ? UI_FAILED : 0;
}

/* "shop" with the volume "staging_db" has the name of Compose that "shop_staging" has with "db", or that a person has used. */
static int rename_new_volumes(App *app, const Version *version) {
        Head *head = &app->state.head;

        version_foreach (version, service)
                for (size_t i = 0; i < service->own_volumes.length; i++) {
                        const char *name = service->own_volumes.items[i];
                        _cleanup_free_ char *added = NULL;

                        if (string_list_contains(&head->volumes, name) || pairs_has(&head->renamed, name))
                                continue;
                        added = str_printf("%s" APP_ADDED_VOLUME "%s", app->name, name + strlen(app->name) + 1);
                        if (!added || pairs_set(&head->renamed, name, added) < 0)
                                return app_out_of_memory(app);
                }
        return 0;
}

/* Sets the networks that the units of others are in as keys of `networks`, written as in Network=. */
static int read_networks_of_units(App *app, json_t *networks) {
        json_auto_t *units = NULL;
        const json_t *unit, *option;
        Error error = ERROR_NONE;
        size_t i, k;

        if (ui_check(app->ui, fleet_client_list(app->fleet, "units", "units", &units, &error), &error) != 0)
                return UI_FAILED;
        json_array_foreach (units, i, unit) {
                if (app_unit(app, json_text(unit, "name"))->exists)
                        continue;
                json_array_foreach (json_object_get(unit, "options"), k, option) {
                        const char *value = json_text(option, "value");

                        if (str_ends_with(json_text(option, "name"), "Network") &&
                            json_object_setn_new(networks, value, strcspn(value, " \t"), json_true()) < 0)
                                return app_out_of_memory(app);
                }
        }
        return 0;
}

/* Adds those of the two versions' networks that another application or unit is in. `granted` may be NULL. */
static int list_shared(App *app, const Version *version, const Version *granted, StringList *shared) {
        _cleanup_app_ App others = {.fleet = app->fleet, .ui = app->ui, .name = app->name};
        json_auto_t *of_units = json_object(), *all = json_copy(version->networks);
        _cleanup_heads_ Heads heads = {0};
        const json_t *body;
        const char *name;

        if (!all || (granted && json_object_update(all, granted->networks) < 0))
                return app_out_of_memory(app);
        if (app_read_heads(app, &heads) != 0 || neighbours_read(&others, &heads) != 0 ||
            read_networks_of_units(app, of_units) != 0)
                return UI_FAILED;
        json_object_foreach (all, name, body) {
                _cleanup_buffer_ Buffer encoded = BUFFER_INIT;

                app_encode_name(name, &encoded);
                if (buffer_failed(&encoded) ||
                    ((json_object_get(others.on_bridge, name) || json_object_get(others.off_bridge, name) ||
                      json_object_get(of_units, text_of(&encoded))) &&
                     string_list_add(shared, name) < 0))
                        return app_out_of_memory(app);
        }
        return 0;
}

/* The engine of release 0.3.0 follows the links in the folder volume, which a container can point anywhere. */
static int check_releases(App *app, const Version *version) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *machine;
        bool has_folder = false;
        size_t i;

        version_foreach (version, service)
                has_folder |= string_list_contains(&service->volumes, app_folder_volume(app->name).text);
        if (has_folder && app_request(app, "GET", NULL, &answer, "/faering/v1/overview") != 0)
                return UI_FAILED;
        json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                if (release_is_before(json_text(machine, "version"), "0.4"))
                        return ui_fail(app->ui,
                                       "%s has data beside its Compose file, which release 0.3.0 cannot confine for a "
                                       "deploy key. Nothing was changed: upgrade %s",
                                       app->name, fleet_machine_label(json_text(machine, "id")).text);
        return 0;
}

/* The running image, under the name that the draft asks for. NULL without memory. */
static json_t *assume_image(const App *app, const AppDraft *draft, const Service *service) {
        const json_t *wanted = json_object_get(json_object_get(draft->work, service->name), "image");
        const Service *running = version_service(app->state.current, service->name);
        json_auto_t *image = running ? service_write_image(running) : json_pack("{s:s}", "use", "");

        if (!json_object_get(wanted, "arguments") &&
            json_object_set(image, "name", json_object_get(wanted, "name")) < 0)
                return NULL;
        return take_ptr(image);
}

/* Finishes the draft without a build or a pull, as if each service that has no image yet kept its own. Returns a negative errno. */
static int finish_without_images(const App *app, Project *project) {
        AppDraft *draft = &project->draft;
        Error error = ERROR_NONE;
        int r;

        version_foreach (draft->version, service) {
                json_auto_t *image = NULL;

                if (*(service->image.use ?: ""))
                        continue;
                image = assume_image(app, draft, service);
                r = image ? app_draft_set_image(draft, service, image, &error) : -ENOMEM;
                if (r < 0)
                        return r;
        }
        r = app_copying_settle(&project->compose, draft, &error);
        if (r < 0)
                return r;
        version_foreach (draft->version, service)
                if (app_draft_finish(draft, service, "refused", &(AppEarlier){.number = 1}) < 0)
                        return -ENOMEM;
        return 0;
}

static int list_staying(const Project *project, const StringList *only, const Version *current, StringList *staying) {
        const Version *const both[] = {project->draft.version, current};

        for (size_t i = 0; only && only->length > 0 && i < ARRAY_SIZE(both); i++)
                version_foreach (both[i], service)
                        if (!string_list_contains(only, service->name) && list_add_once(staying, service->name) < 0)
                                return -ENOMEM;
        return string_list_add_all(staying, &project->compose.disabled);
}

int confinement_look_ahead(App *app, Confinement *confinement, Project *project, StringList *staying,
                           bool *ret_is_finished) {
        const Version *version = project->draft.version;
        _cleanup_string_list_ StringList shared = {0};

        if (list_staying(project, confinement->only, app->state.current, staying) < 0)
                return app_out_of_memory(app);
        *ret_is_finished = finish_without_images(app, project) >= 0;
        if (!*ret_is_finished) /* the next push will name that mistake */
                return 0;
        if (list_shared(app, version, confinement->granted, &shared) != 0)
                return UI_FAILED;
        return add_refusals(app, confinement, (Look){version, project, &shared, staying});
}

int confinement_check_project(App *app, Confinement *confinement, Project *project) {
        const AppKnown known = {.renamed = &app->state.head.renamed,
                                .publish = &app->state.head.options.publish,
                                .current = app->state.current,
                                .data = &app->paths.data};

        key_check_project(&project->compose, DEPLOY_KEY_ARCHIVE, app->key, &confinement->refusals);
        confinement->may_gather = !key_refusals_exist(&confinement->refusals);
        if (app_note_data_paths(app) != 0 || rename_new_volumes(app, project->draft.version) != 0 ||
            project_redraft(app->ui, project, &known) != 0)
                return UI_FAILED;
        return add_refusals(app, confinement, (Look){project->draft.version, .project = project});
}

static int look_last(App *app, Confinement *confinement, const Version *version, const Project *project) {
        _cleanup_string_list_ StringList shared = {0};

        if (deploy_key_is_for_previews(app->key) && project && preview_check_host(app) != 0)
                return UI_FAILED;
        if (app_check_key(app) != 0 || check_releases(app, version) != 0 ||
            list_shared(app, version, confinement->granted, &shared) != 0)
                return UI_FAILED;
        return add_refusals(app, confinement, (Look){version, project, .shared = &shared});
}

int confinement_check_version(App *app, Confinement *confinement, const Version *version, const Project *project) {
        const int code = look_last(app, confinement, version, project);

        return confinement_tell(app, confinement, version, project) ?: code;
}

static void note_root(const App *app, const DeployKey *key, const char *why, bool is_known) {
        const Note risk = {.kind = NOTE_RISK, .script = SCRIPT_WARNING, .is_known = is_known};

        if (!key->amounts_to_root)
                app_note(app, risk,
                         "%s, so the key %s would amount to root. After this change, it cannot deploy until you run "
                         "\"faering app allow %s %s --amounts-to-root\"",
                         why, key->name, app->name, key->name);
        else if (!is_known)
                app_note(app, risk,
                         "%s, so the key %s amounts to root after this change. \"faering app allow %s %s "
                         "--amounts-to-root=false\" stops its deploys",
                         why, key->name, app->name, key->name);
}

/* The plan goes on if something cannot be read. The gate refuses the key's deploys all the same. */
void app_warn_of_root(App *app, const Version *version, const json_t *bundles) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        Error root = ERROR_NONE, before = ERROR_NONE;
        json_auto_t *containers = NULL;

        if (app->key || app->lacks_bundles || version == app->state.current)
                return;
        if (deploy_keys_load(app->fleet, app->name, &keys, &(Error){0}) != 0 || keys.length == 0)
                return;
        if (read_containers(app, version, NULL, bundles, &containers) != 0 ||
            key_find_root((KeyVersion){version, containers}, &root) <= 0)
                return;
        (void)app_find_root(app, &before);
        for (const DeployKey *key = keys.items; key < keys.items + keys.length; key++)
                if (!key->is_read_only)
                        note_root(app, key, root.text, *before.text);
}

/* The head has no number until a key has changed something. */
int app_grant_current(App *app, bool is_resumed) {
        Head *head = &app->state.head;

        if (head_is_preview(head)) /* it stays the key's alone */
                return 0;
        if (is_resumed && is_by_key(app->state.current)) /* nobody has read its file */
                return 0;
        if (find_granted(&app->state) != head->current || (head->granted > 0 && head->granted != head->current)) {
                note_granted(head, head->current);
                if (app_write_head(app) != 0)
                        return UI_FAILED;
        }
        return 0;
}

bool app_keep_grant(App *app, const Version *base) {
        const unsigned granted = find_granted(&app->state);
        Head *head = &app->state.head;

        if (granted == 0 || (!is_by_key(base) && (base->number == granted || base->number > head->granted_until)))
                return false;
        head->granted = granted;
        head->granted_until = head->last + 1;
        return true;
}
