/*
 * Finds the variables that a push lacks. One is lost if the running version had it from a place that the push does not
 * have, and a setting that depends on it changes. A version of 0.4.0 does not say what it had, so there the change alone
 * decides, if it is one of just that setting.
 */
#include <errno.h>

#include "app/deploy-key/internal.h"
#include "app/deploy-key/loss-internal.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "containers/dockerfile/path.h"

#define KEYS_WITH_FILES "configs extends include secrets volumes"

/* In ascending order. */
typedef enum Effect { EFFECT_NONE, EFFECT_PERHAPS, EFFECT_CHANGES, EFFECT_REMOVES } Effect;

/* How app_diff() calls the keys of Compose. The entry follows a phrase that ends with a blank. */
static const char *const subjects[][2] = {
        {"command", "setting Cmd"},       {"entrypoint", "setting Entrypoint"},
        {"environment", "variable "},     {"healthcheck", "setting Healthcheck"},
        {"hostname", "setting Hostname"}, {"labels", "label "},
        {"user", "setting User"},         {"working_dir", "setting WorkingDir"},
};

static Effect find_phrase(const LossPair *pair, const char *subject, const char *name) {
        for (size_t i = 0; i < json_array_size(pair->phrases); i++) {
                const char *rest = json_item(pair->phrases, i);

                if (!str_starts_with(rest, subject) || !str_starts_with(rest + strlen(subject), name))
                        continue;
                rest += strlen(subject) + strlen(name);
                if (!*rest)
                        return EFFECT_CHANGES;
                if (str_starts_with(rest, " ("))
                        return str_equals(rest, " (new)") ? EFFECT_PERHAPS : EFFECT_REMOVES;
        }
        return EFFECT_NONE;
}

/* For a config or a secret at the top of the file. */
static Effect find_effect_on_file(const LossPair *pair, const ComposeInput *input) {
        const json_t *use = json_find(json_object_get(pair->model, input->key), "source", input->entry);
        const char *target = *json_text(use, "target") ? json_text(use, "target") : input->entry;

        if (json_find(json_object_get(json_object_get(pair->model, "build"), input->key), "source", input->entry))
                return EFFECT_PERHAPS;
        if (!use)
                return EFFECT_NONE;
        if (*target == '/')
                return find_phrase(pair, "file ", target);
        return find_phrase(pair, str_equals(input->key, "secrets") ? "file /run/secrets/" : "file /", target);
}

static bool changes_only_code(const LossPair *pair) {
        for (size_t i = 0; i < json_array_size(pair->phrases); i++)
                if (!str_starts_with(json_item(pair->phrases, i), "file") &&
                    !str_equals(json_item(pair->phrases, i), "image"))
                        return false;
        return true;
}

static Effect find_effect(const LossPair *pair, const ComposeInput *input) {
        if (str_equals(input->key, "name")) /* the key decides that */
                return EFFECT_NONE;
        if (!pair->running.service)
                return *input->service ? EFFECT_PERHAPS : EFFECT_NONE;
        if (!*input->service && (str_equals(input->key, "configs") || str_equals(input->key, "secrets")))
                return find_effect_on_file(pair, input);
        if (str_equals(input->key, "image"))
                return str_equals(pair->running.service->image.name, pair->wanted.service->image.name) ? EFFECT_NONE
                                                                                                       : EFFECT_CHANGES;
        if (str_equals(input->key, "build"))
                return min_of(find_phrase(pair, "image", ""), (Effect)EFFECT_PERHAPS);
        for (size_t i = 0; i < ARRAY_SIZE(subjects); i++)
                if (str_equals(input->key, subjects[i][0]))
                        return find_phrase(pair, subjects[i][1],
                                           str_ends_with(subjects[i][1], " ") ? input->entry : "");
        if (input->origin == COMPOSE_FROM_NOWHERE || is_listed(KEYS_WITH_FILES, slice_from(input->key)))
                return EFFECT_PERHAPS;
        return changes_only_code(pair) ? EFFECT_NONE : EFFECT_PERHAPS;
}

/* Whether the service had the variable from a place that the push lacks. What a key has sent in a file, it may also edit. */
static bool had_from_elsewhere(const ComposeProject *project, const Service *service, const ComposeInput *input) {
        const bool has_file =
                string_list_contains(&project->files, pairs_get(&service->inputs.variables, input->variable));
        const bool is_of_person = service->inputs.author == INPUTS_OF_PERSON;

        if (input->kind != COMPOSE_VARIABLE || !pairs_has(&service->inputs.variables, input->variable))
                return false;
        if (input->origin == COMPOSE_FROM_NOWHERE)
                return is_of_person || !has_file;
        return input->origin == COMPOSE_FROM_FILE && is_of_person && !has_file;
}

static bool is_lacking(const LossCheck *check, const ComposeInput *input) {
        version_foreach (check->app->current, service)
                if (had_from_elsewhere(check->input.project, service, input))
                        return true;
        return false;
}

int loss_list_unset(const LossCheck *check, StringList *names) {
        compose_inputs_foreach (check->input.project, input)
                if (input->origin == COMPOSE_FROM_NOWHERE && is_lacking(check, input) &&
                    list_add_once(names, input->variable) < 0)
                        return -ENOMEM;
        return 0;
}

static int add_variable(const LossPair *pair, const ComposeInput *input, StringList *lost) {
        _cleanup_free_ char *unnamed = NULL;

        if (is_lacking(pair->check, input))
                return find_effect(pair, input) == EFFECT_NONE ? 0 : list_add_once(lost, input->variable);
        if (pair->author != INPUTS_UNKNOWN || input->origin != COMPOSE_FROM_NOWHERE ||
            find_effect(pair, input) < EFFECT_CHANGES)
                return 0;
        if (input->may_be_named)
                return list_add_once(lost, input->variable);
        unnamed = str_printf("a variable in %s", *input->entry ? input->entry : input->key);
        return unnamed ? list_add_once(lost, unnamed) : -ENOMEM;
}

/* ---- env_file ---- */

/* `name` is that of a line's variable or of an absent file, or NULL for any. */
static const ComposeInput *find_input(const LossPair *pair, ComposeInputKind kind, const char *name) {
        compose_inputs_foreach (pair->check->input.project, input)
                if (input->kind == kind && str_equals(input->service, pair->wanted.service->name) &&
                    (!name || str_equals(kind == COMPOSE_LINE ? input->variable : input->file, name)))
                        return input;
        return NULL;
}

/* 1 if the container's variable changes or goes for want of a file. A CI job may also send its own .env, with fewer lines. */
static int lacks_line(const LossPair *pair, const char *name) {
        const ServiceInputs *notes = &pair->running.service->inputs;
        const ComposeInput *line = find_input(pair, COMPOSE_LINE, name);
        const Effect effect = find_phrase(pair, "variable ", name);
        const char *file = pairs_get(&notes->lines, name);
        const ComposeProject *project = pair->check->input.project;
        _cleanup_free_ char *path = NULL;

        if (effect != EFFECT_REMOVES && (effect != EFFECT_CHANGES || !line || line->origin != COMPOSE_FROM_FILE))
                return 0;
        if (find_input(pair, COMPOSE_ABSENT_FILE, notes->author == INPUTS_UNKNOWN ? NULL : file))
                return notes->author != INPUTS_UNKNOWN || pair->author == INPUTS_UNKNOWN ||
                       find_input(pair, COMPOSE_ABSENT_FILE, ".env");
        if (effect != EFFECT_REMOVES || pair->author != INPUTS_OF_PERSON ||
            !string_list_contains(&project->files, file))
                return 0;
        path = path_resolve(project->directory, file);
        return path ? loss_find_ignored(pair->check, path) : -ENOMEM;
}

/* It leaves out those that are `named` already. */
static int add_lines(const LossPair *pair, const StringList *named, StringList *lost) {
        json_auto_t *container = app_container_of(pair->running.files);
        const json_t *entries = json_object_get(json_object_get(container, "create"), "Env");

        for (size_t i = 0; i < json_array_size(entries); i++) {
                _cleanup_free_ char *name = strndup(json_item(entries, i), strcspn(json_item(entries, i), "="));
                const int r = name ? lacks_line(pair, name) : -ENOMEM;

                if (r < 0 || (r > 0 && !string_list_contains(named, name) && list_add_once(lost, name) < 0))
                        return -ENOMEM;
        }
        return 0;
}

/* The file that the running version had the variable from, or "" for the shell and --env. For 0.4.0, that is a guess. */
static const char *find_source(const LossPair *pair, ComposeInputKind kind, const char *name) {
        const ComposeInput *absent = find_input(pair, COMPOSE_ABSENT_FILE, NULL);

        if (kind == COMPOSE_LINE) {
                if (pairs_has(&pair->running.service->inputs.lines, name))
                        return pairs_get(&pair->running.service->inputs.lines, name);
                return absent && !find_input(pair, COMPOSE_ABSENT_FILE, ".env") ? absent->file : ".env";
        }
        version_foreach (pair->check->app->current, service)
                if (pairs_has(&service->inputs.variables, name))
                        return pairs_get(&service->inputs.variables, name);
        return ".env";
}

/* Names the lost variables that came from `file`, so that one command stores them. */
static int refuse_source(const LossPair *pair, ComposeInputKind kind, const StringList *lost, const char *file) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT, ways = BUFFER_INIT;
        const char *app = pair->check->app->name;

        for (size_t i = 0; i < lost->length; i++)
                if (str_equals(file, find_source(pair, kind, lost->items[i])))
                        text_list(&names, lost->items[i]);
        if (*file)
                (void)buffer_printf(&ways,
                                    "If the key may read their whole file, \"faering app env set %s --if-missing "
                                    "--env-file %s\" stores that. ",
                                    app, shell_word(file).text);
        else
                (void)buffer_append_string(&ways, "They came from -e or the shell. ");
        if (kind == COMPOSE_LINE)
                (void)buffer_printf(&ways, "They then reach each service whose last env_file is .env" LOSS_IF_MEANT,
                                    app);
        else
                (void)buffer_append_string(&ways, "If the new value is meant, push once with -e NAME=VALUE");
        if (buffer_failed(&names) || buffer_failed(&ways))
                return -ENOMEM;
        return loss_refuse(
                pair->check,
                str_printf("%s would lose values that the running version has and this push lacks: %s",
                           pair->wanted.service->name, text_of(&names)),
                str_printf("An administrator stores each with \"faering app env set %s --if-missing NAME\". %s", app,
                           text_of(&ways)));
}

static int refuse(const LossPair *pair, ComposeInputKind kind, const StringList *lost) {
        _cleanup_string_list_ StringList files = {0};

        for (size_t i = 0; i < lost->length; i++)
                if (list_add_once(&files, find_source(pair, kind, lost->items[i])) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < files.length; i++)
                if (refuse_source(pair, kind, lost, files.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int loss_check_variables(const LossPair *pair) {
        _cleanup_string_list_ StringList variables = {0}, lines = {0};

        compose_inputs_foreach (pair->check->input.project, input)
                if (input->kind == COMPOSE_VARIABLE &&
                    (!*input->service || str_equals(input->service, pair->wanted.service->name)) &&
                    add_variable(pair, input, &variables) < 0)
                        return -ENOMEM;
        if (refuse(pair, COMPOSE_VARIABLE, &variables) < 0 || add_lines(pair, &variables, &lines) < 0)
                return -ENOMEM;
        return refuse(pair, COMPOSE_LINE, &lines);
}
