/*
 * Decides whether the first argument is an application's name, and puts that of the folder's application before it if
 * not. A word that works as a name is always taken as one, so that a script does the same in every folder.
 */
#include "cli/app/naming.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "app/draft/choice.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/confirm.h"
#include "os/caller.h"
#include "os/user-file.h"

#define OPTIONAL_NAME "[APP]"
#define NAME_VARIABLE "COMPOSE_PROJECT_NAME"

typedef struct Naming {
        App app; /* without a name */
        VerbCall *call;
        AppUse use;
        const char *given; /* by the shell's variable, or "" */
        Project project;   /* has only its name and its folder */
        Error unreadable;  /* why not even those */
        Checkout checkout;
        char *here;
        Heads heads;
} Naming;

static void naming_deinit(Naming *naming) {
        checkout_deinit(&naming->checkout);
        project_deinit(&naming->project);
        heads_deinit(&naming->heads);
        free(naming->here);
}

/* Whether the arguments have the form of those that follow the name. */
static bool may_lack_name(const StringList *words, AppWords then) {
        const char *first = words->length > 0 ? words->items[0] : NULL;
        uint64_t number;

        if (!first)
                return true;
        switch (then) {
        case APP_THEN_NOTHING:
                return false;
        case APP_THEN_SCALE:
                return strchr(first, '=');
        case APP_THEN_VERSIONS:
                return str_parse_u64(slice_from(first + (first[0] == 'v')), INT32_MAX, &number) == 0;
        case APP_THEN_PATHS:
                return words->length <= 2;
        default:
                return true;
        }
}

static const Head *find_head(const Naming *naming, const char *name) {
        for (size_t i = 0; i < naming->heads.names.length; i++)
                if (str_equals(naming->heads.names.items[i], name) && !naming->heads.items[i].is_removed)
                        return &naming->heads.items[i];
        return NULL;
}

/* During a change, a service can be of either version. */
static int list_services(const Naming *naming, const char *name, StringList *services) {
        App app = {.fleet = naming->app.fleet, .ui = naming->app.ui, .name = name};
        const Head *head = find_head(naming, name);
        const unsigned numbers[] = {head->current, head->pending};

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
                _cleanup_version_ Version *version = NULL;

                if (numbers[i] > 0 && app_find_version(&app, numbers[i], &version) != 0)
                        return CLI_FAILED;
                version_foreach (version, service)
                        if (list_add_once(services, service->name) < 0)
                                return app_out_of_memory(&app);
        }
        return 0;
}

static int look_at_folder(Naming *naming) {
        _cleanup_free_ char *directory = user_file_folder();

        if (!naming->project.compose.directory)
                return 0;
        naming->here = directory ? checkout_name_folder(directory) : NULL;
        if (!naming->here)
                return app_out_of_memory(&naming->app);
        return checkout_read(&naming->app, &naming->project, &naming->checkout);
}

/* The folder's application, or NULL with `error`. */
static const char *choose(const Naming *naming, bool changes, Error *error) {
        const ComposeProject *compose = &naming->project.compose;
        const FolderFacts facts = {compose->name, compose->is_named, &naming->checkout.origin, naming->here};
        const char *name = NULL;

        if (*naming->given && find_head(naming, naming->given))
                return naming->given;
        if (*naming->given)
                (void)error_set(error, -ENOENT, NAME_VARIABLE " is \"%s\", which is not deployed", naming->given);
        else if (!compose->directory)
                (void)error_set(error, -EINVAL, "this folder's project cannot be read: %s", naming->unreadable.text);
        else
                (void)app_choose_by_folder(&facts, &naming->heads.names, naming->heads.items, changes, &name, error);
        return name;
}

static int put_name_first(const Naming *naming) {
        StringList *words = &naming->call->arguments;
        const bool begins_with_service =
                words->length > 0 && (naming->use.then == APP_THEN_SERVICES || naming->use.then == APP_THEN_COMMAND);
        _cleanup_string_list_ StringList services = {0}, all = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const Ui *ui = naming->app.ui;
        Error error = ERROR_NONE;
        const char *name = choose(naming, naming->use.changes, &error);

        if (!name && begins_with_service && !find_head(naming, words->items[0]))
                return ui_fail(ui, "there is no application \"%s\", and %s", words->items[0], error.text);
        if (!name)
                return ui_fail(ui, "%s", error.text);
        if (begins_with_service && list_services(naming, name, &services) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < services.length; i++)
                text_list(&names, services.items[i]);
        if (begins_with_service && !string_list_contains(&services, words->items[0]))
                return ui_fail(ui, "there is no application \"%s\", and %s has no such service; it has %s",
                               words->items[0], name, text_of(&names));
        if (!*naming->given && !str_equals(name, naming->project.compose.name))
                ui_remark(ui, "Using %s, which was deployed from this folder\n", name);
        if (string_list_add(&all, name) < 0 || string_list_add_all(&all, words) < 0)
                return app_out_of_memory(&naming->app);
        string_list_swap(&all, words);
        return 0;
}

/* The first word stays the application's name, although the user may have meant a part of `other`. */
static int warn_of_other_meaning(const Naming *naming, const char *other) {
        const VerbCall *call = naming->call;
        const char *first = call->arguments.items[0];
        Error error = ERROR_NONE;

        ui_complain(naming->app.ui,
                    "warning: %s means the application of that name. For the %s of %s, run \"%s %s %s %s\"", first,
                    naming->use.then == APP_THEN_VERSIONS ? "version" : "service", other, call->program,
                    call->verb->name, other, shell_word(first).text);
        if (!naming->use.asks || str_equals(first, other) || !isatty(STDIN_FILENO) ||
            cli_ask("Go on with the application?", false, &error) == 0)
                return 0;
        return ui_fail(naming->app.ui, "%s", error.text);
}

/* The first word is the name of an application. It may also be that of a service in this folder. */
static int weigh_both(const Naming *naming) {
        const StringList *words = &naming->call->arguments;
        const char *first = words->items[0], *second = words->length > 1 ? words->items[1] : "";
        _cleanup_string_list_ StringList theirs = {0}, ours = {0};
        const char *other = choose(naming, false, &(Error){0});

        if (!other || str_equals(first, second))
                return 0;
        if (naming->use.then == APP_THEN_VERSIONS)
                return str_equals(first, other) ? 0 : warn_of_other_meaning(naming, other);
        if (list_services(naming, other, &ours) != 0)
                return CLI_FAILED;
        if (!string_list_contains(&ours, first))
                return 0;
        if (naming->use.then == APP_THEN_COMMAND) {
                if (list_services(naming, first, &theirs) != 0)
                        return CLI_FAILED;
                return string_list_contains(&theirs, second) ? 0 : put_name_first(naming);
        }
        if (*second ? !string_list_contains(&ours, second) : str_equals(first, other) && ours.length == 1)
                return 0;
        return warn_of_other_meaning(naming, other);
}

static int complete(Naming *naming) {
        const StringList *words = &naming->call->arguments;

        if (naming->app.key || !may_lack_name(words, naming->use.then))
                return 0;
        if (!*naming->given && project_find_name(&naming->project, &naming->unreadable) == -ENOENT) {
                naming->call->hint = "Only in a project's folder can APP be left out.";
                return 0;
        }
        if (app_read_heads(&naming->app, &naming->heads) != 0 || look_at_folder(naming) != 0)
                return CLI_FAILED;
        if (words->length > 0 && naming->use.then != APP_THEN_PATHS && find_head(naming, words->items[0]))
                return weigh_both(naming);
        return put_name_first(naming);
}

bool app_complete_arguments(FleetGroup *group, VerbCall *call, AppUse use) {
        _cleanup_(naming_deinit) Naming naming = {.app = app_of_group(group, ""),
                                                  .call = call,
                                                  .use = use,
                                                  .given = caller_variable(NAME_VARIABLE) ?: ""};
        _cleanup_free_ char *synopsis = NULL;
        Verb with_name = *call->verb;
        VerbCall counted;

        assert(str_starts_with(with_name.arguments, OPTIONAL_NAME));
        with_name.arguments = synopsis = str_printf("APP%s", with_name.arguments + strlen(OPTIONAL_NAME));
        call->exit_code = synopsis ? complete(&naming) : app_out_of_memory(&naming.app);
        if (call->exit_code != 0)
                return false;
        counted = *call;
        counted.verb = &with_name;
        if (!verb_check_arguments(&counted))
                call->exit_code = counted.exit_code;
        return call->exit_code == 0;
}
