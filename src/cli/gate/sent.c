/* The collected files are only an archive that has come another way. The command checks them as it checks any other. */
#include "cli/gate/sent.h"

#include <errno.h>
#include <unistd.h>

#include "app/deploy/git.h"
#include "app/deploy/project.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/containers/build-context.h"
#include "cli/deploy/proxies.h"
#include "cli/deploy/push.h"
#include "cli/deploy/variables.h"
#include "os/caller-files.h"
#include "os/caller.h"

#define PROGRAM "faering"
#define FOLDER_FILE "/tmp/folder"
#define VARIABLES_FILE "/tmp/variables" /* each ends with a zero byte */

enum { VARIABLES_MAX = 8 << 20 };

void gate_stored_deinit(GateStored *stored) {
        json_decref(stored->variables);
        editions_deinit(&stored->editions);
}

/* It must choose the editions that the command will choose. */
static int load_editions(FleetClient *fleet, const GateCommand *command, Editions *editions, Error *error) {
        static const char option[] = "--only=";
        _cleanup_string_list_ StringList only = {0};
        int r;

        for (size_t i = 0; i < command->words.length; i++)
                if (str_starts_with(command->words.items[i], option) &&
                    string_list_add(&only, command->words.items[i] + strlen(option)) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        if (editions_set_application(editions, fleet, command->application) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        editions->upgrades = string_list_contains(&command->words, "--pull");
        editions->only = &only;
        r = editions_open_pinned(editions, error);
        editions->only = NULL;
        return r;
}

int gate_sent_load_stored(const DeployKey *key, const GateCommand *command, GateStored *stored, Error *error) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_app_variables_ AppVariables variables = {0};
        int r;

        if (fleet_client_init(&fleet) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        r = fleet_client_connect(&fleet, error)
                    ?: deploy_load_stored(&fleet, key, command->application, &variables, error);
        if (r < 0)
                return r;
        stored->variables = json_incref(variables.values);
        return load_editions(&fleet, command, &stored->editions, error);
}

/* ---- collecting ---- */

/* What is missing is for the command to judge. */
static int fetch(const ComposeProject *project, const char *path, Error *error) {
        _cleanup_free_ char *place = NULL;
        const int r =
                path[0] == '/' && !compose_is_shipped(project, path) ? user_file_fetch(path, NULL, &place, error) : 0;

        return r == -ENOENT ? 0 : r;
}

static int fetch_declared(const ComposeProject *project, const char *kind, const json_t *uses, Error *error) {
        const json_t *declared = json_object_get(project->model, kind);
        int r = 0;

        for (size_t i = 0; r == 0 && i < json_array_size(uses); i++)
                r = fetch(project,
                          json_text(json_object_get(declared, json_text(json_array_get(uses, i), "source")), "file"),
                          error);
        return r;
}

static int fetch_mounts(const ComposeProject *project, const json_t *service, Error *error) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                const bool is_own =
                        str_equals(json_text(mount, "type"), "bind") && compose_bind_is_relative(project, mount);
                const int r = is_own ? fetch(project, json_text(mount, "source"), error) : 0;

                if (r < 0)
                        return r;
        }
        return fetch_declared(project, "secrets", json_object_get(service, "secrets"), error)
                       ?: fetch_declared(project, "configs", json_object_get(service, "configs"), error);
}

static int fetch_build(const ComposeProject *project, const json_t *service, Error *error) {
        const json_t *build = json_object_get(service, "build");
        const char *context = json_text(build, "context"), *name = json_text(build, "dockerfile");
        _cleanup_free_ char *file = name[0] == '/' ? strdup(name) : str_printf("%s/%s", context, name);
        const bool is_named = *name && !str_equals(name, "Dockerfile");
        const char *dockerfile = json_object_get(build, "dockerfile_inline") ? "/dev/null" : is_named ? file : NULL;
        int r;

        if (context[0] != '/')
                return 0;
        if (!file)
                return -ENOMEM;
        r = compose_is_shipped(project, context) ? 0 : build_context_fetch(context, dockerfile, error);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        /* The file may lie outside the context. */
        return (dockerfile == file ? fetch(project, file, error) : 0)
                       ?: fetch_declared(project, "secrets", json_object_get(build, "secrets"), error);
}

/* Mounts come first, because one may lead through a link that a build sends as a link. */
static int fetch_all(const ComposeProject *project, Error *error) {
        json_t *services = json_object_get(project->model, "services"), *service;
        const char *name;
        int r = 0;

        json_object_foreach (services, name, service)
                r = r ?: fetch_mounts(project, service, error);
        json_object_foreach (services, name, service)
                r = r ?: fetch_build(project, service, error);
        return r ?: caller_complete_mirror(error);
}

/* A preview cannot lose what an earlier deploy has brought. */
static int warn_of_variables(const DeployKey *key, const ComposeProject *project, const char *commit,
                             const json_t *stored) {
        const Checkout checkout = {.directory = project->directory,
                                   .commit = commit_from_listing(slice_from(commit ?: ""))};
        const Ui ui = cli_ui(PROGRAM);

        return deploy_key_is_for_previews(key) ? 0 : push_warn_of_own_variables(&ui, project, &checkout, stored);
}

static int note_surroundings(const char *project, const char *commit, Error *error) {
        const Caller *caller = caller_get();
        _cleanup_free_ char *folder = str_printf(GATE_PROJECT "%s", caller->folder);
        _cleanup_buffer_ Buffer variables = BUFFER_INIT;
        int r;

        for (size_t i = 0; i < caller->environment.length; i++) {
                const char *entry = caller->environment.items[i];

                if (str_starts_with(entry, "HOME=") || str_starts_with(entry, "PWD="))
                        (void)buffer_printf(&variables, "%.*s=" GATE_PROJECT "%s", (int)strcspn(entry, "="), entry,
                                            strchr(entry, '=') + 1);
                else
                        (void)buffer_append_string(&variables, entry);
                (void)buffer_append_byte(&variables, '\0');
        }
        if (!folder || buffer_failed(&variables))
                return -ENOMEM;
        r = file_make_folder(folder, 0755, error) ?: file_replace(FOLDER_FILE, 0400, slice_from(folder), false, error);
        r = r ?: file_replace(VARIABLES_FILE, 0400, buffer_text(&variables), false, error);
        if (r < 0 || !commit)
                return r;
        r = file_replace(DEPLOY_KEY_COMMIT, 0400, slice_from(commit), false, error);
        return r < 0 || !git_has_changes(project) ? r
                                                  : file_replace(DEPLOY_KEY_DIRTY, 0400, slice_from(""), false, error);
}

typedef struct Wishes {
        ComposeRequest request;
        StringList given;
} Wishes;

static void wishes_deinit(Wishes *wishes) {
        string_list_deinit(&wishes->request.files);
        string_list_deinit(&wishes->request.env_files);
        string_list_deinit(&wishes->request.profiles);
        string_list_deinit(&wishes->given);
}

static int read_wishes(const StringList *words, Wishes *wishes) {
        const struct {
                const char *option;
                StringList *list;
        } options[] = {{"--file=", &wishes->request.files},
                       {"--env-file=", &wishes->request.env_files},
                       {"--profile=", &wishes->request.profiles},
                       {"--env=", &wishes->given}};

        for (size_t i = 0; i < words->length; i++)
                for (size_t k = 0; k < ARRAY_SIZE(options); k++)
                        if (str_starts_with(words->items[i], options[k].option) &&
                            string_list_add(options[k].list, words->items[i] + strlen(options[k].option)) < 0)
                                return -ENOMEM;
        wishes->request.environment = wishes->given.items;
        return 0;
}

typedef struct QuietUi {
        Ui ui;
        Error *problem;
} QuietUi;

static void keep_problem(const Ui *ui, UiKind kind, const char *text) {
        if (kind == UI_PROBLEM)
                (void)error_set(((const QuietUi *)ui)->problem, 0, "%s", text);
}

/* A mistake in the draft is left to the command, which may adapt the project first. */
static int collect(const DeployKey *key, const GateCommand *command, GateStored *stored, Error *error) {
        QuietUi quiet = {cli_ui(PROGRAM), error};
        _cleanup_(project_deinit) Project project = {0};
        _cleanup_(wishes_deinit) Wishes wishes = {0};
        _cleanup_free_ char *commit = NULL;
        DeployProxies proxies = {0};
        int r;

        if (read_wishes(&command->words, &wishes) < 0)
                return -ENOMEM;
        quiet.ui.write = keep_problem;
        wishes.request.name = command->is_named ? command->application : NULL;
        wishes.request.stored = stored->variables;
        wishes.request.open_shipped = editions_open;
        wishes.request.editions = &stored->editions;
        wishes.request.supply = deploy_proxies_supply;
        wishes.request.userdata = &proxies;
        (void)project_read(&quiet.ui, &wishes.request, &project);
        if (!project.compose.model)
                return -EINVAL;
        if (!str_equals(project.compose.name, command->application))
                return error_set(
                        error, -EPERM,
                        "this project is called %s, and the key %s opens %s. If that is the same, add \"--name %s\"",
                        project.compose.name, key->name, key->application, shell_word(key->application).text);
        git_ask_ahead(project.compose.directory);
        r = fetch_all(&project.compose, error);
        if (r < 0)
                return r;
        commit = git_ask(project.compose.directory, GIT_COMMIT, NULL, NULL);
        r = warn_of_variables(key, &project.compose, commit, stored->variables);
        if (r < 0)
                return r;
        return note_surroundings(project.compose.directory, commit, error);
}

int gate_sent_collect(const DeployKey *key, const GateCommand *command, GateStored *stored) {
        Error error = {.text = "out of memory"};

        if (collect(key, command, stored, &error) == 0)
                return CLI_OK;
        cli_complain(PROGRAM, "%s", error.text);
        if (caller_explain_refusal(&error))
                cli_complain(PROGRAM, "%s", error.text);
        return CLI_FAILED;
}

/* ---- the command ---- */

static char *translate(const char *word) {
        static const char *const options[] = {"--file=", "--env-file="};

        for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
                const char *path = str_starts_with(word, options[i]) ? word + strlen(options[i]) : "";

                if (path[0] == '/' || str_equals(path, "-"))
                        return str_printf("%s" GATE_PROJECT "%s", options[i], path[0] == '/' ? path : "/dev/stdin");
        }
        return strdup(word);
}

/* Of two variables with the same name, the later one counts. */
int gate_sent_enter(const GateCommand *command, StringList *words, Error *error) {
        _cleanup_buffer_ Buffer folder = BUFFER_INIT, variables = BUFFER_INIT;
        Slice rest, entry;
        int r = file_read(FOLDER_FILE, PATH_MAX, &folder, error)
                        ?: file_read(VARIABLES_FILE, VARIABLES_MAX, &variables, error);

        if (r < 0)
                return r;
        if (chdir(text_of(&folder)) < 0)
                return error_set_errno(error, -errno, "cannot enter %s", text_of(&folder));
        r = string_list_add(words, command->words.items[0]);
        for (rest = buffer_text(&variables); r == 0 && slice_split(&rest, '\0', &entry) && rest.data;)
                r = string_list_take(words, str_printf("--env=%.*s", (int)entry.length, entry.data));
        for (size_t i = 1; r == 0 && i < command->words.length; i++)
                r = string_list_take(words, translate(command->words.items[i]));
        return r < 0 ? error_set(error, r, "out of memory") : 0;
}
