#include "fleet/engine-internal.h"
#include "fleet/schedule/move.h"

#include <errno.h>

#include "fleet/registry/illness.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/runs.h"
#include "fleet/registry/volumes.h"
#include "fleet/timing.h"

enum {
        SWEEP_SEC = 2,
        WAIT_MSEC = 100,
        UNFIT_WAITS_SEC = 5,    /* for another engine to take the lease */
        UNFIT_KEEPS_SEC = 600,  /* if none has */
        NEWCOMER_SEC = 60,      /* see engine_reluctance() */
        NEWCOMER_WAITS_MSEC = 500,
        LEASE_CLAIMS = 2, /* few: an engine that gets no answers must not keep the lease from the others for ever */
};

int engine_new(const EngineConfig *config, Registry *registry, Cluster *cluster, const EngineEvents *events, void *userdata,
               Engine **ret_engine) {
        Engine *engine = calloc(1, sizeof(*engine));

        if (!engine)
                return -ENOMEM;
        *engine = (Engine){.config = *config, .registry = registry, .cluster = cluster, .events = events, .userdata = userdata};
        *ret_engine = engine;
        return 0;
}

/* Requests under way end with the store's client, which goes first. */
Engine *engine_free(Engine *engine) {
        if (!engine)
                return NULL;
        plan_deinit(&engine->plan);
        string_list_deinit(&engine->suspects);
        engine_forget_expected(engine);
        absences_deinit(&engine->absences);
        free(engine->moving);
        free(engine);
        return NULL;
}

static void engine_note_step(Engine *engine, const PlanStep *step) {
        _cleanup_free_ char *text = NULL;

        if (step->kind == PLAN_UNSCHEDULE)
                text = str_printf("%s leaves machine %s: %s", step->unit, step->machine_id, step->reason ?: "");
        else if (step->kind == PLAN_HAND_OVER)
                text = str_printf("%s moves from machine %s to %s: %s", step->unit, step->from, step->machine_id, step->reason ?: "");
        else
                text = str_printf("%s is placed on machine %s: %s", step->unit, step->machine_id, step->reason ?: "");
        if (text)
                engine->events->note(engine->userdata, text);
}

bool engine_leads(const Engine *engine, Usec now) {
        return engine->lease_index != 0 && now >= engine->lease_from && now + LEASE_MARGIN_MSEC * USEC_PER_MSEC < engine->lease_until;
}

/* The picture has seen steps that did not happen, so it is built anew for the next plan. */
static void engine_give_up_plan(Engine *engine) {
        engine->cluster->stale = true;
        engine->dirty = true;
        engine->figures.rounds_failed++;
        engine->has_to_record = true;
        plan_deinit(&engine->plan);
        engine->next_step = 0;
}

/* Another engine may have decided otherwise when this one leads again. The remaining steps could then place a unit twice. */
static void engine_note_lapse(Engine *engine) {
        if (engine->next_step < engine->plan.length)
                engine_give_up_plan(engine);
}

/* ---- the store was away ---- */

void engine_doubt(Engine *engine, Usec now) {
        engine->hold_until = max_of(engine->hold_until, now + engine->config.grace);
        engine->pulse_hold_until = max_of(engine->pulse_hold_until, now + PULSE_GRACE);
}

static void engine_note_contact(Engine *engine, bool answered) {
        if (!answered || engine->troubled)
                engine_doubt(engine, engine->now);
        engine->troubled = !answered;
}

Usec engine_hold_of(const Engine *engine, const char *id) {
        const RegistryMachine *machine = registry_machine(engine->registry, id);

        if (!machine || !machine->record.id) /* it was gone when the mirror was read */
                return max_of(engine->hold_until, engine->pulse_hold_until);
        return machine_record_has_pulse(&machine->record) ? engine->pulse_hold_until : engine->hold_until;
}

/* Machines that could not renew their keys while the store was away look like dead ones: they get time to say that they
 * live before their units are started elsewhere, and stopped with them. */
static bool engine_must_wait(const Engine *engine, const Picture *picture) {
        if (engine->now >= max_of(engine->hold_until, engine->pulse_hold_until))
                return false;
        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                if (machine && !machine->present && machine->placed > 0 && engine->now < engine_hold_of(engine, machine->id))
                        return true;
        }
        return false;
}

/* ---- the lease ---- */

/* The mirror may be behind the refusal that told of another leader: then it is not asked. */
static bool lease_is_free(const Engine *engine) {
        return !registry_leader(engine->registry) && registry_has_reached(engine->registry, engine->lease_refused);
}

/* An older engine gives volumes no homes, and would move their units to machines where they can only wait. It would also
 * split groups, leave trials without a verdict, place units where their paths are missing, stop those with newer routes, recover nothing,
 * leave work on ill machines, and not know which volumes hold the same data. */
static bool lease_is_outdated(const Engine *engine) {
        const char *leader = registry_leader(engine->registry);
        const RegistryMachine *machine = leader ? registry_machine(engine->registry, leader) : NULL;

        if (!machine || !machine->present || machine->record.applications >= APPLICATIONS_NEWEST || str_equals(leader, engine->config.machine) ||
            !registry_has_reached(engine->registry, engine->lease_refused))
                return false;
        if (machine->record.applications >= APPLICATIONS_ROLES)
                return engine->cluster->picture.with_passthrough > 0 || engine->cluster->picture.with_same_data > 0 ||
                       engine->cluster->picture.with_mirrors > 0 || registry_pairs(engine->registry)->length > 0 ||
                       registry_has_ill_machine(engine->registry);
        if (machine->record.applications >= APPLICATIONS_KEYS)
                return engine->cluster->picture.with_paths > 0 || engine->cluster->picture.with_routes > 0 || engine->cluster->picture.with_guards > 0;
        return engine_has_applications(engine) || engine_has_transfers(engine) || (!machine->record.applications && engine_has_volumes(engine));
}

/* The mirror names this machine, and it may have been this daemon that wrote that. The store decides by the lease's value. */
static bool lease_may_be_own(const Engine *engine) {
        const char *leader = registry_leader(engine->registry);

        return engine->lease_claims > 0 && leader && str_equals(leader, engine->config.machine);
}

/* The engine that had the lease may believe to lead for so long. */
static void lease_wait_out(Engine *engine, Usec time) {
        engine->lease_seized = time + USEC_PER_SEC;
        engine->lease_from = USEC_INFINITY;
}

/* The key is somebody else's, or it is gone. Any other refusal is the store's own trouble: it has no leader. */
static bool lease_is_lost(const StoreReply *reply) {
        return reply->code == STORE_KEY_NOT_FOUND || reply->code == STORE_KEY_EXISTS || reply->code == STORE_COMPARE_FAILED;
}

static void on_lease(void *userdata, const StoreReply *reply) {
        Engine *engine = userdata;
        bool led = engine->lease_index != 0;

        engine->lease_asking = false;
        if (engine->closing && !led) /* it was given back meanwhile */
                return;
        engine_note_contact(engine, reply->r >= 0 || lease_is_lost(reply));
        if (reply->r >= 0 && reply->node) {
                if (led && reply->node->created != engine->lease_created) { /* a late request of ours took it anew */
                        engine->blind = engine->dirty = true;
                        engine_note_lapse(engine);
                }
                if (engine->lease_contested)
                        lease_wait_out(engine, LEASE_TTL_MAX);
                engine->lease_contested = false;
                engine->lease_claims = LEASE_CLAIMS;
                engine->lease_created = reply->node->created;
                engine->lease_index = reply->node->modified;
                engine->lease_until = engine->lease_sent + engine->config.lease_ttl;
                engine->lease_next = engine->lease_sent + engine->config.lease_ttl / 3;
                if (!led || engine->lease_shown) { /* what was written before, also by the leader before, is in the mirror when this is */
                        engine->written = max_of(engine->written, engine->lease_index);
                        engine->blind = false;
                        engine->events->wake(engine->userdata);
                } else if (engine->blind) {
                        engine->lease_next = engine->now;
                }
                if (!led) {
                        if (!engine->config.has_pulse) /* an outage of the store may have ended the lease, unnoticed here */
                                engine->pulse_hold_until = engine->lease_sent + PULSE_GRACE;
                        engine->figures.leads_since = engine->lease_sent;
                        engine->events->note(engine->userdata, "this machine now schedules the cluster's units "
                                                               "(engine leader)");
                        engine->dirty = engine->suspect_all = engine->has_to_record = true;
                        engine->presence_next = 0;
                        engine->events->wake(engine->userdata);
                }
                return;
        }
        if (lease_is_lost(reply)) {
                if (led)
                        engine->events->note(engine->userdata, "this machine no longer schedules the cluster's units "
                                                               "(engine lease lost)");
                engine->lease_index = 0;
                if (reply->code != STORE_KEY_EXISTS)
                        engine->lease_claims = 0;
                /* no event may follow the end of a key, so the mirror might never reach the index of that refusal */
                engine->lease_refused = reply->code == STORE_KEY_NOT_FOUND ? 0 : reply->index;
                /* otherwise the watch tells when it is free */
                engine->lease_next = lease_is_free(engine) || lease_may_be_own(engine) ? engine->now : USEC_INFINITY;
                engine->events->wake(engine->userdata);
                return;
        }
        /* no answer: our lease may stand or not; ask again soon, decide by lease_until */
        engine->lease_next = engine->now + engine->config.lease_ttl / 10;
}

static void on_seized(void *userdata, const StoreReply *reply) {
        Engine *engine = userdata;

        if (reply->r >= 0) {
                lease_wait_out(engine, (Usec)(reply->prev_node ? max_of(reply->prev_node->ttl, (int64_t)0) : 0) * USEC_PER_SEC);
                engine->events->note(engine->userdata, "the engine leader runs a release that does not know volumes or applications; taking its lease");
        } else if (!lease_is_lost(reply)) {
                engine->lease_contested = true;
                engine->lease_claims = LEASE_CLAIMS;
        }
        on_lease(userdata, reply);
}

static bool engine_is_unfit(const Engine *engine) {
        return registry_gives_up(engine->registry, registry_machine(engine->registry, engine->config.machine), DUTY_LEAD);
}

/* For how long it leaves a free lease to the others. One that has only just got the store cannot tell the loss of a
 * machine from a power cut of all, and would wait a quarter of an hour with a recovery. */
static Usec engine_reluctance(const Engine *engine) {
        if (engine_is_unfit(engine))
                return UNFIT_WAITS_SEC * USEC_PER_SEC;
        if (engine->cluster->picture.with_guards > 0 && engine->now < engine->regained + NEWCOMER_SEC * USEC_PER_SEC)
                return NEWCOMER_WAITS_MSEC * USEC_PER_MSEC;
        return 0;
}

static bool engine_leaves_lease_to_others(Engine *engine) {
        const Usec reluctance = engine_reluctance(engine);

        if (reluctance == 0)
                return false;
        if (engine->lease_free_since == 0)
                engine->lease_free_since = engine->now;
        if (engine->now < engine->lease_free_since + reluctance) {
                engine->lease_next = engine->lease_free_since + reluctance;
                return true;
        }
        if (engine_is_unfit(engine))
                engine->lease_kept_until = engine->now + UNFIT_KEEPS_SEC * USEC_PER_SEC;
        return false;
}

/* Only between two plans, since the next leader must see all that this one has written. */
static void engine_yield_lease(Engine *engine) {
        if (!engine_leads(engine, engine->now) || engine->lease_asking || engine->writing > 0 || engine->closing ||
            engine->next_step < engine->plan.length || engine->now < engine->lease_kept_until || !engine_is_unfit(engine))
                return;
        if (registry_release_lease(engine->registry, engine->config.machine, NULL, NULL) < 0)
                return;
        engine->events->note(engine->userdata, "this machine is ill, and leaves the scheduling of units to another");
        engine->lease_index = engine->lease_claims = 0;
        engine->lease_next = engine->now + engine->config.lease_ttl;
}

static void engine_ask_lease(Engine *engine) {
        bool claims;

        if (engine->lease_asking || engine->config.disabled || engine->closing || engine->now < engine->lease_next ||
            !registry_is_loaded(engine->registry))
                return;
        if (engine->lease_index && engine->now > engine->lease_until)
                engine->lease_index = 0;
        claims = !engine->lease_index && lease_may_be_own(engine);
        if (!engine->lease_index && !claims && registry_leader(engine->registry)) {
                engine->lease_next = engine->now + engine->config.lease_ttl;
                engine->lease_sent = engine->now;
                engine->lease_asking = lease_is_outdated(engine) && !engine_is_unfit(engine) &&
                                       registry_seize_lease(engine->registry, engine->config.machine, engine->config.lease_ttl, on_seized, engine) >= 0;
                return;
        }
        if (!engine->lease_index && !claims && engine_leaves_lease_to_others(engine))
                return;
        if (!engine->lease_index)
                engine->lease_claims = claims ? engine->lease_claims - 1 : LEASE_CLAIMS;
        engine->lease_sent = engine->now;
        engine->lease_shown = engine->blind || claims;
        if (registry_lease(engine->registry, engine->config.machine, engine->lease_index || claims, engine->lease_shown,
                           engine->config.lease_ttl, on_lease, engine) >= 0)
                engine->lease_asking = true;
        else
                engine->lease_next = engine->now + engine->config.lease_ttl / 10;
}

/* Not before the last write is answered: the next leader would plan without it. */
static void engine_settle_release(Engine *engine) {
        if (!engine->closing || engine->writing > 0)
                return;
        if (engine->lease_index && engine->now >= engine->lease_from) /* the next one would not know that it has to wait */
                (void)registry_release_lease(engine->registry, engine->config.machine, NULL, NULL);
        engine->lease_index = 0;
}

void engine_release(Engine *engine) {
        engine->closing = true;
        plan_deinit(&engine->plan);
        engine->next_step = 0;
        engine_settle_release(engine);
}

/* Whether a write was taken is not known, or it was refused for what the mirror lacks: that is old until it has a write of
 * ours which was sent later. A renewal of the lease that is shown is one. */
static void engine_lose_sight(Engine *engine) {
        engine->blind = true;
        engine->lease_shown = false; /* one that is under way was sent before */
        engine->lease_next = engine->now;
}

/* ---- the plan ---- */

void engine_step_done(void *userdata, const StoreReply *reply) {
        Engine *engine = userdata;

        engine->writing--;
        if (reply->r >= 0 && reply->node)
                engine->written = max_of(engine->written, reply->node->modified);
        else
                engine_lose_sight(engine);
        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND)
                engine->failed = true;
        engine_settle_release(engine);
        engine->events->wake(engine->userdata);
}

static void on_placed(void *userdata, const StoreReply *reply) {
        ((Engine *)userdata)->figures.place_failed += reply->r < 0;
        engine_step_done(userdata, reply);
}

static void on_unplaced(void *userdata, const StoreReply *reply) {
        ((Engine *)userdata)->figures.unplace_failed += reply->r < 0;
        engine_step_done(userdata, reply);
}

/* Of machines that are gone; what such a one said last may come late. */
static void engine_clear_states(Engine *engine) {
        map_foreach(registry_machines(engine->registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->present || machine->states.length == 0 || engine->writing >= WRITES_AT_ONCE)
                        continue;
                /* It may only have missed the store. A daemon that starts now must still find its containers. */
                if (engine->now < engine_hold_of(engine, machine->id))
                        continue;
                if (registry_drop_states(engine->registry, machine->id, engine_step_done, engine) >= 0)
                        engine->writing++;
        }
}

/* Everything that was left behind. */
static void engine_clear_gone(Engine *engine) {
        engine_clear_states(engine);
        if (registry_split_units(engine->registry) == 0)
                return;
        map_foreach(registry_units(engine->registry), entry) {
                const RegistryUnit *unit = entry->value;

                for (size_t i = 0; i < unit->n_placements && engine->writing < WRITES_AT_ONCE; i++)
                        if (registry_placement_is_stray(unit, &unit->placements[i]) &&
                            registry_unplace(engine->registry, unit->name, unit->placements[i].machine, engine_step_done, engine) >= 0)
                                engine->writing++;
        }
}

static void engine_make_plan(Engine *engine) {
        Picture *picture = cluster_picture(engine->cluster);
        int r;

        engine_record_expected(engine);
        plan_deinit(&engine->plan);
        engine->next_step = 0;
        engine->failed = false;
        if (!picture || engine_must_wait(engine, picture))
                return;
        engine->dirty = engine->stops_data = false;
        engine->figures.rounds++;
        engine_ban_failing(engine, picture);
        engine_weigh_roles(engine, picture);
        (void)schedule_order_drains(picture, engine->moving);
        r = schedule_plan(picture, &engine->plan);
        if (r >= 0)
                r = engine_plan_moves(engine, picture);
        if (r >= 0 && picture->drain_moves && schedule_order_drains(picture, engine->moving))
                engine->dirty = engine->stops_data = true;
        if (r >= 0)
                r = engine_tend_volumes(engine, picture) ?: engine_replace_replicas(engine, picture);
        if (r >= 0)
                r = engine_tend_runs(engine, picture) ?: engine_tend_transfers(engine, picture) ?: engine_tend_network(engine, picture);
        if (r < 0 || engine_tend_pairs(engine, picture) < 0 || engine_tend_recoveries(engine, picture) < 0 || engine_relieve(engine, picture) < 0)
                engine->cluster->stale = true;
        engine_clear_gone(engine);
}

static bool engine_carry_out(Engine *engine, const PlanStep *step) {
        int r;

        if (step->kind == PLAN_UNSCHEDULE)
                r = registry_unplace(engine->registry, step->unit, step->machine_id, on_unplaced, engine);
        else if (step->kind == PLAN_HAND_OVER)
                r = registry_hand_over(engine->registry, step->unit, step->machine_id, step->from, step->reason, on_placed, engine);
        else
                r = registry_place(engine->registry, step->unit, step->machine_id, step->reason, on_placed, engine);
        if (r < 0) {
                engine->failed = true;
                return false;
        }
        engine->writing++;
        if (step->kind == PLAN_UNSCHEDULE)
                engine->figures.unplaced++;
        else
                engine->figures.placed++;
        engine_note_step(engine, step);
        engine_expect_step(engine, step);
        return true;
}

/* Steps of one kind may be under way together; a unit is placed only when it has certainly been taken away elsewhere. */
static void engine_go_on(Engine *engine) {
        while (engine->next_step < engine->plan.length && engine->writing < WRITES_AT_ONCE && !engine->failed) {
                const PlanStep *step = &engine->plan.steps[engine->next_step];
                bool changes = engine->next_step > 0 && engine->plan.steps[engine->next_step - 1].kind != step->kind;

                if (changes && engine->writing > 0)
                        return;
                if (!engine_carry_out(engine, step))
                        return;
                engine->next_step++;
        }
}

/* Whether the mirror has all that was written before this engine last asked for a sight of it, or took the lease. */
static bool engine_sees(const Engine *engine) {
        return !engine->blind && registry_has_reached(engine->registry, engine->written);
}

/* An older release stores a unit file as it gets it. */
static void engine_guard_texts(Engine *engine) {
        size_t count = 0;

        if (engine->cluster->picture.with_keys == 0)
                return;
        map_foreach(registry_units(engine->registry), entry) {
                const RegistryUnit *unit = entry->value;

                if (registry_text_has_keys(unit) && !registry_text_is_guarded(unit) && count++ < WRITES_AT_ONCE)
                        (void)registry_put_text(engine->registry, unit->hash, unit->text, NULL, NULL);
        }
}

/*
 * Seldom, and beside all else: what is left over hurts nobody. Runs when the lease is renewed, and so wakes nobody.
 *
 * What goes has been without use for long, as the mirror says; but that may have stood still for as long, and a unit have got the text
 * meanwhile. So nothing is removed before the mirror shows a write of ours that was sent when the time had passed.
 */
static void engine_sweep(Engine *engine) {
        size_t most = engine->sweep_sure ? WRITES_AT_ONCE : 0, parts, texts;

        if (engine->now < engine->sweep_next || !engine_sees(engine))
                return;
        engine_clear_states(engine);
        parts = registry_sweep_parts(engine->registry, engine->now, engine->config.text_age, most);
        texts = registry_sweep_texts(engine->registry, engine->now, engine->config.text_age, most);
        if (parts + texts > 0 && !engine->sweep_sure) {
                engine->sweep_sure = true;
                engine_lose_sight(engine);
                return;
        }
        engine->sweep_sure = false;
        engine->sweep_next = engine->now + SWEEP_SEC * USEC_PER_SEC;
        (void)registry_sweep_rolls(engine->registry, WRITES_AT_ONCE);
        registry_sweep_runs(engine->registry, WRITES_AT_ONCE);
        engine_guard_texts(engine);
        if (texts > 0) {
                _cleanup_free_ char *text = str_printf("removed %zu unused unit files from the "
                                                       "store", min_of(texts, most));

                if (text)
                        engine->events->note(engine->userdata, text);
        }
}

void engine_touch(Engine *engine) {
        const char *leader = registry_leader(engine->registry);

        if (leader)
                engine->lease_free_since = 0;
        if (!engine->lease_index && leader && !str_equals(leader, engine->config.machine))
                engine_record_expected(engine); /* later changes are the new leader's */
        engine->presence_next = 0;
        engine->dirty = true;
        if (!engine->lease_index && (lease_is_free(engine) || lease_is_outdated(engine) || lease_may_be_own(engine)))
                engine->lease_next = 0;
}

/* A state is looked at only if something depends on it: most changes wake nobody. */
void engine_state_changed(Engine *engine, const char *name) {
        const Picture *picture = engine->lease_index ? cluster_picture(engine->cluster) : NULL;
        const PictureUnit *unit = picture && name ? picture_unit(picture, name) : NULL;

        if (!unit)
                return;
        if (registry_all_runs(engine->registry)->length > 0 || picture->with_keys > 0)
                engine_note_run(engine, name);
        if (unit->requirements->move_after > 0 && !string_list_contains(&engine->suspects, name) &&
            string_list_add(&engine->suspects, name) < 0)
                engine->suspect_all = true;
        if (unit->requirements->move_after > 0 || unit->requirements->networking.n_roles > 0 || unit->source || engine->proving ||
            (engine->has_ill_machine && unit->target && unit->target->shape >= SHAPE_ILL) ||
            (engine->moving && str_equals(engine->moving, name)))
                engine->dirty = true;
}

void engine_run(Engine *engine, Usec now) {
        engine->now = now;
        absences_follow(&engine->absences, engine->registry, now);
        if (engine->lease_seized) {
                engine->lease_from = now + engine->lease_seized;
                engine->lease_seized = 0;
        }
        engine_yield_lease(engine);
        engine_ask_lease(engine);
        if (!engine_leads(engine, now)) {
                engine_note_lapse(engine);
                return;
        }
        if (engine->closing || !registry_is_loaded(engine->registry))
                return;
        if (engine->failed && engine->writing == 0)
                engine_give_up_plan(engine);
        if (engine->moving && now >= engine->moving_until)
                engine->dirty = true;
        if (engine->trials_next && now >= engine->trials_next) {
                engine->trials_next = 0;
                engine->dirty = true;
        }
        if (engine_sees(engine))
                engine_record_machines(engine);
        if (engine->dirty && engine->writing == 0 && engine_sees(engine) && engine->next_step == engine->plan.length)
                engine_make_plan(engine);
        engine_go_on(engine);
        engine_sweep(engine);
}

Usec engine_next(const Engine *engine) {
        Usec next;

        if (engine->config.disabled || !registry_is_loaded(engine->registry)) /* its loading wakes everyone */
                return USEC_INFINITY;
        next = engine->lease_asking ? USEC_INFINITY : engine->lease_next;
        if (engine->lease_index && engine->lease_from > engine->now)
                next = min_of(next, engine->lease_from);
        if (engine->lease_index && engine->dirty && engine->pulse_hold_until > engine->now)
                next = min_of(next, engine->pulse_hold_until);
        if (engine->lease_index && engine->presence_next > engine->now)
                next = min_of(next, engine->presence_next);
        if (engine->trials_next && engine_leads(engine, engine->now))
                next = min_of(next, engine->trials_next);
        if (engine->lease_index && engine->stops_data)
                next = min_of(next, engine->now + WAIT_MSEC * USEC_PER_MSEC);
        if (engine->lease_index && engine->moving)
                next = min_of(next, max_of(engine->moving_until, engine->now + WAIT_MSEC * USEC_PER_MSEC));
        if (engine->lease_index && engine->dirty && engine->hold_until > engine->now)
                next = min_of(next, engine->hold_until);
        return next;
}
