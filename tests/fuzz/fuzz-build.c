/* Whole Dockerfiles on their way through the planner, and the list of cached layers. */
#include <assert.h>

#include "containers/build/plan.h"
#include "containers/dockerfile/mode.h"
#include "containers/image/layer-cache.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_plan(const Plan *plan) {
        for (size_t i = 0; i < plan->n_stages; i++) {
                const PlanStage *stage = &plan->stages[i];

                assert(stage->base != PLAN_STAGE || stage->from < i);
                for (size_t k = 0; k < stage->n_steps; k++) {
                        const Step *step = &stage->steps[k];
                        _cleanup_buffer_ Buffer text = BUFFER_INIT;
                        mode_t mode;

                        step_describe(step, &text);
                        assert(!step->mode || mode_apply(step->mode, 0755, &mode) >= 0);
                        for (size_t n = 0; n < step->n_inputs; n++)
                                assert(step->inputs[n].origin < (step->inputs[n].in_folder ? plan->n_folders : i));
                }
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static char texts[][16] = {"A=given", "other", "local:other", "base"};
        static char *items[] = {texts[0], texts[1], texts[2]};
        const StringList arguments = {.items = items, .length = 1}, contexts = {.items = items + 1, .length = 2};
        const Slice text = {(const char *)bytes, length};
        _cleanup_(layer_cache_deinit) LayerCache cache = {0};
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};
        _cleanup_(build_plan_deinit) Plan plan = {0};
        const PlanRequest request = {.dockerfile = &dockerfile,
                                     .newest = dockerfile_find_syntax(text).length > 0,
                                     .arguments = &arguments,
                                     .labels = &arguments,
                                     .contexts = &contexts,
                                     .fresh_stages = &contexts,
                                     .images = &(PlanImage){.name = texts[3]},
                                     .n_images = 1};
        Error error;

        (void)layer_cache_parse(text, &cache, &error);
        if (dockerfile_parse(text, &dockerfile, &error) >= 0 && plan_make(&request, &plan, &error) > 0)
                check_plan(&plan);
        return 0;
}
