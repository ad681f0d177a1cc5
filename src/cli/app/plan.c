/* Shows what a deploy or a rollback would do: one row for each service, with the machines that fleet would choose. */
#include "cli/volume/plan.h"
#include "app/deploy/confine.h"
#include "app/deploy/engine.h"
#include "app/deploy/neighbours.h"
#include "app/deploy/web-ports.h"
#include "app/deploy/writers-files.h"
#include "app/deploy/writers.h"
#include "app/draft/diff.h"
#include "app/model/units.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/table.h"
#include "client/fleet/volumes.h"
#include "fleet/unit/volume-name.h"

enum { PHRASES_MAX = 4, COLUMNS = 5 };

void app_plan_deinit(AppPlan *plan) {
        string_list_deinit(&plan->sharing.before);
        string_list_deinit(&plan->sharing.after);
        string_list_deinit(&plan->moving);
        string_list_deinit(&plan->left_out);
        string_list_deinit(&plan->changed);
        string_list_deinit(&plan->searching);
        string_list_deinit(&plan->staying);
        json_decref(plan->volumes);
}

int app_compare(App *app, const Service *from, const Service *to, const json_t *files, json_t *phrases) {
        const bool is_same = str_equals(from->bundle, to->bundle);
        json_auto_t *old = NULL, *new = json_incref((json_t *)files);

        if (!is_same &&
            (app_read_bundle(app, from->bundle, &old) != 0 || (!new && app_read_bundle(app, to->bundle, &new) != 0)))
                return CLI_FAILED;
        if (app_diff((AppSide){from, old}, (AppSide){to, new}, phrases) < 0)
                return app_out_of_memory(app);
        if (is_same || (old && new))
                return 0;
        if (!app->lacks_bundles)
                ui_complain(app->ui,
                            "the variables, settings and files that differ are not named, because the sealed files "
                            "of %s cannot be read. That needs full access on a voter",
                            app->name);
        app->lacks_bundles = true;
        if (!json_has_text(phrases, "settings or files") && app_list_add(phrases, "perhaps settings or files") < 0)
                return app_out_of_memory(app);
        return 0;
}

/* ---- the rows ---- */

static void begin_note(Buffer *notes) {
        if (buffer_length(notes) > 0)
                (void)buffer_append_string(notes, "; ");
}

/* "pgdata" for "shop_pgdata", and "./uploads" for a place in the folder volume. An unnamed volume is known by its path. */
static void describe_data(const App *app, const char *target, const char *source, Buffer *to) {
        const size_t length = strlen(app->name);

        if (app_describe_place(app->name, source, to))
                return;
        if (strncmp(source, app->name, length) == 0 && source[length] == '_')
                (void)buffer_append_string(to, source + length + 1);
        else
                (void)buffer_append_string(to, strstr(source, APP_INSTANCE) ? target : source);
}

static void describe_needs(const Service *service, Buffer *notes) {
        if (service->kind != SERVICE_LASTING || service->n_needs > 0)
                begin_note(notes);
        if (service->kind != SERVICE_LASTING)
                (void)buffer_printf(notes, "%s%s",
                                    service->kind == SERVICE_JOB ? "once" : "scheduled: ", service->schedule);
        for (size_t i = 0; i < service->n_needs; i++) {
                const Dependency *need = &service->needs[i];

                (void)buffer_printf(notes, "%s%s%s", i > 0 || service->kind != SERVICE_LASTING ? ", " : "",
                                    i == 0 ? "after " : "", need->service);
                if (need->kind != NEED_STARTED)
                        (void)buffer_printf(notes, " is %s", need_kind_name(need->kind));
        }
}

static void describe_service(const App *app, const Service *service, const char *machine, Buffer *notes) {
        if (app_replicas(app, service) != 1) {
                begin_note(notes);
                (void)buffer_printf(notes, "%u instances", app_replicas(app, service));
        }
        if (service->is_global || service->is_apart) {
                begin_note(notes);
                (void)buffer_append_string(notes, service->is_global ? "on each machine" : "kept apart");
        }
        describe_needs(service, notes);
        if (service->ports.length > 0)
                begin_note(notes);
        for (size_t i = 0; i < service->ports.length; i++)
                (void)buffer_printf(notes, "%s%s", i == 0 ? "publishes " : ", ", service->ports.items[i]);
        if (service->data.keys.length > 0)
                begin_note(notes);
        for (size_t i = 0; i < service->data.keys.length; i++) {
                (void)buffer_append_string(notes, i == 0 ? "data: " : ", ");
                describe_data(app, service->data.keys.items[i], service->data.values.items[i], notes);
        }
        if (service->has_same_data)
                (void)buffer_append_string(notes, " (the same in each instance)");
        else if (service->volumes.length > 0)
                (void)buffer_printf(notes, " (stays on %s)", str_equals(machine, "-") ? "its first machine" : machine);
}

static const char *name_source(const char *source) {
        return strstr(source, APP_INSTANCE) ? "an unnamed volume" : source;
}

/* The key under "volumes" of one of the project's own volumes, or NULL. */
static const char *key_of_volume(const App *app, const char *source) {
        const size_t length = strlen(app->name);

        if (!str_starts_with(source, app->name) || source[length] != '_' || strchr(source, '/'))
                return NULL;
        return source + length + 1;
}

static bool is_known_volume(const App *app, const char *source) {
        json_auto_t *all = NULL;

        return fleet_client_get_volumes(app->fleet, &all, &(Error){0}) >= 0 && fleet_find_volume(all, source);
}

static void warn_of_other_data(const App *app, const Service *from, const Service *to) {
        for (size_t i = 0; i < from->data.keys.length; i++) {
                const char *target = from->data.keys.items[i], *old = from->data.values.items[i];
                const char *new = pairs_get(&to->data, target);
                _cleanup_buffer_ Buffer advice = BUFFER_INIT;
                bool may_be_new;

                if (str_equals(old, new))
                        continue;
                may_be_new = *new && !is_known_volume(app, new);
                if (app->draft && may_be_new && key_of_volume(app, old) && key_of_volume(app, new))
                        (void)buffer_printf(&advice,
                                            ". If you have only renamed the volume, write \"name: %s\" under %s", old,
                                            key_of_volume(app, new));
                app_note(app, NOTE(.kind = NOTE_LOSS, .script = SCRIPT_WARNING),
                         "%s no longer gets the data of %s at %s%s%s%s. The old data is kept%s", to->name,
                         name_source(old), target, *new ? ", but " : "", name_source(new),
                         may_be_new ? ", which is empty if it is new" : "", text_of(&advice));
        }
}

typedef struct Rows {
        Table table;
        size_t changed;
} Rows;

/* Appends the names of the machines that the service's instances get. Returns whether one of them has another now. */
static bool name_places(const App *app, const Service *record, unsigned replicas, Buffer *to) {
        _cleanup_string_list_ StringList machines = {0};
        const char *service = record->name;
        bool moves = false;

        if (record->is_global && replicas > 0)
                (void)app_global_machines(app, service, &machines);
        for (unsigned number = 1; !record->is_global && number <= replicas; number++) {
                const char *now = app_machine_of(app, service, number);
                const char *planned =
                        pairs_get(&app->planned, app_unit_name(app->name, service, number, "service").text);

                moves |= *now && *planned && !str_equals(now, planned);
                if (*planned || *now)
                        (void)list_add_once(&machines, *planned ? planned : now);
        }
        app_name_machines(&machines, to);
        if (machines.length == 0)
                (void)buffer_append_byte(to, '-');
        return moves;
}

static int add_row(App *app, Rows *rows, const Service *service, Buffer *places, Buffer *notes) {
        const char *cells[COLUMNS] = {"", service->name, service->image.name, buffer_string(places),
                                      buffer_string(notes)};

        for (size_t i = 0; i < COLUMNS; i++)
                if (!cells[i] || table_add(&rows->table, cells[i]) < 0)
                        return app_out_of_memory(app);
        return 0;
}

/* The additional instance that an interrupted change has left does not count. */
static unsigned count_instances(const App *app, const Service *old) {
        unsigned count = 0;

        while (application_instance(&app->state, old->name, count + 1)->exists)
                count++;
        return app->state.pending ? min_of(count, app_options_replicas(&app->state.head.before, old)) : count;
}

static bool has_same_copies(const Service *a, const Service *b) {
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (!a->copies[key] != !b->copies[key] ||
                    (a->copies[key] && !str_equals(a->copies[key], b->copies[key])))
                        return false;
        return true;
}

/* A key that has left the service's file may still hold for it, by an option or through its group. */
static int mark_keys_in_effect(const App *app, const Version *version, const Service *service, json_t *phrases) {
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                const char *value = copies_value(&app->state.head.options, version, service, key);
                const char *name = copy_file_keys[key];

                for (size_t i = 0; *value && i < json_array_size(phrases); i++) {
                        const char *phrase = json_item(phrases, i);

                        if (!str_starts_with(phrase, name) || !str_equals(phrase + strlen(name), " (removed)"))
                                continue;
                        if (json_array_set_new(phrases, i, json_sprintf("%s (removed, but still in effect)", name)) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

/* The options for copies are no part of a version, but they change units, too. */
static int compare_copies(App *app, const Version *version, const Service *from, const Service *to, json_t *phrases) {
        _cleanup_free_ char *old = service_text(&app->state.head.before, app->state.current, from, false);
        _cleanup_free_ char *new = service_text(&app->state.head.options, version, to, false);

        if (!old || !new || mark_keys_in_effect(app, version, to, phrases) < 0)
                return app_out_of_memory(app);
        for (CopyKey key = 0; has_same_copies(from, to) && key < COPY_KEYS; key++) {
                const char *phrase = key == COPY_KEY_MIRROR ? "mirror" : "copies";

                if (app_copies_change(app, version, to, key) && app_list_add(phrases, phrase) < 0)
                        return app_out_of_memory(app);
        }
        if (json_array_size(phrases) == 0 && !str_equals(old, new) && app_list_add(phrases, "its unit file") < 0)
                return app_out_of_memory(app);
        return 0;
}

static int note_change(AppPlan *plan, const Service *service, const json_t *phrases) {
        /* The files of a folder that the user cannot read only seem deleted, and --delete-files would not remove them. */
        if (json_object_get(json_object_get(plan->work, service->name), "closed"))
                return string_list_add(&plan->changed, service->name);
        for (size_t i = 0; i < json_array_size(phrases); i++) {
                const char *phrase = json_item(phrases, i);

                /* Only the machine knows which files a large folder has had. */
                if (str_starts_with(phrase, "files in ") && !str_ends_with(phrase, ")") && service->writes_data &&
                    !*service->cleaned &&
                    string_list_take(&plan->staying, str_printf("any such file in %s", phrase + strlen("files in "))) <
                            0)
                        return -ENOMEM;
                if (str_ends_with(phrase, APP_DIFF_STAYS) &&
                    string_list_add_slice(&plan->staying, (Slice){phrase + strlen("file "),
                                                                  strlen(phrase) - strlen("file " APP_DIFF_STAYS)}) < 0)
                        return -ENOMEM;
        }
        return string_list_add(&plan->changed, service->name);
}

static void list_phrases(const json_t *phrases, const char *title, Buffer *notes) {
        const size_t count = json_array_size(phrases);

        if (count > 0)
                begin_note(notes);
        for (size_t i = 0; i < min_of(count, (size_t)PHRASES_MAX); i++)
                (void)buffer_printf(notes, "%s%s", i == 0 ? title : ", ", json_item(phrases, i));
        if (count > PHRASES_MAX)
                (void)buffer_printf(notes, " and %zu more", count - PHRASES_MAX);
}

/* A failed first deploy stays in place, so its database may already have been made with the earlier password. */
static int compare_with_attempt(App *app, const AppPlan *plan, const Service *service, Buffer *notes) {
        const Service *tried = version_service(app->state.pending, service->name);
        json_auto_t *phrases = json_array();

        if (!tried)
                return 0;
        if (app_compare(app, tried, service, json_object_get(plan->bundles, service->name), phrases) != 0)
                return CLI_FAILED;
        list_phrases(phrases, "changed since the last attempt: ", notes);
        warn_of_other_data(app, tried, service);
        return 0;
}

/* The version of an unfinished change that the plan replaces by another, or NULL. */
static const Version *abandoned_version(const App *app, const AppPlan *plan) {
        const Version *pending = app->state.pending;

        return pending && app->state.current && !version_has_same_services(plan->version, pending) ? pending : NULL;
}

/* A service that is as in the current version still changes if an unfinished change has replaced it. */
static int compare_with_abandoned(App *app, const AppPlan *plan, const Service *service, json_t *phrases) {
        const Service *tried = version_service(abandoned_version(app, plan), service->name);
        bool is_same = true;

        if (!tried || json_array_size(phrases) > 0)
                return 0;
        instances_foreach (&app->state.instances, instance) {
                if (!is_same || !str_equals(instance->service.text, service->name) || instance->is_one_off ||
                    instance->number > app_replicas(app, service))
                        continue;
                if (app_has_text(app, plan->version, service, instance, &is_same) != 0)
                        return CLI_FAILED;
        }
        if (is_same)
                return 0;
        if (app_compare(app, tried, service, json_object_get(plan->bundles, service->name), phrases) != 0)
                return CLI_FAILED;
        return json_array_size(phrases) == 0 && app_list_add(phrases, "its unit file") < 0 ? app_out_of_memory(app) : 0;
}

static int add_service(App *app, AppPlan *plan, Rows *rows, const Service *service) {
        const Service *old = version_service(app->state.current, service->name);
        const unsigned replicas = app_replicas(app, service), before = old ? count_instances(app, old) : 0;
        _cleanup_buffer_ Buffer notes = BUFFER_INIT, places = BUFFER_INIT;
        const bool moves = name_places(app, service,
                                       string_list_contains(&plan->searching, service->name) ? 0 : replicas, &places);
        json_auto_t *phrases = json_array();
        size_t count;

        if (old && (app_compare(app, old, service, json_object_get(plan->bundles, service->name), phrases) != 0 ||
                    compare_copies(app, plan->version, old, service, phrases) != 0 ||
                    compare_with_abandoned(app, plan, service, phrases) != 0))
                return CLI_FAILED;
        count = json_array_size(phrases);
        rows->changed += !old || count > 0 || replicas != before;
        if ((!old || count > 0) && note_change(plan, service, phrases) < 0)
                return app_out_of_memory(app);
        if (!old) {
                (void)buffer_append_string(&notes, app->state.current ? "new" : "");
                describe_service(app, service, text_of(&places), &notes);
                if (compare_with_attempt(app, plan, service, &notes) != 0)
                        return CLI_FAILED;
                return add_row(app, rows, service, &places, &notes);
        }
        list_phrases(phrases, "changed: ", &notes);
        if (replicas != before) {
                begin_note(&notes);
                (void)buffer_printf(&notes, "from %u to %u instances", before, replicas);
        }
        if (moves) {
                begin_note(&notes);
                (void)buffer_append_string(&notes, "moves");
                if (string_list_add(&plan->moving, service->name) < 0)
                        return app_out_of_memory(app);
        }
        if (buffer_length(&notes) == 0)
                (void)buffer_append_string(&notes, "unchanged");
        warn_of_other_data(app, old, service);
        return add_row(app, rows, service, &places, &notes);
}

static bool has_data(const Version *version) {
        version_foreach (version, service)
                if (service->volumes.length > 0 || service->kind == SERVICE_JOB)
                        return true;
        return false;
}

static int add_removed(App *app, Rows *rows, const Service *service) {
        _cleanup_buffer_ Buffer notes = BUFFER_INIT, places = BUFFER_INIT;

        rows->changed++;
        (void)buffer_printf(&notes, "removed%s", service->volumes.length > 0 ? "; its data is kept" : "");
        (void)name_places(app, service, count_instances(app, service), &places);
        return add_row(app, rows, service, &places, &notes);
}

static int add_rows(App *app, AppPlan *plan, Rows *rows) {
        const Version *abandoned = abandoned_version(app, plan);

        version_foreach (plan->version, service)
                if (add_service(app, plan, rows, service) != 0)
                        return CLI_FAILED;
        version_foreach (app->state.current, service)
                if (!version_service(plan->version, service->name) && add_removed(app, rows, service) != 0)
                        return CLI_FAILED;
        version_foreach (abandoned, service) {
                if (version_service(plan->version, service->name) || version_service(app->state.current, service->name))
                        continue;
                if (application_instance(&app->state, service->name, 1)->exists && add_removed(app, rows, service) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* ---- what rules a version out ---- */

static int check_needs(App *app, const Version *version) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->n_needs; i++) {
                        const Dependency *need = &service->needs[i];
                        const Service *other = version_service(version, need->service);

                        if (app_replicas(app, other) == 0 && app_replicas(app, service) > 0)
                                return ui_fail(app->ui,
                                               "%s would wait for %s, which would have no instance. Nothing was "
                                               "changed: scale both to 0, or take it out of depends_on",
                                               service->name, need->service);
                        if (need->kind == NEED_HEALTHY && other && *other->image.use && other->health_msec == 0)
                                return ui_fail(app->ui,
                                               "%s waits for %s to be healthy, but that has no health check. Nothing "
                                               "was changed: give it a healthcheck, or wait for service_started",
                                               service->name, need->service);
                }
        return 0;
}

/* A deploy has read them for its draft. */
static int read_neighbours(App *app) {
        _cleanup_heads_ Heads heads = {0};

        if (app->on_bridge)
                return 0;
        return app_read_heads(app, &heads) != 0 ? CLI_FAILED : neighbours_read(app, &heads);
}

/* ---- the machines for new data ---- */

/* fleet asks the machines for a volume only when a unit wants it. An engine can tell sooner, but not for a path. */
static bool may_find_data(const App *app, const AppPlan *plan, const Service *service, const StringList *existing) {
        for (size_t i = 0; i < service->volumes.length; i++) {
                _cleanup_buffer_ Buffer name = BUFFER_INIT;

                app_put_instance(service->volumes.items[i], 1, &name);
                if ((volume_is_path(text_of(&name)) || string_list_contains(existing, text_of(&name))) &&
                    !pairs_has(&app->homes, text_of(&name)) &&
                    !*json_text(fleet_find_volume(plan->volumes, text_of(&name)), "machine"))
                        return true;
        }
        return false;
}

static int list_existing(const App *app, const StringList *machines, StringList *names) {
        for (size_t i = 0; i < machines->length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, machines->items[i]);
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const json_t *volume;
                size_t k;

                if (engine)
                        (void)docker_request(engine, "GET", "/volumes", NULL, &answer);
                json_array_foreach (json_object_get(answer.json, "Volumes"), k, volume)
                        if (string_list_add(names, json_text(volume, "Name")) < 0)
                                return app_out_of_memory(app);
        }
        return 0;
}

static int find_searching(App *app, AppPlan *plan) {
        _cleanup_string_list_ StringList machines = {0}, existing = {0};
        bool is_placed = true;

        version_foreach (plan->version, service)
                is_placed &= service->volumes.length == 0 || *app_machine_of(app, service->name, 1);
        if (!is_placed && app_list_machines(app, &machines) != 0)
                return CLI_FAILED;
        if (machines.length < 2)
                return 0;
        if (list_existing(app, &machines, &existing) != 0)
                return CLI_FAILED;
        version_foreach (plan->version, service) {
                _cleanup_string_list_ StringList group = {0};

                if (*app_machine_of(app, service->name, 1) || !may_find_data(app, plan, service, &existing) ||
                    string_list_contains(&plan->searching, service->name))
                        continue;
                if (version_group_of(plan->version, service->name, &group) < 0 ||
                    string_list_add_all(&plan->searching, &group) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* Data that exists keeps its services on its machine anyway. */
static bool gets_new_data(const AppPlan *plan, const char *service, unsigned number) {
        _cleanup_string_list_ StringList group = {0};

        (void)version_group_of(plan->version, service, &group);
        for (size_t i = 0; i < group.length; i++) {
                const StringList *volumes = &version_service(plan->version, group.items[i])->volumes;

                for (size_t k = 0; k < volumes->length; k++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(volumes->items[k], str_equals(group.items[i], service) ? number : 1, &name);
                        if (!*json_text(fleet_find_volume(plan->volumes, text_of(&name)), "machine"))
                                return true;
                }
        }
        return false;
}

static int choose_pins(App *app, AppPlan *plan) {
        if (!plan->has_changes || !version_is_tied(plan->version))
                return 0;
        if (app_get_volumes(app, &plan->volumes) != 0 || find_searching(app, plan) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < app->planned.keys.length; i++) {
                const char *unit = app->planned.keys.items[i];
                unsigned number;
                const AppName service = instance_service_of(app->name, unit, &number);

                if ((!*app_unit(app, unit)->machine ||
                     application_is_in_the_way(&app->state, plan->version, service.text)) &&
                    !string_list_contains(&plan->searching, service.text) &&
                    gets_new_data(plan, service.text, number) &&
                    pairs_set(&app->pins, unit, app->planned.values.items[i]) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

int app_check_plan(App *app, AppPlan *plan) {
        app_collect_services(app->fleet, app->name, plan->version);
        if (app_check_writers(app, plan->version, &plan->sharing) != 0)
                return CLI_FAILED;
        app_keep_databases_alone(app, plan->version, OVERLAP_WARN);
        if (app_check_blocked(app, plan->version, plan->wait, &plan->left_out) != 0 ||
            check_needs(app, plan->version) != 0 || read_neighbours(app) != 0 || app_check_fences(app, plan) != 0 ||
            app_check_published(app, plan->version) != 0 || app_forecast(app, plan->version, &plan->has_changes) != 0)
                return CLI_FAILED;
        return choose_pins(app, plan) ?: app_check_guarded_data(app, plan) ?: app_check_mirrors(app, plan);
}

/* ---- the whole plan ---- */

static bool changes_kind(const Version *from, const Version *to, bool spread) {
        version_foreach (to, service) {
                const Service *old = version_service(from, service->name);

                if (old && service->is_spread == spread && old->is_spread != spread)
                        return true;
        }
        return false;
}

/* The lines below the table. */
static void print_remarks(App *app, const AppPlan *plan) {
        const Version *version = plan->version;

        if (changes_kind(app->state.current, version, true))
                app_note(app, NOTE(.kind = NOTE_INTERRUPTION),
                         "The services stop, and start again in the cluster network. Jobs count as changed.");
        if (changes_kind(app->state.current, version, false))
                app_note(app, NOTE(.kind = NOTE_INTERRUPTION), "The services stop, and start again on one machine.");
        neighbours_describe(app, version);
        if (plan->searching.length > 0)
                app_advise(
                        app,
                        "If a machine has this data already, its services go there. So the plan names no machine for "
                        "them.");
        app_describe_published(app, version);
        app_warn_of_unpublished_hosts(app, version);
        app_describe_copies(app, version);
        app_describe_recovery(app, plan);
        app_describe_mirrors(app, plan);
        for (size_t i = 0; i < plan->sharing.after.length; i++) {
                const char *remark = plan->sharing.after.items[i];
                const bool is_known = string_list_contains(&plan->sharing.before, remark);

                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = is_known), "%s", remark);
        }
        app_describe_losses(app, plan);
        app_print_remarks(app, plan);
}

/* The first change of an application with data explains it, and so does each rollback. A draft has no number yet. */
static bool knows_the_way_back(const App *app, const AppPlan *plan) {
        const Version *current = app->state.current;

        if (plan->version->number > 0)
                return plan->version->number == current->number;
        return app->state.head.versions.length > 1 && has_data(current);
}

void app_begin_plan(App *app) {
        if (!app->notes)
                app->notes = plan_notes_new();
}

int app_show_plan(App *app, AppPlan *plan) {
        const Version *current = app->state.current;
        const size_t count = plan->version->n_services;
        const bool undoes = abandoned_version(app, plan) && version_has_same_services(plan->version, current);
        Rows rows = {0};
        int code;

        app_begin_plan(app);
        if (app_check_plan(app, plan) != 0)
                return CLI_FAILED;
        table_init(&rows.table, COLUMNS);
        code = add_rows(app, plan, &rows);
        plan->has_changes |= rows.changed > 0;
        if (code == 0 && (!current || rows.changed == 0))
                printf("%s: %zu service%s, %s\n", app->name, count, count == 1 ? "" : "s",
                       current ? "unchanged" : "new");
        else if (code == 0)
                printf("%s: %zu service%s, %zu to change\n", app->name, count, count == 1 ? "" : "s", rows.changed);
        if (code == 0 && rows.changed > 0)
                table_print(&rows.table, TABLE_SPACES, true);
        table_deinit(&rows.table);
        if (code != 0)
                return code;
        if (rows.changed > 0)
                print_remarks(app, plan);
        if ((rows.changed > 0 || plan->lacks_builds) && app_warn_of_undoing(app, plan) != 0)
                return CLI_FAILED;
        app_describe_globals(app, plan);
        app_warn_of_root(app, plan->version, plan->bundles);
        if (current && app->state.pending)
                app_advise(app, "This %s a change that was interrupted%s.", undoes ? "undoes" : "continues",
                           app->lock.holder ? "" : ", or waits for it if it is still under way");
        if (current && rows.changed > 0 && has_data(plan->version) && !undoes)
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = knows_the_way_back(app, plan)),
                         "If a service fails, version %u comes back. Going back undoes no migration: data stays as it "
                         "is.",
                         current->number);
        return 0;
}
