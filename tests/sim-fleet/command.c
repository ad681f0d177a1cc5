/* Runs one command from its beginning to its end or its death. Virtual time passes while it waits for its daemon. */
#include "command.h"

#include <errno.h>

#include "app/draft/test-project.h"
#include "app/model/units.h"
#include "base/text.h"
#include "fleet/api/handlers.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/runs.h"
#include "transfers.h"

#define LONGEST (3600 * USEC_PER_SEC)
#define LONGEST_WAIT (10 * USEC_PER_SEC) /* as in app_wait() */

const char *const shop_services[SHOP_SERVICES] = {"db", "migrate", "web", "worker", "report"};

typedef struct Driver {
        World *world;
        Shop *shop;
        Machine *api;
        uint64_t life; /* of that daemon */
        Application app;
        RolloutRequest request;
        Change unfinished;
        StringList services, restarts, uploads;
        Pairs homes;
        Version *drafted;
        Rollout *rollout;
        unsigned answers;
} Driver;

static void driver_deinit(Driver *driver) {
        (void)rollout_free(driver->rollout);
        application_deinit(&driver->app);
        change_deinit(&driver->unfinished);
        string_list_deinit(&driver->services);
        string_list_deinit(&driver->restarts);
        string_list_deinit(&driver->uploads);
        pairs_deinit(&driver->homes);
        (void)version_unref(driver->drafted);
}

static void must(bool holds) {
        if (!holds)
                abort();
}

static void pass(World *world, Usec time) {
        world_pass(world, world->now + time);
}

/* ---- the records ---- */

static Version *read_version(const Shop *shop, unsigned number) {
        Version *version = NULL;

        must(number == 0 || version_read(json_array_get(shop->versions, number - 1), &version) == 0);
        return version;
}

void shop_read(const Shop *shop, Application *app) {
        app->name = "shop";
        must(head_read(shop->head, &app->head) == 0);
        app->current = read_version(shop, app->head.current);
        app->pending = read_version(shop, app->head.pending);
        for (size_t i = 0; i < app->head.change.superseded.length; i++) {
                _cleanup_version_ Version *version = read_version(shop, app->head.change.superseded.items[i]);

                must(application_add_superseded(app, version) == 0);
        }
}

/* A command that died after this has left the number free. */
static void write_version(Shop *shop, const Version *version) {
        shop->versions = shop->versions ? shop->versions : json_array();
        (void)json_array_remove(shop->versions, version->number - 1);
        must(json_array_size(shop->versions) == version->number - 1);
        must(json_array_append_new(shop->versions, version_write(version)) == 0);
}

static void write_head(Driver *driver) {
        version_foreach (driver->app.current, service)
                if (mood_of_text(service->unit) >= MOOD_CRASHES)
                        world_violate(driver->world, "version %u is current, and its %s has never worked",
                                      driver->app.current->number, service->name);
        json_decref(driver->shop->head);
        driver->shop->head = head_write(&driver->app.head);
}

/* ---- the draft ---- */

static void write_compose(const Wish *wish, Buffer *to) {
        _cleanup_free_ char *common = str_printf("image: i%s%s", wish->restarts ? ", restart: always" : "",
                                                 wish->stops_slowly ? ", stop_grace_period: 190s" : "");
        static const char first[] = "deploy: {update_config: {order: start-first}}";
        static const char check[] = "healthcheck: {test: [CMD, x], interval: 3s, timeout: 1s, retries: 4}";

        (void)buffer_printf(to, "name: shop\nvolumes: {files: {name: files}, rows: {name: rows}}\nservices:\n");
        (void)buffer_printf(to, "  db: {%s, %s, volumes: [\"files:/files\", \"rows:/rows\"], %s%s}\n", common, check,
                            first, wish->port_is_dbs ? ", ports: [\"81:81\"]" : "");
        if (wish->services[SHOP_MIGRATE].is_there)
                (void)buffer_printf(to, "  migrate: {image: i, depends_on: {db: {condition: service_healthy}}}\n");
        (void)buffer_printf(to, "  web: {%s, x-faering: {publish: 80=shop.example}, scale: %u, %s, depends_on: {%s}}\n",
                            common, wish->replicas, wish->is_checked ? check : first,
                            wish->services[SHOP_MIGRATE].is_there
                                    ? "migrate: {condition: service_completed_successfully}"
                                    : "db: {condition: service_healthy, required: false}");
        if (wish->services[SHOP_WORKER].is_there)
                (void)buffer_printf(to, "  worker: {%s%s%s}\n", common, wish->port_is_dbs ? "" : ", ports: [\"81:81\"]",
                                    wish->is_global ? ", deploy: {mode: global}" : "");
        if (wish->services[SHOP_REPORT].is_there)
                (void)buffer_printf(to, "  report: {image: i, x-faering: {schedule: daily}%s%s}\n",
                                    wish->has_alias ? ", networks: {default: {aliases: [sums]}}" : "",
                                    wish->reports_on_db ? ", depends_on: [db]" : "");
}

/* As finish_service() of cli/deploy/deploy.c. */
static void finish_service(const Application *app, const Wish *wish, AppDraft *draft, Service *service) {
        const Service *current = version_service(app->current, service->name);
        AppEarlier earlier = {.version = app->current, .number = app->head.last + 1};
        _cleanup_free_ char *bundle = NULL;
        size_t i = 0;

        while (!str_equals(shop_services[i], service->name))
                i++;
        bundle = str_printf("shop.%s@%s.%u", service->name, mood_names[wish->services[i].mood],
                            wish->services[i].release);
        must(bundle && app_draft_finish(draft, service, bundle, &earlier) == 0);
        earlier.version = app->pending;
        if (version_service(app->pending, service->name) && (!current || !str_equals(current->unit, service->unit)))
                must(app_draft_finish(draft, service, bundle, &earlier) == 0);
}

static void draft_version(Driver *driver, const Wish *wish) {
        json_auto_t *image = json_pack("{s:s}", "use", "image");
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_app_draft_ AppDraft draft = {0};
        Application *app = &driver->app;
        Error error = ERROR_NONE;
        Slice slice;

        write_compose(wish, &text);
        slice = buffer_text(&text);
        if (load_bundle(slice, &project, &error) < 0 ||
            app_draft(
                    &(AppInput){.project = &project, .disk = &(ComposeDisk){read_bundle, &slice}, .look = look_by_name},
                    &draft, &error) < 0) {
                (void)fprintf(stderr, "%s\n", error.text);
                abort();
        }
        version_foreach (draft.version, service)
                must(app_draft_set_image(&draft, service, image, &error) == 0);
        version_foreach (draft.version, service)
                finish_service(app, wish, &draft, service);
        pairs_deinit(&app->head.options.orders);
        app->head.options.orders = draft.orders;
        draft.orders = (Pairs){0};
        driver->drafted = version_ref(draft.version);
        driver->drafted->number = app->head.last + 1;
        driver->drafted->previous = app->head.current;
}

/* The real plan asks the scheduler. Any machine that is there will do, and shows better whether the rollout keeps to it. */
static void plan_home(Driver *driver) {
        World *world = driver->world;
        const Machine *machine = &world->machines[random_below(&world->people_chance, world->plan.machines)];
        const RegistryMachine *known = registry_machine(world->seen, machine->id);
        const RegistryVolume *volume = registry_volume(world->seen, group_volumes[0]);
        const RegistryUnit *unit = registry_unit(world->seen, "shop-db@1.service");

        if ((volume && *volume->record.machine) || (unit && unit->machine))
                return;
        if (!known || !known->present || known->cordon != CORDON_NONE) {
                driver->shop->planned = UINT32_MAX;
                return;
        }
        driver->shop->planned |= (uint32_t)1 << machine->index;
        must(pairs_set(&driver->homes, "shop-db@1.service", machine->id) == 0);
}

/* ---- the request, as the verbs make it. False: they refuse it ---- */

static bool ask_for_deploy(Driver *driver, const Wish *wish) {
        Application *app = &driver->app;

        draft_version(driver, wish);
        plan_home(driver);
        driver->request.version = driver->drafted;
        if (version_has_same_services(driver->drafted, app->current))
                driver->request.version = app->current;
        else if (version_has_same_services(driver->drafted, app->pending))
                driver->request.version = app->pending;
        must(!wish->has_large_file || string_list_add(&driver->uploads, "db") == 0);
        return true;
}

static bool ask_for_control(Driver *driver, const Command *command) {
        Application *app = &driver->app;
        const Version *version = driver->request.version = application_latest(app);

        if (!version || (command->named && !version_service(version, command->named)) ||
            (command->verb < CHANGE_STOP && app->current && app->pending && app->head.pending != app->head.current) ||
            (command->verb == CHANGE_SCALE && !app->current))
                return false;
        if (command->verb == CHANGE_SCALE)
                must(app_options_set_scale(&app->head.options, version_service(version, "web"), command->number) == 0);
        version_foreach (version, service) {
                if (command->named && !str_equals(command->named, service->name))
                        continue;
                must(string_list_add(&driver->services, service->name) == 0);
                if (command->verb == CHANGE_RESTART && (command->named || service->kind != SERVICE_JOB))
                        must(string_list_add(&driver->restarts, service->name) == 0);
        }
        for (size_t i = 0; command->verb < CHANGE_STOP && i < driver->services.length; i++) {
                const Service *service = version_service(version, driver->services.items[i]);

                for (size_t k = 0; k < service->n_needs; k++)
                        must(list_add_once(&driver->services, service->needs[k].service) == 0);
        }
        driver->request.services = command->named || command->verb < CHANGE_STOP ? &driver->services : NULL;
        return true;
}

static bool ask_for(Driver *driver, const Command *command) {
        Application *app = &driver->app;

        driver->request = (RolloutRequest){.verb = command->verb,
                                           .restarts = &driver->restarts,
                                           .uploads = &driver->uploads,
                                           .homes = &driver->homes};
        switch (command->verb) {
        case CHANGE_NONE:
                if (head_unfinished(&app->head) == CHANGE_NONE || (app->head.change.is_sending && !app->current))
                        return false;
                must(change_copy(&driver->unfinished, &app->head.change) == 0);
                driver->request = rollout_resumption(app, &driver->unfinished);
                return true;
        case CHANGE_DEPLOY:
                return ask_for_deploy(driver, &command->wish);
        case CHANGE_ROLLBACK:
                driver->request.version = driver->drafted = read_version(driver->shop, command->number);
                return numbers_have(&app->head.versions, command->number);
        default:
                return ask_for_control(driver, command);
        }
}

/* ---- the daemon's API. False: the request has failed ---- */

typedef struct Reply {
        bool has_come;
        int r;
        uint64_t index;
} Reply;

static bool is_connected(const Driver *driver) {
        return !driver->world->failed && driver->api->alive && driver->api->life == driver->life &&
               registry_is_readable(driver->api->registry);
}

static void on_reply(void *userdata, const StoreReply *reply) {
        *(Reply *)userdata = (Reply){true, reply->r, reply->node ? reply->node->modified : 0};
}

/* The store's client ends each request, unless its daemon ends first. The answer waits until the mirror shows the write. */
static bool await(Driver *driver, int sent, const Reply *reply) {
        World *world = driver->world;
        const Usec end = world->now + LONGEST_WAIT;

        must(sent >= 0);
        machine_turn(driver->api);
        while (!reply->has_come && !world->failed && driver->api->alive && driver->api->life == driver->life)
                pass(world, USEC_PER_MSEC);
        while (is_connected(driver) && reply->r >= 0 && !registry_has_reached(driver->api->registry, reply->index) &&
               world->now < end)
                pass(world, USEC_PER_MSEC);
        return is_connected(driver) && reply->r >= 0 && world->now < end;
}

/* A violation may end the run while a request is open, so its reply outlives the command. */
static Reply last_reply;

#define WRITE(driver, function, ...)                                                                                   \
        (last_reply = (Reply){0},                                                                                      \
         await(driver, function((driver)->api->registry, __VA_ARGS__, on_reply, &last_reply), &last_reply))

static const RegistryUnit *find_unit(const Driver *driver, const char *name) {
        const RegistryUnit *unit = registry_unit(driver->api->registry, name);

        return unit && registry_unit_is_complete(unit) ? unit : NULL;
}

static bool put_unit(Driver *driver, const RolloutAction *action) {
        const char *name = action->unit.text;
        const bool exists = find_unit(driver, name);
        char hash[UNIT_HASH_HEX_SIZE];

        if (!action->text)
                return exists && WRITE(driver, registry_set_desired, name, action->desired);
        must(text_hash(action->text, hash, NULL) == 0);
        if (!exists)
                (void)registry_drop_runs(driver->api->registry, name, NULL, NULL);
        if (!WRITE(driver, registry_put_text, hash, action->text) ||
            (!exists && !WRITE(driver, registry_create_unit, name, hash)) ||
            !WRITE(driver, registry_set_desired, name, action->desired))
                return false;
        return !exists || WRITE(driver, registry_replace_unit, name, hash);
}

static bool destroy_unit(Driver *driver, const char *name) {
        if (!WRITE(driver, registry_destroy_unit, name))
                return false;
        (void)registry_drop_runs(driver->api->registry, name, NULL, NULL);
        return true;
}

/* Like the API, it takes only the terms that a request has. */
static TrialRecord make_trial(const WatchTerms *terms) {
        return (TrialRecord){.terms = {.steady = terms->steady,
                                       .timeout = terms->timeout,
                                       .patience = terms->patience,
                                       .undecided = terms->undecided,
                                       .lasts = terms->lasts}};
}

static bool begin_trial(Driver *driver, const RolloutAction *action) {
        TrialRecord trial = make_trial(&action->terms);
        const char *name = action->unit.text;
        const TrialRecord *before;
        const RegistryUnit *unit;
        uint64_t revised;

        must(text_hash(action->text, trial.to, NULL) == 0);
        if (!WRITE(driver, registry_put_text, trial.to, action->text))
                return false;
        unit = find_unit(driver, name);
        before = registry_trial(driver->api->registry, name);
        if (!unit || unit->desired != UNIT_LAUNCHED || (before && trial_is_under_way(before)))
                return false;
        TEXT_COPY(trial.from, unit->hash);
        revised = unit->revised;
        world_count(driver->world, COUNT_TRIALS);
        if (!WRITE(driver, registry_put_trial, name, &trial))
                return false;
        return WRITE(driver, registry_swap_text, name, revised, trial.to) || is_connected(driver);
}

static bool renew_trial(Driver *driver, const RolloutAction *action) {
        const TrialRecord *before = registry_trial(driver->api->registry, action->unit.text);
        TrialRecord trial = make_trial(&action->terms);

        if (!before || before->state != TRIAL_RUNNING)
                return true;
        TEXT_COPY(trial.from, before->from);
        TEXT_COPY(trial.to, before->to);
        return WRITE(driver, registry_put_trial, action->unit.text, &trial) || is_connected(driver);
}

static bool roll_unit(Driver *driver, const RolloutAction *action) {
        const char *name = action->unit.text;
        const RegistryRoll *before = registry_roll(driver->api->registry, name);
        const RegistryUnit *unit = find_unit(driver, name);
        char from[UNIT_HASH_HEX_SIZE], to[UNIT_HASH_HEX_SIZE];
        const RollRecord record = {.from = from, .to = to, .machines = action->machines};

        if (!unit)
                return false;
        TEXT_COPY(from, before && !before->record.done && registry_roll_holds(before, unit) ? before->record.from
                                                                                            : unit->hash);
        must(text_hash(action->text, to, NULL) == 0);
        return WRITE(driver, registry_put_text, to, action->text) && WRITE(driver, registry_put_roll, name, &record);
}

static bool end_roll(Driver *driver, const char *name, bool goes_back) {
        const RegistryRoll *roll = registry_roll(driver->api->registry, name);
        const RegistryUnit *unit = find_unit(driver, name);
        char from[UNIT_HASH_HEX_SIZE], to[UNIT_HASH_HEX_SIZE];
        const RollRecord record = {.from = from, .to = to, .done = true};
        const char *hash = goes_back ? from : to;

        if (!roll || !unit)
                return false;
        TEXT_COPY(from, roll->record.from);
        TEXT_COPY(to, roll->record.to);
        if (!str_equals(unit->hash, hash) && !WRITE(driver, registry_replace_unit, name, hash))
                return false;
        return goes_back ? WRITE(driver, registry_drop_roll, name) : WRITE(driver, registry_put_roll, name, &record);
}

static bool restart_unit(Driver *driver, const char *name) {
        const RegistryUnit *unit = find_unit(driver, name);

        return unit && WRITE(driver, registry_undo_done, name, unit->hash);
}

static bool look(Driver *driver) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        json_auto_t *answer = NULL;

        if (!is_connected(driver))
                return false;
        must(fleet_write_instances(driver->api->registry, cluster_picture(&driver->api->cluster), 0, "shop", false,
                                   &body) == 0);
        answer = json_loads(text_of(&body), 0, NULL);
        must(instances_read(&driver->app.instances, "shop", json_object_get(answer, "units")) == 0);
        return true;
}

/* ---- the driver ---- */

/* The worker has neither a check nor a port, so only its steady run shows that it works. */
static void check_words(const Driver *driver, const char *text) {
        const RegistryUnit *unit = find_unit(driver, "shop-worker@1.service");
        const RegistryRoll *roll = unit ? registry_roll(driver->api->registry, unit->name) : NULL;
        const char *judged = unit ? unit->text : NULL;

        if (roll && !roll->record.done &&
            registry_roll_holds(roll, unit)) /* its stored text is still the earlier one */
                judged = registry_text(driver->api->registry, roll->record.to);
        if (judged && mood_of_text(judged) == MOOD_CRASHES && str_starts_with(text, "  worker ") &&
            str_ends_with(text, "  running"))
                world_violate(driver->world, "the command says that a worker runs which always crashes");
}

/* The person gives more time once, and never decides about a volume. */
static bool carry_out(Driver *driver, const RolloutAction *action) {
        World *world = driver->world;

        if (action->kind == ROLLOUT_SAY || action->kind == ROLLOUT_COMPLAIN || action->kind == ROLLOUT_ASK)
                world_tell(world, NULL, "> %s", action->text);
        else if (action->kind < ROLLOUT_CHECK_LOCK)
                world_tell(world, NULL, "action %d: %s %s", (int)action->kind, action->unit.text,
                           action->kind == ROLLOUT_PUT_UNIT ? unit_state_to_string(action->desired) : "");
        switch (action->kind) {
        case ROLLOUT_SAY:
                check_words(driver, action->text);
                return true;
        case ROLLOUT_WRITE_VERSION:
                write_version(driver->shop, driver->app.pending);
                return true;
        case ROLLOUT_WRITE_HEAD:
                write_head(driver);
                return true;
        case ROLLOUT_PUT_UNIT:
                return put_unit(driver, action);
        case ROLLOUT_DESTROY_UNIT:
                return destroy_unit(driver, action->unit.text);
        case ROLLOUT_BEGIN_TRIAL:
                return begin_trial(driver, action);
        case ROLLOUT_RENEW_TRIAL:
                return renew_trial(driver, action);
        case ROLLOUT_ROLL_UNIT:
                return roll_unit(driver, action);
        case ROLLOUT_END_ROLL:
        case ROLLOUT_UNDO_ROLL:
                return end_roll(driver, action->unit.text, action->kind == ROLLOUT_UNDO_ROLL);
        case ROLLOUT_RESTART_UNIT:
        case ROLLOUT_FORGET_RUN:
                return restart_unit(driver, action->unit.text);
        case ROLLOUT_UPLOAD:
        case ROLLOUT_ASK:
                pass(world, random_below(&world->people_chance, 60 * USEC_PER_SEC));
                if (action->kind == ROLLOUT_ASK)
                        rollout_answer(driver->rollout, driver->answers++ == 0);
                return true;
        default:
                return action->kind != ROLLOUT_SETTLE_VOLUMES;
        }
}

static void wait_for_news(Driver *driver, uint64_t changes, Usec until) {
        World *world = driver->world;
        const Usec end = min_of(until > 0 ? until : USEC_INFINITY, world->now + LONGEST_WAIT);

        do
                world_pass(world, min_of(heap_first(&world->timers)->key, end) + USEC_PER_MSEC);
        while (is_connected(driver) && driver->api->changes == changes && world->now < end);
}

/* As forget_versions() of cli/app/remove.c. */
static void forget_versions(Driver *driver) {
        const unsigned last = driver->app.head.last;

        application_deinit(&driver->app);
        driver->app.head = (Head){.last = last, .is_removed = true};
        write_head(driver);
}

static Ending drive(Driver *driver, bool (*meddle)(void *userdata), void *userdata) {
        World *world = driver->world;

        for (const Usec end = world->now + LONGEST; world->now < end;) {
                const uint64_t changes = driver->api->changes;
                RolloutStep step;
                int r;

                if (!look(driver))
                        return ENDED_BY_DEATH;
                r = rollout_step(driver->rollout, world->now, (WallUsec)world->now, &step, NULL);
                if (r == -ETIMEDOUT) /* it leaves what a death leaves */
                        return ENDED_BY_DEATH;
                must(r == 0);
                world_count(world, COUNT_ROLLOUT_STEPS);
                for (size_t i = 0; i < step.n_actions; i++)
                        if ((step.actions[i].kind < ROLLOUT_CHECK_LOCK && !meddle(userdata)) || !is_connected(driver) ||
                            !carry_out(driver, &step.actions[i]))
                                return ENDED_BY_DEATH;
                if (step.outcome != ROLLOUT_UNDER_WAY)
                        return step.outcome == ROLLOUT_APPLIED && step.is_well ? ENDED_WELL : ENDED_BADLY;
                if (step.looks_at_once)
                        pass(world, USEC_PER_MSEC);
                else
                        wait_for_news(driver, changes, step.until);
                if (!meddle(userdata))
                        return ENDED_BY_DEATH;
        }
        world_violate(world, "the command does not come to an end");
        return ENDED_BY_DEATH;
}

Ending command_run(World *world, Shop *shop, const Command *command, bool (*meddle)(void *userdata), void *userdata) {
        Machine *api = &world->machines[random_below(&world->people_chance, world->plan.machines)];
        _cleanup_(driver_deinit) Driver driver = {.world = world, .shop = shop, .api = api, .life = api->life};
        Ending ending;

        if (!is_connected(&driver) || api->link.cut)
                return ENDED_BY_REFUSAL;
        /* It takes the lock, so its daemon has seen all that the command before has written. */
        if (!WRITE(&driver, registry_set_metadata, api->id, "lock", "taken"))
                return ENDED_BY_REFUSAL;
        shop_read(shop, &driver.app);
        if (!ask_for(&driver, command))
                return ENDED_BY_REFUSAL;
        driver.request.can_ask = command->can_ask;
        driver.request.no_rollback = command->no_rollback;
        driver.rollout = rollout_new(&driver.app, &driver.request);
        must(driver.rollout);
        ending = drive(&driver, meddle, userdata);
        if (driver.request.verb == CHANGE_REMOVE && ending == ENDED_WELL)
                forget_versions(&driver);
        return ending;
}
