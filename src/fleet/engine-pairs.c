/* The engine's part of mirrored volumes: it carries out the plans of fleet/pair/plan/plan.h, one write for each pair in a pass. */
#include <errno.h>

#include "fleet/engine-internal.h"
#include "fleet/pair/plan/plan.h"
#include "fleet/registry/recorder.h"

static int order_transfer(Engine *engine, const Picture *picture, const RegistryPair *pair, const PairPlan *plan) {
        const TransferOrder order = {.kind = plan->kind == PAIR_PLAN_MIRROR ? TRANSFER_MIRROR : TRANSFER_UNMIRROR,
                                     .name = plan->volumes.items[0],
                                     .machine = pair->record.home.machine,
                                     .copy = "",
                                     .reason = COPY_REQUEST,
                                     .now = recorder_time(engine->registry),
                                     .random = pair->index, /* no other pair has it */
                                     .pair = pair->name,
                                     .volumes = &plan->volumes};
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        const int r = registry_plan_transfer(engine->registry, picture, &order, &transfer, NULL);

        if (r != 0) /* what is in its way changes the mirror when it ends */
                return r == -ENOMEM ? r : 0;
        return engine_count_write(engine, registry_put_transfer(engine->registry, &transfer, engine_step_done, engine));
}

static int carry_out(Engine *engine, const Picture *picture, const RegistryPair *pair, const PairPlan *plan) {
        _cleanup_free_ char *news = plan->news ? str_printf("mirror %s: %s", pair->name, plan->news) : NULL;

        if (plan->look_again)
                engine_look_again_at(engine, plan->look_again);
        if (plan->kind == PAIR_PLAN_NOTHING)
                return 0;
        if (plan->kind == PAIR_PLAN_MIRROR || plan->kind == PAIR_PLAN_UNMIRROR)
                return order_transfer(engine, picture, pair, plan);
        if (news)
                engine->events->note(engine->userdata, news);
        return engine_count_write(engine, registry_swap_pair(engine->registry, pair,
                                                             plan->kind == PAIR_PLAN_WRITE ? &plan->next : NULL,
                                                             engine_step_done, engine));
}

/* One pair is made in a pass, so that the next gets another number. */
static int make_first_missing(Engine *engine, const PairView *view) {
        _cleanup_string_list_ StringList seen = {0};

        for (size_t i = 0; i < view->picture->with_volumes.length; i++) {
                const UnitRequirements *asks = view->picture->with_volumes.items[i]->requirements;
                _cleanup_copy_group_ CopyGroup group = {0};
                _cleanup_pair_plan_ PairPlan plan = {0};
                const RegistryPair *pair = NULL;

                if (asks->copying.mirror == 0 || string_list_contains(&seen, asks->volumes.items[0]))
                        continue;
                if (copy_group_of(view->picture, asks->volumes.items[0], &group) < 0 ||
                    string_list_add_all(&seen, &group.volumes) < 0 ||
                    pair_find_for_group(view->registry, view->picture, &group, &pair) < 0)
                        return -ENOMEM;
                if (pair || group.mirror == 0)
                        continue;
                if (pair_plan_first(view, &group, &plan) < 0)
                        return -ENOMEM;
                if (plan.kind == PAIR_PLAN_WRITE)
                        return carry_out(engine, view->picture, &(RegistryPair){.name = plan.name}, &plan);
                engine->proving = true;
        }
        return 0;
}

int engine_tend_pairs(Engine *engine, const Picture *picture) {
        const PairView view = {engine->registry, picture, engine->now, recorder_time(engine->registry)};

        map_foreach (registry_pairs(engine->registry), entry) {
                _cleanup_pair_plan_ PairPlan plan = {0};
                RegistryPair *pair = entry->value;

                if (engine->writing >= WRITES_AT_ONCE) /* those writes bring the next pass */
                        return 0;
                if (pair->clocks.leads_since !=
                    engine->figures.leads_since) /* an earlier lead has not watched all of the time */
                        pair->clocks = (PairClocks){.leads_since = engine->figures.leads_since};
                if (pair_plan(&view, pair, &pair->clocks, &plan) < 0 || carry_out(engine, picture, pair, &plan) < 0)
                        return -ENOMEM;
                engine->proving |= *plan.why.text || pair->record.swept != pair->record.switched;
        }
        return picture->with_mirrors > 0 ? make_first_missing(engine, &view) : 0;
}
