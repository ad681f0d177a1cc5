/* A unit would fetch its image itself, but only after its predecessor has stopped, and perhaps in vain. */
#include "app/deploy/supply.h"

#include "app/deploy/engine.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/images.h"
#include "client/fleet/names.h"

/* `machine` NULL: that of the daemon, or another if that only votes. */
static int open_engine(const App *app, const char *machine, DockerClient **ret) {
        _cleanup_string_list_ StringList builders = {0};

        if (!machine && app_list_builders(app, &builders) != 0)
                return UI_FAILED;
        return app_engine_open(app, machine ? machine : builders.items[0], ret);
}

/* `machine` may be NULL. `done` has those that were seen to. */
static int supply(const App *app, const Service *service, const char *machine, StringList *done) {
        const DockerKeptImage image = {
                .use = service->image.use, .tag = service->image.tag, .platform = service->image.platform};
        const MachineLabel label = fleet_machine_label(machine ? machine : "the cluster");
        _cleanup_free_ char *key = str_printf("%s %s", label.text, image.use);
        _cleanup_docker_ DockerClient *engine = NULL;
        bool is_there;

        if (key && string_list_contains(done, key))
                return 0;
        if (string_list_take(done, take_ptr(key)) < 0)
                return app_out_of_memory(app);
        if (open_engine(app, machine, &engine) == 0 && docker_find_kept(engine, &image, &is_there) == 0) {
                if (is_there)
                        return 0;
                ui_remark(app->ui, "Fetching the image of %s%s%s\n", service->name, machine ? " on " : "",
                          machine ? label.text : "");
                app->ui->flush();
                if (docker_pull_kept(engine, &image, true, stdout) == 0)
                        return 0;
        }
        return ui_fail(app->ui, "%s cannot get the image of %s of %s, so nothing was stopped", label.text,
                       service->name, app->name);
}

static bool has_other_image(const Version *version, const Service *service) {
        const Service *old = version_service(version, service->name);

        return version && (!old || !str_equals(old->image.use, service->image.use));
}

/* Adds the machines that have the image, by `answer` of /faering/v1/image-holders. */
static int add_holders(const json_t *answer, const StringList *present, const ServiceImage *image, StringList *ids) {
        json_auto_t *images = fleet_images_list(
                answer, present, service_image_is_pinned(image) ? FLEET_IMAGES_PINNED : FLEET_IMAGES_IN_NO_REGISTRY);
        const json_t *holders = json_object_get(json_find(images, "tag", image->tag), "holders");

        for (size_t i = 0; i < json_array_size(holders); i++)
                if (list_add_once(ids, json_item(holders, i)) < 0)
                        return -ENOMEM;
        return images ? 0 : -ENOMEM;
}

/* A new image is not announced yet, but mostly has the layers of the one that runs. */
static int note_holders(App *app, const json_t *answer, const StringList *present, const Service *service) {
        const Service *old = version_service(app->state.current, service->name);
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_buffer_ Buffer words = BUFFER_INIT;

        if (add_holders(answer, present, &service->image, &ids) < 0)
                return -ENOMEM;
        if (old && add_holders(answer, present, &old->image, &ids) < 0)
                return -ENOMEM;
        string_list_sort(&ids);
        for (size_t i = 0; i < ids.length; i++)
                (void)buffer_printf(&words, "%s%s", i > 0 ? " " : "", ids.items[i]);
        return pairs_set(&app->image_holders, service->name, text_of(&words));
}

static bool may_start_first(const App *app, const Version *version, const Service *service) {
        return app->state.current && application_order(&app->state, version, service) == ORDER_STARTS_FIRST;
}

/* The holders are only a wish, so a refusal is no failure. Release 0.3.0 does not know them. */
static int find_holders(App *app, const Version *version) {
        const FleetRequest request = {.method = "GET", .target = "/faering/v1/image-holders", .takes_refusals = true};
        _cleanup_string_list_ StringList present = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};

        version_foreach (version, service) {
                if (!may_start_first(app, version, service))
                        continue;
                if (answer.status == 0 &&
                    (app_send(app, &request, &answer) != 0 || app_list_machines(app, &present) != 0))
                        return UI_FAILED;
                if (present.length > 1 && note_holders(app, answer.json, &present, service) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* The image of an unfinished deploy may have been only on a machine that is lost. */
static int advise_on_pending(const App *app, const Version *version) {
        const Head *head = &app->state.head;

        if (version->number == head->pending && head->current > 0 && head->current != head->pending)
                ui_complain(app->ui,
                            "if that image is lost, \"faering app rollback %s\" goes back to version %u, and a new "
                            "deploy builds or pulls it again",
                            app->name, head->current);
        return UI_FAILED;
}

int app_supply_version(App *app, const Version *version, bool checks_all) {
        _cleanup_string_list_ StringList done = {0};

        version_foreach (version, service) {
                bool has_machine = false;

                if (!has_other_image(app->state.current, service) && !has_other_image(app->state.pending, service))
                        continue;
                instances_foreach (&app->state.instances, instance) {
                        if (!instance->is_present || instance->is_one_off ||
                            !str_equals(instance->service.text, service->name))
                                continue;
                        has_machine = true;
                        if (supply(app, service, instance->machine, &done) != 0)
                                return advise_on_pending(app, version);
                }
                if (checks_all && !has_machine && app_replicas(app, service) > 0 &&
                    supply(app, service, NULL, &done) != 0)
                        return advise_on_pending(app, version);
        }
        return find_holders(app, version);
}

/* While a change is unfinished, the unit may be of either version. */
static int supply_instance(const App *app, const Instance *instance, const char *to, StringList *done) {
        const Service *services[] = {version_service(app->state.current, instance->service.text),
                                     version_service(app->state.pending, instance->service.text)};
        const UnitVerdict verdict = application_verdict(&app->state, instance);

        for (size_t i = 0; i < ARRAY_SIZE(services) && !instance->is_timer && verdict_is_running(&verdict); i++)
                if (services[i] && supply(app, services[i], to, done) != 0)
                        return UI_FAILED;
        return 0;
}

static bool is_in_group(const App *app, const Instance *instance) {
        const Service *service = application_service(&app->state, instance->service.text);

        return service && service_shares_machine(service);
}

/* Any other starts on its next machine before it stops, and so has its image in time. */
static bool stops_first(const App *app, const Instance *instance) {
        const Service *service = application_service(&app->state, instance->service.text);

        return service && (service_shares_machine(service) || service->writes_data || service->volumes.length > 0);
}

/* A move of volumes names only their users, and the rest of their group goes along. */
static int supply_for_move(const App *app, const json_t *move, StringList *done) {
        const Instance *moved = app_unit(app, json_text(move, "unit"));

        if (!moved->exists || !*json_text(move, "to") || json_flag(move, "homeless") || !stops_first(app, moved))
                return 0;
        instances_foreach (&app->state.instances, instance) {
                const bool goes_along = json_flag(move, "withGroup") && str_equals(instance->machine, moved->machine) &&
                                        is_in_group(app, moved) && is_in_group(app, instance);

                if ((instance == moved || goes_along) &&
                    supply_instance(app, instance, json_text(move, "to"), done) != 0)
                        return UI_FAILED;
        }
        return 0;
}

/* The names of an application's units begin with its own, and have an instance. */
static bool may_have_unit(const char *app, const json_t *moves) {
        const json_t *move;
        size_t i;

        json_array_foreach (moves, i, move)
                if (str_starts_with(json_text(move, "unit"), app) && strchr(json_text(move, "unit"), '@'))
                        return true;
        return false;
}

static int supply_application(App *app, const json_t *moves, StringList *done) {
        const json_t *move;
        size_t i;

        if (app_read(app, false) != 0)
                return UI_FAILED;
        json_array_foreach (moves, i, move)
                if (supply_for_move(app, move, done) != 0)
                        return UI_FAILED;
        return 0;
}

int app_supply_moves(FleetClient *fleet, const Ui *ui, const json_t *moves) {
        _cleanup_json_answer_ JsonAnswer heads = {0};
        _cleanup_string_list_ StringList done = {0};
        const App asker = {.fleet = fleet, .ui = ui};
        const json_t *head;
        size_t i;

        if (!may_have_unit("", moves))
                return 0;
        if (app_send(&asker,
                     &(FleetRequest){.method = "GET", .target = "/faering/v1/applications", .takes_refusals = true},
                     &heads) != 0)
                return UI_FAILED;
        if (heads.status != 200 && heads.status != 404) /* 0.2.0 has no applications */
                return app_fail_refused(&asker, &heads);
        json_array_foreach (json_object_get(heads.json, "records"), i, head) {
                _cleanup_app_ App app = {.fleet = fleet, .ui = ui, .name = json_text(head, "name")};

                if (may_have_unit(app.name, moves) && supply_application(&app, moves, &done) != 0)
                        return UI_FAILED;
        }
        return 0;
}
