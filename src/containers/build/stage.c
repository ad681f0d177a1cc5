/* What each instruction does to a stage's settings and variables, and what `docker history` says of it. */
#include "containers/build/stage.h"

#include <assert.h>
#include <errno.h>

#include "base/array.h"
#include "base/json.h"
#include "containers/dockerfile/image-settings.h"
#include "containers/dockerfile/path.h"
#include "containers/dockerfile/words.h"
#include "containers/runtime/spec.h"

#define DEFAULT_PATH "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

void stage_deinit(Stage *stage) {
        json_decref(stage->config);
        free(stage->author);
        string_list_deinit(&stage->said);
        string_list_deinit(&stage->variables);
        *stage = (Stage){0};
}

/* ---- variables ---- */

/* "A=b" takes the place of any other A. */
static int put_variable(StringList *list, const char *pair) {
        const char *old = variables_find(list, pair);

        for (size_t i = 0; old && i < list->length; i++)
                if (list->items[i] == old) {
                        free(list->items[i]);
                        memmove(&list->items[i], &list->items[i + 1], (list->length-- - i) * sizeof(char *));
                        break;
                }
        return string_list_add(list, pair);
}

static int put_variables(StringList *list, const StringList *pairs) {
        for (size_t i = 0; i < pairs->length; i++)
                if (put_variable(list, pairs->items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

/* The classic builder shows the ARGs and proxies for which the image has no variable. */
static int find_classic_arguments(const Stage *stage, const BuildScope *scope, StringList *ret) {
        _cleanup_string_list_ StringList all = {0}, own = {0};

        if (build_arguments_classic_proxies(&scope->arguments, &all) < 0 ||
            build_arguments_values(&scope->arguments, &stage->said, &all) < 0 ||
            image_settings_environment(stage->config, &own) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < all.length; i++)
                if (!variables_find(&own, all.items[i]) && put_variable(ret, all.items[i]) < 0)
                        return -ENOMEM;
        string_list_sort(ret);
        return 0;
}

static int find_variables(const Stage *stage, const BuildScope *scope, StringList *ret) {
        if (scope->rules == BUILD_BUILDKIT)
                return string_list_add_all(ret, &stage->variables);
        if (find_classic_arguments(stage, scope, ret) < 0)
                return -ENOMEM;
        return image_settings_environment(stage->config, ret);
}

/* In BuildKit 0.13, an ARG without a value is set and empty before the first FROM. */
static int find_first_variables(const BuildScope *scope, StringList *ret) {
        const StringList *first = &scope->arguments.first;

        if (scope->rules == BUILD_CLASSIC && build_arguments_classic_proxies(&scope->arguments, ret) < 0)
                return -ENOMEM;
        for (size_t i = 0; scope->rules == BUILD_BUILDKIT && !scope->newest && i < first->length; i++)
                if (!strchr(first->items[i], '=') && string_list_take(ret, str_printf("%s=", first->items[i])) < 0)
                        return -ENOMEM;
        return build_arguments_values(&scope->arguments, first, ret);
}

static int expand_word(const BuildScope *scope, const StringList *variables, const char *text, char **ret,
                       Error *error) {
        const Words words = {.escape = scope->escape, .variables = variables};

        return words_expand(&words, text, ret, error);
}

int scope_add_argument(BuildScope *scope, const Instruction *instruction, Error *error) {
        assert(instruction->kind == INSTRUCTION_ARG);
        for (size_t i = 0; i < instruction->arguments.length; i++) {
                _cleanup_string_list_ StringList variables = {0};
                _cleanup_free_ char *text = NULL;
                int r = find_first_variables(scope, &variables);

                if (r < 0)
                        return r;
                r = expand_word(scope, &variables, instruction->arguments.items[i], &text, error);
                if (r < 0)
                        return r;
                if (scope->newest && !strchr(text, '=') && variables_find(&scope->arguments.first, text))
                        continue; /* it keeps the value that it has */
                if (string_list_add(&scope->arguments.first, text) < 0 ||
                    string_list_add(&scope->arguments.used, text) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int scope_expand_from(const BuildScope *scope, const Instruction *instruction, Instruction *ret, Error *error) {
        _cleanup_string_list_ StringList variables = {0};
        int r;

        assert(instruction->kind == INSTRUCTION_FROM);
        if (instruction_copy(instruction, ret) < 0 || find_first_variables(scope, &variables) < 0)
                return -ENOMEM;
        r = instruction_expand(ret, &variables, scope->escape, error);
        if (r >= 0 && !ret->arguments.items[0][0])
                return error_set(error, -EINVAL, "base name (%s) should not be blank", instruction->arguments.items[0]);
        return r;
}

/* ---- its beginning ---- */

static int add_trigger(const char *text, Dockerfile *to, Error *error) {
        _cleanup_dockerfile_ Dockerfile one = {0};
        int r = dockerfile_parse(slice_from(text), &one, error);

        if (r < 0)
                return error_prefix(error, r, "ONBUILD %.200s", text);
        if (one.length != 1 || one.instructions[0].kind == INSTRUCTION_FROM)
                return error_set(error, -EINVAL, "ONBUILD %.200s: a trigger is one instruction, and no FROM", text);
        if (array_reserve(&to->instructions, &to->capacity, to->length + 1) < 0)
                return -ENOMEM;
        to->instructions[to->length++] = one.instructions[--one.length];
        return 0;
}

/* A stage has the PATH that containers get when their image has none. */
static int take_environment(Stage *stage) {
        _cleanup_string_list_ StringList own = {0};

        if (image_settings_environment(stage->config, &own) < 0)
                return -ENOMEM;
        if (own.length == 0 && json_object_set_new(stage->config, "Env", json_array()) < 0)
                return -ENOMEM;
        if (!variables_find(&own, "PATH") &&
            (string_list_add(&own, DEFAULT_PATH) < 0 ||
             json_array_append_new(json_object_get(stage->config, "Env"), json_string(DEFAULT_PATH)) < 0))
                return -ENOMEM;
        return put_variables(&stage->variables, &own);
}

int stage_begin(Stage *stage, const json_t *config, const Stage *base, Dockerfile *ret_triggers, Error *error) {
        const json_t *triggers;

        assert(!stage->config);
        config = base ? base->config : config;
        stage->config = json_is_object(config) ? json_deep_copy(config) : json_object();
        stage->author = base && base->author ? strdup(base->author) : NULL;
        if (!stage->config || (base && string_list_add_all(&stage->variables, &base->variables) < 0))
                return -ENOMEM;
        triggers = json_object_get(config, "OnBuild");
        for (size_t i = 0; i < json_array_size(triggers); i++) {
                int r = add_trigger(json_item(triggers, i), ret_triggers, error);

                if (r < 0)
                        return r;
        }
        (void)json_object_del(stage->config, "OnBuild");
        return take_environment(stage);
}

/* ---- instructions ---- */

static int take_note(Step *step, Buffer *note) {
        free(step->note);
        step->note = buffer_steal_string(note, NULL);
        return step->note ? 0 : -ENOMEM;
}

/* Only the newest frontend lets a default see the arguments before it in the same line. */
static int take_arguments(Stage *stage, BuildScope *scope, const Instruction *instruction, const StringList *before,
                          Step *step, Error *error) {
        _cleanup_buffer_ Buffer note = BUFFER_INIT;

        (void)buffer_append_string(&note, "ARG");
        for (size_t i = 0; i < instruction->arguments.length; i++) {
                _cleanup_free_ char *text = NULL;
                const char *pair;
                int r = expand_word(scope, scope->newest ? &stage->variables : before, instruction->arguments.items[i],
                                    &text, error);

                if (r < 0)
                        return r;
                pair = build_arguments_resolve(&scope->arguments, text);
                if (string_list_add(&stage->said, text) < 0 || string_list_add(&scope->arguments.used, text) < 0 ||
                    (pair && put_variable(&stage->variables, pair) < 0))
                        return -ENOMEM;
                (void)buffer_printf(&note, " %s", text);
        }
        return take_note(step, &note);
}

/* "|1 V=given /bin/sh -c …". Proxies that no ARG names are not shown. */
static int note_command(const Stage *stage, const StringList *arguments, Step *step) {
        _cleanup_buffer_ Buffer pairs = BUFFER_INIT, note = BUFFER_INIT;
        const bool is_buildkit = step->rules == BUILD_BUILDKIT;
        size_t count = 0;

        for (size_t i = 0; i < arguments->length; i++)
                if (variables_find(&stage->said, arguments->items[i])) {
                        (void)buffer_printf(&pairs, "%s ", arguments->items[i]);
                        count++;
                }
        (void)buffer_append_string(&note, is_buildkit ? "RUN " : "");
        if (is_buildkit ? count > 0 : arguments->length > 0)
                (void)buffer_printf(&note, "|%zu %s", count, buffer_string(&pairs) ?: "");
        (void)buffer_printf(&note, "%s%s", step->command_line, is_buildkit ? " # buildkit" : "");
        return take_note(step, &note);
}

static int take_command(const Stage *stage, const BuildScope *scope, const Instruction *instruction,
                        const StringList *variables, Step *step, Error *error) {
        _cleanup_string_list_ StringList arguments = {0};
        int r = step_read_command(step, instruction, stage->config, error);

        if (r < 0)
                return r;
        step->user = strdup(json_text(stage->config, "User"));
        if (!step->user || string_list_add_all(&step->environment, variables) < 0)
                return -ENOMEM;
        if (scope->rules == BUILD_BUILDKIT) {
                r = build_arguments_proxies(&scope->arguments, &step->proxies);
                return r < 0 ? r : note_command(stage, variables, step);
        }
        r = find_classic_arguments(stage, scope, &arguments);
        return r < 0 ? r : note_command(stage, &arguments, step);
}

static int take_copy(const Instruction *instruction, const StringList *variables, Step *step, Error *error) {
        _cleanup_buffer_ Buffer note = BUFFER_INIT;
        int r = step_read_copy(step, instruction, variables, error);

        if (r < 0)
                return r;
        (void)buffer_printf(&note, "%s%s", instruction_name(step->kind), step->parents ? " --parents" : "");
        if (step->owner)
                (void)buffer_printf(&note, " --chown=%s", step->owner);
        if (step->mode)
                (void)buffer_printf(&note, " --chmod=%s", step->mode);
        if (step->rules == BUILD_CLASSIC)
                return take_note(step, &note); /* the sum of its files follows when it is known */
        for (size_t i = 0; i < instruction->arguments.length; i++)
                (void)buffer_printf(&note, " %s", instruction->arguments.items[i]);
        (void)buffer_append_string(&note, " # buildkit");
        return take_note(step, &note);
}

/* BuildKit keeps an absolute path as it is written, and gives new folders to the stage's user. */
static int take_directory(Stage *stage, const Instruction *instruction, Step *step, Error *error) {
        const char *text = instruction->arguments.items[0], *user = json_text(stage->config, "User"), *shown;

        step->target = path_resolve(step->directory, text);
        if (!step->target)
                return -ENOMEM;
        if (step->rules == BUILD_CLASSIC)
                return instruction_apply(instruction, stage->config, &stage->command_set, &step->note, error);
        shown = text[0] == '/' ? text : text[0] ? step->target : step->directory;
        if (json_object_set_new(stage->config, "WorkingDir", json_string(shown)) < 0)
                return error_set(error, -EINVAL, "the name of the folder is not UTF-8");
        step->changes_files = step->target[1] != '\0';
        step->owner = user[0] ? strdup(user) : NULL;
        step->note = str_printf("WORKDIR %s", shown);
        return step->note && (step->owner || !user[0]) ? 0 : -ENOMEM;
}

static int take_author(Stage *stage, const char *name, Step *step) {
        free(stage->author);
        stage->author = strdup(name);
        step->note = str_printf("MAINTAINER %s", name);
        return stage->author && step->note ? 0 : -ENOMEM;
}

static int take_setting(Stage *stage, const Instruction *instruction, Step *step, Error *error) {
        const StringList *words = &instruction->arguments;
        int signal, r;

        if (step->kind == INSTRUCTION_STOPSIGNAL && signal_parse(words->items[0], &signal) < 0)
                return error_set(error, -EINVAL, "invalid signal: %.64s", words->items[0]);
        if (step->kind == INSTRUCTION_VOLUME && string_list_contains(words, ""))
                return error_set(error, -EINVAL, "VOLUME specified can not be an empty string");
        r = instruction_apply(instruction, stage->config, &stage->command_set, &step->note, error);
        if (r < 0 || step->rules == BUILD_CLASSIC)
                return r;
        if (step->kind == INSTRUCTION_ONBUILD)
                free(take_ptr(step->note));
        if (step->kind == INSTRUCTION_CMD) {
                stage->command_set = true;
                return json_object_set_new(stage->config, "ArgsEscaped", json_true()) < 0 ? -ENOMEM : 0;
        }
        for (size_t i = 0; step->kind == INSTRUCTION_ENV && i + 1 < words->length; i += 2) {
                _cleanup_free_ char *pair = str_printf("%s=%s", words->items[i], words->items[i + 1]);

                if (!pair || put_variable(&stage->variables, pair) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int take_expanded(Stage *stage, const BuildScope *scope, const Instruction *instruction,
                         const StringList *variables, Step *step, Error *error) {
        step->changes_files = true;
        switch (instruction->kind) {
        case INSTRUCTION_RUN:
                return take_command(stage, scope, instruction, variables, step, error);
        case INSTRUCTION_ADD:
        case INSTRUCTION_COPY:
                return take_copy(instruction, variables, step, error);
        case INSTRUCTION_WORKDIR:
                return take_directory(stage, instruction, step, error);
        default:
                step->changes_files = false;
                return instruction->kind == INSTRUCTION_MAINTAINER
                               ? take_author(stage, instruction->arguments.items[0], step)
                               : take_setting(stage, instruction, step, error);
        }
}

int stage_take(Stage *stage, BuildScope *scope, const Instruction *instruction, Step *ret, Error *error) {
        _cleanup_(instruction_deinit) Instruction expanded = {0};
        _cleanup_string_list_ StringList variables = {0};
        const char *directory = json_text(stage->config, "WorkingDir");
        int r;

        assert(stage->config && instruction->kind != INSTRUCTION_FROM);
        *ret = (Step){.kind = instruction->kind,
                      .rules = scope->rules,
                      .line = instruction->line,
                      .title = strdup(instruction->original),
                      .directory = str_printf("%s%s", directory[0] == '/' ? "" : "/", directory)};
        if (!ret->title || !ret->directory || find_variables(stage, scope, &variables) < 0)
                return -ENOMEM;
        if (instruction->kind == INSTRUCTION_ARG)
                return take_arguments(stage, scope, instruction, &variables, ret, error);
        if (instruction_copy(instruction, &expanded) < 0)
                return -ENOMEM;
        r = instruction_expand(&expanded, &variables, scope->escape, error);
        return r < 0 ? r : take_expanded(stage, scope, &expanded, &variables, ret, error);
}
