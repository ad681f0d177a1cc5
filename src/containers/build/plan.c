/* Plans the target stage, and on the way each stage, image and folder that one of its instructions names. */
#include "containers/build/plan.h"

#include <assert.h>
#include <errno.h>
#include <strings.h>

#include "base/array.h"
#include "containers/dockerfile/path.h"
#include "containers/image/reference.h"

#define IMAGE_CONTEXT "docker-image://"
#define FOLDER_CONTEXT "local:"

enum { STAGES_MAX = 1024 }; /* bounds the recursion */
enum { NEEDS_IMAGE = -EAGAIN };

/* A stage as the Dockerfile has it. */
typedef struct Written {
        Instruction from;  /* expanded */
        size_t first, end; /* its other instructions */
        bool is_planned;
        size_t planned; /* its place in the plan */
} Written;

typedef struct Planner {
        const PlanRequest *request;
        Plan *plan;
        BuildScope scope;
        Written *written;
        size_t n_written;
        Error *error;
} Planner;

static void plan_stage_deinit(PlanStage *stage) {
        for (size_t i = 0; i < stage->n_steps; i++)
                step_deinit(&stage->steps[i]);
        free(stage->steps);
        free(stage->label);
        stage_deinit(&stage->state);
}

void build_plan_deinit(Plan *plan) {
        for (size_t i = 0; i < plan->n_stages; i++)
                plan_stage_deinit(&plan->stages[i]);
        for (size_t i = 0; i < plan->n_folders; i++) {
                free(plan->folders[i].name);
                string_list_deinit(&plan->folders[i].paths);
        }
        free(plan->stages);
        free(plan->folders);
        free(plan->wanted.name);
        *plan = (Plan){0};
}

static void planner_deinit(Planner *planner) {
        for (size_t i = 0; i < planner->n_written; i++)
                instruction_deinit(&planner->written[i].from);
        free(planner->written);
        build_arguments_deinit(&planner->scope.arguments);
}

/* ---- names ---- */

static const char *name_of(const Written *written) {
        return written->from.arguments.length == 3 ? written->from.arguments.items[2] : "";
}

/* The last stage of that name among the first `count`; SIZE_MAX: there is none. */
static size_t find_written(const Planner *planner, const char *name, size_t count) {
        while (count-- > 0)
                if (name[0] && strcasecmp(name_of(&planner->written[count]), name) == 0)
                        return count;
        return SIZE_MAX;
}

static bool is_same_image(const char *a, const char *b) {
        char texts[2][REFERENCE_TEXT_MAX];
        Reference first, second;

        if (reference_parse(a, &first, NULL) < 0 || reference_parse(b, &second, NULL) < 0)
                return strcasecmp(a, b) == 0;
        reference_format(&first, texts[0]);
        reference_format(&second, texts[1]);
        return str_equals(texts[0], texts[1]);
}

/* What --build-context puts in the place of a stage or an image; NULL: nothing. */
static const char *find_context(const Planner *planner, const char *name) {
        const StringList *contexts = planner->request->contexts;

        for (size_t i = 0; name[0] && !str_equals(name, "scratch") && i + 1 < contexts->length; i += 2)
                if (is_same_image(contexts->items[i], name))
                        return contexts->items[i + 1];
        return NULL;
}

/* ---- folders of the client ---- */

static int add_path(PlanFolder *folder, const char *written) {
        _cleanup_free_ char *path = path_resolve("", written);

        if (!path)
                return -ENOMEM;
        folder->is_whole |= !path[1];
        return string_list_contains(&folder->paths, path + 1) ? 0 : string_list_add(&folder->paths, path + 1);
}

static int use_folder(Plan *plan, const char *name, StepInput *input) {
        size_t at = 0;

        while (at < plan->n_folders && !str_equals(plan->folders[at].name, name))
                at++;
        if (at == plan->n_folders) {
                if (array_reserve(&plan->folders, &plan->folder_capacity, at + 1) < 0)
                        return -ENOMEM;
                plan->folders[plan->n_folders++] = (PlanFolder){.name = strdup(name)};
                if (!plan->folders[at].name)
                        return -ENOMEM;
        }
        input->in_folder = true;
        input->origin = at;
        for (size_t i = 0; i < input->paths.length; i++)
                if (!build_is_url(input->paths.items[i]) && add_path(&plan->folders[at], input->paths.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

/* ---- where a stage begins ---- */

static Step *add_step(PlanStage *stage) {
        if (array_reserve(&stage->steps, &stage->capacity, stage->n_steps + 1) < 0)
                return NULL;
        stage->steps[stage->n_steps] = (Step){0};
        return &stage->steps[stage->n_steps++];
}

/* Takes the stage. */
static int add_stage(Plan *plan, PlanStage *stage, size_t *ret) {
        if (array_reserve(&plan->stages, &plan->stage_capacity, plan->n_stages + 1) < 0)
                return -ENOMEM;
        *ret = plan->n_stages;
        plan->stages[plan->n_stages++] = *stage;
        *stage = (PlanStage){0};
        return 0;
}

/* A folder becomes a stage by a copy of all that is in it. */
static int begin_with_folder(Planner *planner, PlanStage *stage, const char *name) {
        Step *step = add_step(stage);
        StepInput *input;

        if (!step)
                return -ENOMEM;
        *step = (Step){.kind = INSTRUCTION_COPY,
                       .rules = BUILD_BUILDKIT,
                       .line = stage->line,
                       .changes_files = true,
                       .title = str_printf("COPY --from=%s / /", name),
                       .note = strdup("COPY / / # buildkit"),
                       .target = strdup("/")};
        input = step_add_input(step, NULL);
        if (!step->title || !step->note || !step->target || !input || string_list_add(&input->paths, "/") < 0)
                return -ENOMEM;
        return use_folder(planner->plan, name, input);
}

static int begin_with_image(Planner *planner, PlanStage *stage, const char *name) {
        const PlanRequest *request = planner->request;
        PlanImage *wanted = &planner->plan->wanted;

        if (str_equals(name, "scratch"))
                return 0;
        for (size_t i = 0; i < request->n_images; i++)
                if (str_equals(request->images[i].name, name) &&
                    str_equals(request->images[i].platform, stage->platform)) {
                        stage->base = PLAN_IMAGE;
                        stage->from = i;
                        return 0;
                }
        wanted->name = strdup(name);
        memcpy(wanted->platform, stage->platform, sizeof(wanted->platform));
        return wanted->name ? NEEDS_IMAGE : -ENOMEM;
}

/* `name` is no stage of the Dockerfile, or a context stands in its place. */
static int begin_outside(Planner *planner, PlanStage *stage, const char *name) {
        const char *context = find_context(planner, name);

        if (!context)
                return begin_with_image(planner, stage, name);
        if (str_starts_with(context, IMAGE_CONTEXT))
                return begin_with_image(planner, stage, context + strlen(IMAGE_CONTEXT));
        if (str_starts_with(context, FOLDER_CONTEXT))
                return begin_with_folder(planner, stage, context + strlen(FOLDER_CONTEXT));
        return build_refuse(planner->error, "--build-context %.64s=%.200s, which is neither a folder nor an image",
                            name, context);
}

static int begin_state(const Planner *planner, PlanStage *stage, Dockerfile *ret_triggers) {
        const json_t *root = stage->base == PLAN_IMAGE ? planner->request->images[stage->from].root : NULL;
        const Stage *base = stage->base == PLAN_STAGE ? &planner->plan->stages[stage->from].state : NULL;
        json_auto_t *empty = json_pack("{s:s}", "WorkingDir", "/");

        return stage_begin(&stage->state, stage->base == PLAN_SCRATCH ? empty : json_object_get(root, "config"), base,
                           ret_triggers, planner->error);
}

/* ---- stages ---- */

static int need_written(Planner *planner, size_t at, size_t *ret);

/* An image that is only read from runs none of its triggers. */
static int need_outside(Planner *planner, const char *name, size_t *ret) {
        _cleanup_(plan_stage_deinit) PlanStage stage = {.label = strdup(""), .line = planner->plan->line};
        int r = platform_parse(planner->request->platform, stage.platform, planner->error);

        if (r < 0)
                return r;
        r = stage.label ? begin_outside(planner, &stage, name) : -ENOMEM;
        return r < 0 ? r : add_stage(planner->plan, &stage, ret);
}

static bool has_only_urls(const StepInput *input) {
        for (size_t i = 0; i < input->paths.length; i++)
                if (!build_is_url(input->paths.items[i]))
                        return false;
        return true;
}

/* `at`: the stage that has the step. */
static int need_input(Planner *planner, size_t at, StepInput *input) {
        const char *context;
        uint64_t number;
        size_t from;

        if (!input->from)
                return has_only_urls(input) ? need_outside(planner, "scratch", &input->origin)
                                            : use_folder(planner->plan, PLAN_CONTEXT, input);
        from = str_parse_u64(slice_from(input->from), UINT32_MAX, &number) >= 0
                       ? (size_t)number
                       : find_written(planner, input->from, planner->n_written);
        if (from != SIZE_MAX && from >= at)
                return error_set(planner->error, -EINVAL,
                                 "cannot take files from the stage \"%.64s\": it must stand before this stage",
                                 input->from);
        context = find_context(planner, from == SIZE_MAX ? input->from : name_of(&planner->written[from]));
        if (context && str_starts_with(context, FOLDER_CONTEXT))
                return use_folder(planner->plan, context + strlen(FOLDER_CONTEXT), input);
        return from == SIZE_MAX ? need_outside(planner, input->from, &input->origin)
                                : need_written(planner, from, &input->origin);
}

/* `line`: where it counts as standing. That of a trigger is the line of its FROM. */
static int plan_instruction(Planner *planner, size_t at, PlanStage *stage, const Instruction *instruction,
                            unsigned line) {
        Step *step = add_step(stage);
        int r;

        planner->plan->line = line;
        if (!step)
                return -ENOMEM;
        r = stage_take(&stage->state, &planner->scope, instruction, step, planner->error);
        step->line = line;
        for (size_t i = 0; r >= 0 && i < step->n_inputs; i++) {
                planner->plan->line = line;
                r = need_input(planner, at, &step->inputs[i]);
        }
        return r;
}

static int begin_written(Planner *planner, size_t at, PlanStage *stage) {
        const Written *written = &planner->written[at];
        const char *name = written->from.arguments.items[0];
        const size_t base = find_written(planner, name, at);
        int r = platform_parse(instruction_flag(&written->from, "platform") ?: planner->request->platform,
                               stage->platform, planner->error);

        if (r < 0)
                return r;
        if (find_context(planner, name_of(written)))
                return begin_outside(planner, stage, name_of(written));
        if (base == SIZE_MAX)
                return begin_outside(planner, stage, name);
        stage->base = PLAN_STAGE;
        return need_written(planner, base, &stage->from);
}

static char *make_label(const Planner *planner, size_t at) {
        const char *name = name_of(&planner->written[at]);

        return planner->n_written == 1 ? strdup("") : name[0] ? str_printf("%s ", name) : str_printf("stage-%zu ", at);
}

static bool is_fresh(const Planner *planner, const char *name) {
        for (size_t i = 0; i < planner->request->fresh_stages->length; i++)
                if (strcasecmp(planner->request->fresh_stages->items[i], name) == 0)
                        return true;
        return false;
}

static int plan_written(Planner *planner, size_t at, PlanStage *stage) {
        const Instruction *instructions = planner->request->dockerfile->instructions;
        const Written *written = &planner->written[at];
        _cleanup_dockerfile_ Dockerfile triggers = {0};
        int r;

        planner->plan->line = stage->line;
        r = begin_written(planner, at, stage);
        if (r < 0)
                return r;
        r = begin_state(planner, stage, &triggers);
        if (r < 0 || find_context(planner, name_of(written)))
                return r; /* the context stands for the whole stage */
        for (size_t i = 0; r >= 0 && i < triggers.length; i++)
                r = plan_instruction(planner, at, stage, &triggers.instructions[i], stage->line);
        for (size_t i = written->first; r >= 0 && i < written->end; i++)
                r = plan_instruction(planner, at, stage, &instructions[i], instructions[i].line);
        return r;
}

/* A stage needs only stages before it, so this ends. */
static int need_written(Planner *planner, size_t at, size_t *ret) {
        Written *written = &planner->written[at];
        _cleanup_(plan_stage_deinit) PlanStage stage = {.line = written->from.line};
        int r;

        assert(at < planner->n_written);
        if (!written->is_planned) {
                stage.label = make_label(planner, at);
                stage.is_fresh = is_fresh(planner, name_of(written));
                r = stage.label ? plan_written(planner, at, &stage) : -ENOMEM;
                if (r < 0)
                        return r;
                if (add_stage(planner->plan, &stage, &written->planned) < 0)
                        return -ENOMEM;
                written->is_planned = true;
        }
        *ret = written->planned;
        return 0;
}

/* ---- the Dockerfile as a whole ---- */

static int read_instruction(Planner *planner, const Instruction *instruction, size_t at) {
        Written *written = &planner->written[planner->n_written];

        planner->plan->line = instruction->line;
        if (instruction->kind == INSTRUCTION_FROM) {
                if (planner->n_written == STAGES_MAX)
                        return error_set(planner->error, -E2BIG, "the Dockerfile has more than %d stages", STAGES_MAX);
                planner->n_written++;
                written->first = written->end = at + 1;
                return scope_expand_from(&planner->scope, instruction, &written->from, planner->error);
        }
        if (planner->n_written > 0) {
                written[-1].end = at + 1;
                return 0;
        }
        if (instruction->kind != INSTRUCTION_ARG)
                return error_set(planner->error, -EINVAL, "no build stage in current context");
        return scope_add_argument(&planner->scope, instruction, planner->error);
}

static const char *last_stage_name(const Dockerfile *dockerfile) {
        for (size_t i = dockerfile->length; i > 0; i--) {
                const Instruction *one = &dockerfile->instructions[i - 1];

                if (one->kind == INSTRUCTION_FROM)
                        return one->arguments.length == 3 ? one->arguments.items[2] : "default";
        }
        return "default";
}

static int read_stages(Planner *planner) {
        const PlanRequest *request = planner->request;
        const Dockerfile *dockerfile = request->dockerfile;
        BuildArguments *arguments = &planner->scope.arguments;
        int r = build_arguments_add_platforms(arguments, request->platform, planner->error);

        if (r < 0)
                return r;
        if (request->newest &&
            string_list_take(&arguments->first,
                             str_printf("TARGETSTAGE=%s", request->target ?: last_stage_name(dockerfile))) < 0)
                return -ENOMEM;
        planner->written = calloc(min_of(dockerfile->length, (size_t)STAGES_MAX) + 1, sizeof(*planner->written));
        if (!planner->written)
                return -ENOMEM;
        for (size_t i = 0; i < dockerfile->length; i++) {
                r = read_instruction(planner, &dockerfile->instructions[i], i);
                if (r < 0)
                        return r;
        }
        planner->plan->line = 0;
        return planner->n_written > 0 ? 0 : error_set(planner->error, -EINVAL, "the Dockerfile has no FROM");
}

/* Only the newest frontend takes it from an ARG before the first FROM. */
static int read_epoch(Planner *planner) {
        const BuildArguments *arguments = &planner->scope.arguments;
        const char *pair = planner->scope.newest ? build_arguments_resolve(arguments, "SOURCE_DATE_EPOCH")
                                                 : variables_find(arguments->given, "SOURCE_DATE_EPOCH");
        const char *value = pair && strchr(pair, '=') ? strchr(pair, '=') + 1 : "";
        uint64_t seconds;

        if (!value[0])
                return 0;
        if (str_parse_u64(slice_from(value), INT64_MAX / USEC_PER_SEC / 1000, &seconds) < 0)
                return error_set(planner->error, -EINVAL, "SOURCE_DATE_EPOCH=%.64s is not a number of seconds", value);
        planner->plan->epoch = (WallUsec)(seconds * USEC_PER_SEC);
        return 0;
}

static int add_labels(const StringList *labels, json_t *config, Error *error) {
        if (labels->length > 0 && !json_is_object(json_object_get(config, "Labels")))
                (void)json_object_set_new(config, "Labels", json_object());
        for (size_t i = 0; i < labels->length; i++) {
                const char *label = labels->items[i];
                const size_t name = strcspn(label, "=");

                if (json_object_setn_new(json_object_get(config, "Labels"), label, name,
                                         json_string(label + name + (label[name] == '='))) < 0)
                        return error_set(error, -EINVAL, "the label %.64s is not UTF-8", label);
        }
        return 0;
}

static int plan_target(Planner *planner) {
        const char *name = planner->request->target;
        size_t target, planned;
        int r = read_stages(planner);

        if (r < 0)
                return r;
        r = read_epoch(planner);
        if (r < 0)
                return r;
        target = name && name[0] ? find_written(planner, name, planner->n_written) : planner->n_written - 1;
        if (target == SIZE_MAX)
                return error_set(planner->error, -EINVAL, "target stage \"%.64s\" could not be found", name);
        r = need_written(planner, target, &planned);
        if (r < 0)
                return r;
        assert(planned + 1 == planner->plan->n_stages);
        return add_labels(planner->request->labels, planner->plan->stages[planned].state.config, planner->error);
}

int plan_make(const PlanRequest *request, Plan *ret, Error *error) {
        _cleanup_(planner_deinit) Planner planner = {.request = request,
                                                     .plan = ret,
                                                     .scope = {.rules = BUILD_BUILDKIT,
                                                               .newest = request->newest,
                                                               .escape = request->dockerfile->escape,
                                                               .arguments = {.given = request->arguments}},
                                                     .error = error};
        int r;

        *ret = (Plan){.epoch = -1};
        r = plan_target(&planner);
        return r == NEEDS_IMAGE ? 0 : r < 0 ? r : 1;
}
