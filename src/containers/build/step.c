/* Reads the flags and arguments of RUN, COPY and ADD into a step. */
#include "containers/build/step.h"

#include <assert.h>
#include <errno.h>

#include "containers/dockerfile/ignore.h"
#include "containers/dockerfile/image-settings.h"
#include "containers/dockerfile/mode.h"
#include "containers/dockerfile/path.h"
#include "containers/dockerfile/words.h"
#include "containers/image/digest.h"

void step_deinit(Step *step) {
        char *texts[] = {step->title,   step->note,   step->command_line, step->directory, step->user,
                         step->network, step->target, step->owner,        step->mode,      step->checksum};
        StringList *lists[] = {&step->documents, &step->environment, &step->proxies, &step->excludes};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
        for (size_t i = 0; i < step->n_inputs; i++) {
                free(step->inputs[i].from);
                string_list_deinit(&step->inputs[i].paths);
        }
        for (size_t i = 0; i < step->n_mounts; i++)
                run_mount_deinit(&step->mounts[i]);
        free(step->inputs);
        free(step->mounts);
        json_decref(step->command);
        *step = (Step){0};
}

StepInput *step_add_input(Step *step, const char *from) {
        StepInput *inputs = reallocarray(step->inputs, step->n_inputs + 1, sizeof(*inputs)), *input;

        if (!inputs)
                return NULL;
        step->inputs = inputs;
        input = &inputs[step->n_inputs++];
        *input = (StepInput){.from = from ? strdup(from) : NULL};
        return input->from || !from ? input : NULL;
}

/* A flag with an empty value counts as not given. */
static int take_flag(const Instruction *instruction, const char *name, char **ret) {
        const char *value = instruction_flag(instruction, name);

        if (!value || !value[0])
                return 0;
        *ret = strdup(value);
        return *ret ? 0 : -ENOMEM;
}

static int add_document(Step *step, const char *name, const char *text) {
        int r = string_list_add(&step->documents, name);

        return r < 0 ? r : string_list_add(&step->documents, text);
}

/* ---- RUN ---- */

/* A here-document alone is the command, or a script if it names its interpreter. After a command, the shell reads it. */
static int join_documents(Step *step, const Instruction *instruction, Buffer *line) {
        const HereDocument *alone = instruction_document(instruction, instruction->arguments.items[0]);

        if (alone && str_starts_with(alone->text, "#!")) {
                (void)buffer_printf(line, STEP_SCRIPT_FOLDER "/%s", alone->name);
                return add_document(step, alone->name, alone->text);
        }
        (void)buffer_append_string(line, alone ? alone->text : instruction->arguments.items[0]);
        for (size_t i = 0; !alone && i < instruction->n_documents; i++)
                (void)buffer_printf(line, "\n%s%s", instruction->documents[i].text, instruction->documents[i].name);
        return buffer_failed(line);
}

static int read_words(Step *step, const Instruction *instruction, const json_t *config, Error *error) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        _cleanup_free_ char *text = NULL;
        Instruction whole = *instruction;
        json_t *word;
        size_t i;

        if (instruction->arguments.length == 0)
                return error_set(error, -EINVAL, "RUN requires a command");
        if (instruction->n_documents > 0) {
                if (join_documents(step, instruction, &line) < 0 || !(text = buffer_steal_string(&line, NULL)))
                        return -ENOMEM;
                whole.arguments = (StringList){.items = &text, .length = 1};
        }
        step->command = instruction_command(&whole, config);
        if (!step->command)
                return error_set(error, -EINVAL, "the command is not UTF-8");
        json_array_foreach (step->command, i, word)
                (void)buffer_printf(&line, "%s%s", i ? " " : "", json_string_value(word));
        step->command_line = buffer_steal_string(&line, NULL);
        return step->command_line ? 0 : -ENOMEM;
}

static int place_mount(const Step *step, RunMount *mount, Error *error) {
        size_t agents = 0;
        char *target;

        for (const RunMount *other = step->mounts; other < mount; other++)
                agents += other->kind == RUN_MOUNT_SSH;
        if (!mount->target && mount->kind != RUN_MOUNT_SSH)
                return 0;
        target = mount->target ? path_resolve(step->directory, mount->target)
                               : str_printf("/run/buildkit/ssh_agent.%zu", agents);
        if (!target)
                return -ENOMEM;
        free(mount->target);
        mount->target = target;
        return str_equals(target, "/") ? error_set(error, -EINVAL, "RUN --mount needs a target other than /") : 0;
}

static int add_mount(Step *step, const char *text, Error *error) {
        RunMount *mount = &step->mounts[step->n_mounts];
        StepInput *input;
        int r = run_mount_parse(text, mount, error);

        if (r < 0)
                return error_prefix(error, r, "--mount=%.200s", text);
        step->n_mounts++;
        r = place_mount(step, mount, error);
        if (r < 0)
                return r;
        if (mount->kind != RUN_MOUNT_BIND && !(mount->kind == RUN_MOUNT_CACHE && mount->from))
                return 0;
        input = step_add_input(step, mount->from);
        if (!input)
                return -ENOMEM;
        input->mount = step->n_mounts - 1;
        return string_list_add(&input->paths, mount->source ?: ".");
}

static int read_sandbox(Step *step, const Instruction *instruction, Error *error) {
        const char *network = instruction_flag(instruction, "network");
        const char *security = instruction_flag(instruction, "security");

        if (security && !str_equals(security, "sandbox"))
                return build_refuse(error, "RUN --security=%s", security);
        if (instruction_flag(instruction, "device"))
                return build_refuse(error, "RUN --device");
        if (!network || str_equals(network, "default"))
                return 0;
        if (!str_equals(network, "none") && !str_equals(network, "host"))
                return error_set(error, -EINVAL, "unsupported network mode %.64s", network);
        return take_flag(instruction, "network", &step->network);
}

int step_read_command(Step *step, const Instruction *instruction, const json_t *config, Error *error) {
        int r = read_sandbox(step, instruction, error);

        assert(instruction->kind == INSTRUCTION_RUN && step->directory);
        if (r < 0)
                return r;
        step->mounts = calloc(instruction->flags.length + 1, sizeof(*step->mounts));
        if (!step->mounts)
                return -ENOMEM;
        for (size_t i = 0; i < instruction->flags.length; i++) {
                const char *flag = instruction->flags.items[i];

                r = str_starts_with(flag, "mount=") ? add_mount(step, flag + strlen("mount="), error) : 0;
                if (r < 0)
                        return r;
        }
        return read_words(step, instruction, config, error);
}

/* ---- COPY and ADD ---- */

/* *value stays as it is if the flag is not given. */
static int read_switch(const Instruction *instruction, const char *name, bool *value, Error *error) {
        const char *text = instruction_flag(instruction, name);

        if (text && str_parse_bool(slice_from(text[0] ? text : "true"), value) < 0)
                return error_set(error, -EINVAL, "--%s=%.64s is neither true nor false", name, text);
        return 0;
}

static int read_switches(Step *step, const Instruction *instruction, Error *error) {
        bool link = false; /* changes how BuildKit caches, and not what it builds */
        int r = read_switch(instruction, "link", &link, error);

        if (r < 0)
                return r;
        step->unpacks_files = instruction->kind == INSTRUCTION_ADD;
        r = read_switch(instruction, "unpack", &step->unpacks_files, error);
        if (r < 0)
                return r;
        step->unpacks_urls = step->unpacks_files && instruction_flag(instruction, "unpack");
        return read_switch(instruction, "parents", &step->parents, error);
}

static int read_copy_flags(Step *step, const Instruction *instruction, Error *error) {
        mode_t mode;

        if (take_flag(instruction, "chown", &step->owner) < 0 || take_flag(instruction, "chmod", &step->mode) < 0 ||
            take_flag(instruction, "checksum", &step->checksum) < 0)
                return -ENOMEM;
        if (step->mode && mode_apply(step->mode, 0, &mode) < 0)
                return error_set(error, -EINVAL, "--chmod=%.64s is no mode: write it as 755 or as u+x", step->mode);
        if (step->checksum && !digest_is_valid(slice_from(step->checksum)))
                return error_set(error, -EINVAL, "--checksum=%.200s is not \"sha256:\" with 64 hexadecimal digits",
                                 step->checksum);
        for (size_t i = 0; i < instruction->flags.length; i++) {
                const char *flag = instruction->flags.items[i];
                int r = str_starts_with(flag, "exclude=")
                                ? ignore_parse(slice_from(flag + strlen("exclude=")), &step->excludes, error)
                                : 0;

                if (r < 0)
                        return r;
        }
        return read_switches(step, instruction, error);
}

static int add_source(Step *step, const char *text, Error *error) {
        if (build_is_git(text) && (step->rules == BUILD_BUILDKIT || build_is_url(text)))
                return build_refuse(error, "the git repository %.200s as a source", text);
        if (build_is_url(text) && step->kind == INSTRUCTION_COPY)
                return error_set(error, -EINVAL, "source can't be a URL for COPY");
        if (step->checksum && !build_is_url(text))
                return error_set(error, -EINVAL, "--checksum is for a URL, and %.200s is none", text);
        return string_list_add(&step->inputs[0].paths, text);
}

/* Variables are filled in, unless its name is quoted. */
static int add_text(Step *step, const HereDocument *document, const StringList *variables, Error *error) {
        const Words words = {.escape = '\\', .variables = variables, .plain_quotes = true};
        _cleanup_free_ char *text = NULL;
        int r = document->expands ? words_expand(&words, document->text, &text, error) : 0;

        return r < 0 ? r : add_document(step, document->name, text ?: document->text);
}

/* Only BuildKit takes "/a/." for a folder, and neither builder takes "a/." for one. */
static int read_target(Step *step, const char *text) {
        _cleanup_free_ char *path = path_resolve(step->directory, text);
        const bool is_folder = !text[0] || str_equals(text, ".") || str_ends_with(text, "/") ||
                               (step->rules == BUILD_BUILDKIT && text[0] == '/' && str_ends_with(text, "/."));

        if (!path)
                return -ENOMEM;
        step->ends_with_slash = str_ends_with(text, "/");
        step->target = str_printf("%s%s", path, is_folder && path[1] ? "/" : "");
        return step->target ? 0 : -ENOMEM;
}

int step_read_copy(Step *step, const Instruction *instruction, const StringList *variables, Error *error) {
        const StringList *arguments = &instruction->arguments;
        const char *from = instruction_flag(instruction, "from");
        int r = read_copy_flags(step, instruction, error);

        assert(arguments->length >= 2 && step->directory);
        if (r < 0)
                return r;
        if (!step_add_input(step, from && from[0] ? from : NULL))
                return -ENOMEM;
        for (size_t i = 0; i + 1 < arguments->length; i++) {
                const HereDocument *document = instruction_document(instruction, arguments->items[i]);

                r = document ? add_text(step, document, variables, error)
                             : add_source(step, arguments->items[i], error);
                if (r < 0)
                        return r;
        }
        return read_target(step, arguments->items[arguments->length - 1]);
}

/* ---- what it depends on ---- */

/* Each text has its length before it, so that no two steps look the same. */
static void describe_text(const char *text, Buffer *to) {
        (void)buffer_printf(to, "%zu:%s", strlen(text ?: ""), text ?: "");
}

static void describe_list(const StringList *list, Buffer *to) {
        (void)buffer_printf(to, "[%zu]", list->length);
        for (size_t i = 0; i < list->length; i++)
                describe_text(list->items[i], to);
}

void step_describe(const Step *step, Buffer *to) {
        const bool runs = step->kind == INSTRUCTION_RUN;
        const char *const texts[] = {runs ? step->directory : NULL,
                                     step->user,
                                     step->network,
                                     step->target,
                                     step->owner,
                                     step->mode,
                                     step->checksum};

        (void)buffer_printf(to, "%s %d%d%d", instruction_name(step->kind), step->parents, step->unpacks_files,
                            step->unpacks_urls);
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                describe_text(texts[i], to);
        describe_list(&step->documents, to);
        describe_list(&step->environment, to);
        describe_list(&step->excludes, to);
        for (size_t i = 0; i < step->n_inputs; i++)
                describe_list(&step->inputs[i].paths, to);
        for (size_t i = 0; i < step->n_mounts; i++) {
                const RunMount *mount = &step->mounts[i];

                (void)buffer_printf(to, "(%d %d %d %o %u %u)", (int)mount->kind, mount->writable, mount->has_mode,
                                    mount->mode, mount->uid, mount->gid);
                describe_text(mount->target, to);
                describe_text(mount->id, to);
                describe_text(mount->variable, to);
        }
        for (size_t i = 0; i < json_array_size(step->command); i++)
                describe_text(json_string_value(json_array_get(step->command, i)), to);
}
