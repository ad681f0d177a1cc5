/* The way through a Dockerfile by the classic rules. Functions that may wait return 0 if they do, and 1 if they are done. */
#include "containers/build/classic.h"

#include <errno.h>

#include "base/json.h"
#include "containers/build/perform.h"
#include "containers/build/stage.h"
#include "containers/build/stages.h"
#include "containers/build/work.h"
#include "containers/image/image-commit.h"

typedef struct Classic {
        size_t at, until; /* the next instruction, and where it ends */
        BuildScope scope;
        BuildStages stages;

        /* the stage */
        Instruction from; /* expanded */
        char platform[PLATFORM_TEXT_MAX];
        Stage stage;         /* its config is NULL before the first FROM */
        Image *image;        /* it is one of its users; NULL: empty */
        bool cache_over;     /* a step missed the cache, so all later ones do */
        Dockerfile triggers; /* ONBUILD of the image */
        size_t trigger;

        /* the step */
        Step step;
        size_t input; /* the next whose image is looked for */
        Image **held; /* of the inputs; it is one of their users */
        char *note;   /* what it does, as `docker history` has it */
        ImageStep key;
} Classic;

static void resume(Build *build, int r, const Error *error);

static void take_image(Classic *classic, Image *image) {
        if (image)
                image->users++;
        if (classic->image)
                classic->image->users--;
        classic->image = image;
}

static void end_step(Build *build) {
        Classic *classic = build->state;

        perform_end(build);
        for (size_t i = 0; classic->held && i < classic->step.n_inputs; i++)
                if (classic->held[i])
                        classic->held[i]->users--;
        free(take_ptr(classic->held));
        free(take_ptr(classic->note));
        step_deinit(&classic->step);
}

static void classic_free(Build *build) {
        Classic *classic = build->state;

        if (!classic)
                return;
        end_step(build);
        take_image(classic, NULL);
        instruction_deinit(&classic->from);
        stage_deinit(&classic->stage);
        dockerfile_deinit(&classic->triggers);
        build_stages_deinit(&classic->stages);
        build_arguments_deinit(&classic->scope.arguments);
        free(classic);
}

/* Goes on with `next` after something that was waited for. */
static void go_on(Build *build, int r, const Error *error, int (*next)(Build *build, Error *error)) {
        Error text = *error;

        if (r >= 0)
                r = next(build, &text);
        if (r != 0)
                resume(build, r, &text);
}

/* 1: *ret is it, NULL for "scratch". 0: it has to be fetched. */
static int find_image(const Build *build, const char *name, bool numbers, Image **ret, Error *error) {
        const Classic *classic = build->state;
        const BuildStage *stage;
        int r = build_stages_find(&classic->stages, name, numbers, &stage, error);

        if (r < 0)
                return r;
        if (r == 0 && !str_equals(name, "scratch"))
                return build_find_image(build, name, classic->platform, ret, error);
        *ret = r > 0 ? stage->image : NULL;
        return 1;
}

/* ---- FROM ---- */

static int end_stage(Build *build, Error *error) {
        Classic *classic = build->state;
        const StringList *words = &classic->from.arguments;

        if (!classic->stage.config)
                return 0;
        if (classic->image)
                build->events->stage(build->userdata, classic->image);
        return build_stages_add(&classic->stages, words->length == 3 ? words->items[2] : NULL, classic->image, error);
}

static int begin_stage(Build *build, Image *image, Error *error) {
        Classic *classic = build->state;
        json_auto_t *root = NULL;
        size_t count;
        int r = image ? build_read_image(build, image, &root, error) : 0;

        if (r < 0)
                return r;
        take_image(classic, image);
        classic->cache_over = false;
        classic->trigger = 0;
        dockerfile_deinit(&classic->triggers);
        stage_deinit(&classic->stage);
        r = stage_begin(&classic->stage, json_object_get(root, "config"), NULL, &classic->triggers, error);
        count = classic->triggers.length;
        if (r >= 0 && count > 0)
                build_say(build, "# Executing %zu build trigger%s\n", count, count > 1 ? "s" : "");
        return r < 0 ? r : 1;
}

static int begin_with_pulled(Build *build, Error *error) {
        Image *image;
        int r = image_store_find(build->engine->images, build->pulled, &image, error);

        return r < 0 ? r : begin_stage(build, image, error);
}

static void on_base_pulled(Build *build, int r, const Error *error) {
        go_on(build, r, error, begin_with_pulled);
}

static int take_from(Build *build, const Instruction *instruction, Error *error) {
        Classic *classic = build->state;
        Image *image = NULL;
        int r = end_stage(build, error);

        if (r < 0)
                return r;
        instruction_deinit(&classic->from);
        r = scope_expand_from(&classic->scope, instruction, &classic->from, error);
        if (r < 0)
                return r;
        r = platform_parse(instruction_flag(&classic->from, "platform") ?: build->platform, classic->platform, error);
        if (r < 0)
                return r;
        r = find_image(build, classic->from.arguments.items[0], false, &image, error);
        if (r != 0)
                return r < 0 ? r : begin_stage(build, image, error);
        return build_pull(build, classic->from.arguments.items[0], classic->platform, on_base_pulled, error);
}

/* ---- the cache ---- */

/* "/bin/sh -c #(nop) WORKDIR /app", as `docker history` has what ran nothing. */
static char *make_note(const Build *build) {
        const Classic *classic = build->state;
        const json_t *shell = json_object_get(classic->stage.config, "Shell");
        const Step *step = &classic->step;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (step->kind == INSTRUCTION_RUN)
                return strdup(step->note);
        for (size_t i = 0; i < json_array_size(shell); i++)
                (void)buffer_printf(&text, "%s ", json_item(shell, i));
        (void)buffer_printf(&text, "%s#(nop) %s%s", json_array_size(shell) == 0 ? "/bin/sh -c " : "",
                            step->changes_files ? "" : " ", step->note);
        if (step->n_inputs > 0)
                (void)buffer_printf(&text, " %s in %s ", build->sources[0].sum, step->target);
        return buffer_steal_string(&text, NULL);
}

/* All that the step's image depends on. The note has the command's variables, but for proxies that no ARG names. */
static int find_key(const Build *build) {
        Classic *classic = build->state;
        _cleanup_free_ char *config = json_dumps(classic->stage.config, JSON_COMPACT | JSON_SORT_KEYS);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Step described = classic->step;

        classic->note = make_note(build);
        if (!config || !classic->note)
                return -ENOMEM;
        (void)buffer_printf(&text, "%s\n%s\n%s", config, classic->stage.author ?: "", classic->note);
        described.environment = (StringList){0};
        if (described.n_inputs + described.n_mounts + described.documents.length > 0)
                step_describe(&described, &text);
        for (size_t i = 0; i < described.n_inputs; i++)
                (void)buffer_printf(&text, "\n%s", build->sources[i].sum);
        classic->key = (ImageStep){0};
        if (classic->image)
                memcpy(classic->key.parent, classic->image->id, sizeof(classic->key.parent));
        else
                (void)buffer_append_string(&text, classic->platform);
        return buffer_failed(&text) ?: digest_of(buffer_slice(&text), classic->key.key);
}

static bool may_reuse(const Build *build, const Image *step) {
        for (size_t i = 0; i < build->cache_from.length; i++) {
                const char *name = build->cache_from.items[i];
                Image *image;

                for (size_t depth = 0;
                     depth < IMAGES_MAX && name[0] && image_store_find(build->engine->images, name, &image, NULL) >= 0;
                     depth++) {
                        if (image == step)
                                return true;
                        name = image->step.parent;
                }
        }
        return build->cache_from.length == 0;
}

static bool take_from_cache(Build *build) {
        Classic *classic = build->state;
        Image *found = image_store_find_step(build->engine->images, &classic->key);

        classic->cache_over |= build->no_cache || !found || !may_reuse(build, found);
        if (classic->cache_over)
                return false;
        build_say(build, " ---> Using cache\n");
        take_image(classic, found);
        return true;
}

/* ---- a step ---- */

static void on_committed(Build *build, int r, const Error *error) {
        if (r >= 0)
                take_image(build->state, build->made);
        resume(build, r, error);
}

static int commit(Build *build, Error *error) {
        const Classic *classic = build->state;
        const CommitOptions options = {.base = classic->image ? classic->image->manifest : NULL,
                                       .step = &classic->key,
                                       .platform = classic->platform,
                                       .author = classic->stage.author,
                                       .created_by = classic->note,
                                       .config = classic->stage.config,
                                       .now = clock_wall()};

        build->worked = on_committed;
        return image_commit_start(build->engine->images, perform_take_layer(build), &options, &build_job_events, build,
                                  &build->job, error);
}

static void on_performed(Build *build, int r, const Error *error) {
        go_on(build, r, error, commit);
}

/* It is known what the step does. */
static int perform(Build *build, Error *error) {
        const Classic *classic = build->state;
        int r = find_key(build);

        if (r < 0 || take_from_cache(build))
                return r < 0 ? r : 1;
        return classic->step.changes_files ? perform_start(build, on_performed, error) : commit(build, error);
}

static void on_found(Build *build, int r, const Error *error) {
        go_on(build, r, error, perform);
}

static int use_image(Build *build, Image *image) {
        Classic *classic = build->state;

        classic->held[classic->input] = image;
        if (image)
                image->users++;
        return perform_use_image(build, classic->input++, image);
}

static int find_inputs(Build *build, Error *error);

static int use_pulled(Build *build, Error *error) {
        Image *image;
        int r = image_store_find(build->engine->images, build->pulled, &image, error);

        if (r < 0)
                return r;
        return use_image(build, image) ?: find_inputs(build, error);
}

static void on_input_pulled(Build *build, int r, const Error *error) {
        Error text = *error;

        if (r < 0)
                (void)error_prefix(&text, r, "invalid from flag value %s", build->pulled);
        go_on(build, r, &text, use_pulled);
}

static int find_inputs(Build *build, Error *error) {
        Classic *classic = build->state;

        while (classic->input < classic->step.n_inputs) {
                const char *from = classic->step.inputs[classic->input].from;
                Image *image = NULL;
                int r = from ? find_image(build, from, true, &image, error) : 1;

                if (r < 0)
                        return error_prefix(error, r, "invalid from flag value %s", from);
                if (r == 0)
                        return build_pull(build, from, classic->platform, on_input_pulled, error);
                r = from ? use_image(build, image) : perform_use_folder(build, classic->input++, build->context, false);
                if (r < 0)
                        return r;
        }
        return classic->step.n_inputs > 0 ? perform_find(build, on_found, error) : perform(build, error);
}

static int take_instruction(Build *build, const Instruction *instruction, Error *error) {
        Classic *classic = build->state;
        int r;

        if (instruction->kind == INSTRUCTION_FROM)
                return take_from(build, instruction, error);
        if (!classic->stage.config)
                return scope_add_argument(&classic->scope, instruction, error) ?: 1;
        r = stage_take(&classic->stage, &classic->scope, instruction, &classic->step, error);
        if (r < 0 || !classic->step.changes_files)
                return r < 0 ? r : perform(build, error);
        classic->input = 0;
        classic->held = calloc(classic->step.n_inputs + 1, sizeof(Image *));
        r = classic->held ? perform_begin(build, &classic->step, classic->image, error) : -ENOMEM;
        return r < 0 ? r : find_inputs(build, error);
}

/* ---- one after the other ---- */

static int take_next(Build *build, Error *error) {
        Classic *classic = build->state;
        const Instruction *instruction;
        int r = build_check(build, error);

        if (r < 0)
                return r;
        if (classic->trigger < classic->triggers.length)
                return take_instruction(build, &classic->triggers.instructions[classic->trigger++], error);
        instruction = &build->dockerfile.instructions[classic->at++];
        build_say(build, "Step %zu/%zu : %s\n", classic->at, classic->until, instruction->original);
        return take_instruction(build, instruction, error);
}

static int end_build(Build *build, Error *error) {
        Classic *classic = build->state;
        _cleanup_string_list_ StringList unused = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        int r = end_stage(build, error);

        if (r < 0)
                return r;
        if (!classic->image)
                return error_set(error, -EINVAL, "No image was generated. Is your Dockerfile empty?");
        if (build_arguments_unused(&classic->scope.arguments, &unused) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < unused.length; i++)
                (void)buffer_printf(&names, "%s%s", i ? " " : "", unused.items[i]);
        if (unused.length > 0)
                build_say(build, "[Warning] One or more build-args [%s] were not consumed\n",
                          buffer_string(&names) ?: "");
        build->result = classic->image;
        return 1;
}

static int take_all(Build *build, Error *error) {
        const Classic *classic = build->state;
        int r = 1;

        while (r > 0) {
                const bool has_triggers = classic->trigger < classic->triggers.length;

                end_step(build);
                if (classic->stage.config && !has_triggers)
                        build_say(build, " ---> %.12s\n", classic->image ? digest_hex(classic->image->id) : "");
                if (classic->at >= classic->until && !has_triggers)
                        return end_build(build, error);
                r = take_next(build, error);
        }
        return r;
}

static void resume(Build *build, int r, const Error *error) {
        Error text = *error;

        if (r >= 0)
                r = take_all(build, &text);
        if (r != 0)
                build->end(build, r, &text);
}

/* ---- its beginning ---- */

/* --label is a LABEL at the end of the target stage. */
static int add_labels(Build *build, Classic *classic) {
        string_list_sort(&build->labels);
        for (size_t i = 0; i < build->labels.length; i++) {
                char *label = build->labels.items[i], *equals = strchr(label, '=');

                if (equals)
                        *equals = '\0';
                if (dockerfile_insert_label(&build->dockerfile, classic->until++, label, equals ? equals + 1 : "") < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int check_order(const Dockerfile *dockerfile, Error *error) {
        for (size_t i = 0; i < dockerfile->length; i++) {
                if (dockerfile->instructions[i].kind == INSTRUCTION_FROM)
                        return 0;
                if (dockerfile->instructions[i].kind != INSTRUCTION_ARG)
                        return error_set(error, -EINVAL, "no build stage in current context");
        }
        return error_set(error, -EINVAL, "No image was generated. Is your Dockerfile empty?");
}

static int classic_start(Build *build, Error *error) {
        const Dockerfile *dockerfile = &build->dockerfile;
        Classic *classic = build->state = calloc(1, sizeof(*classic));
        int r = classic ? check_order(dockerfile, error) : -ENOMEM;

        if (r < 0)
                return r;
        classic->scope = (BuildScope){
                .rules = BUILD_CLASSIC, .escape = dockerfile->escape, .arguments = {.given = &build->given}};
        r = build_arguments_add_platforms(&classic->scope.arguments, build->platform, error);
        if (r < 0)
                return r;
        r = build_stages_until(dockerfile, build->target, &classic->until, error) ?: add_labels(build, classic);
        if (r < 0)
                return r;
        for (size_t i = 0; i < dockerfile->warnings.length; i++)
                build->events->warn(build->userdata, dockerfile->warnings.items[i]);
        return take_all(build, error);
}

const BuildDriver classic_driver = {.start = classic_start, .free = classic_free};
