/* "faering app list" and "ps". Each makes its rows as JSON, and prints them as that or as a table. */

#include "cli/app/list.h"

#include <inttypes.h>

#include "app/deploy/previews.h"
#include "app/draft/publish.h"
#include "base/duration.h"
#include "base/human.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/naming.h"
#include "cli/app/verbs.h"
#include "cli/listing.h"
#include "client/fleet/names.h"

const char *app_state_name(ShownState state) {
        static const char *const names[] = {"done", "stopped", "running", "waiting", "failed"};

        return names[state];
}

static InstanceWords describe_verdict(const Instance *instance, UnitVerdict verdict) {
        if (verdict.reason == REASON_UNCHECKED)
                return (InstanceWords){verdict, SHOWN_RUNNING, "its health check has not passed yet"};
        if (verdict.reason == REASON_PORT_CLOSED)
                return (InstanceWords){verdict, SHOWN_RUNNING, "its published port accepts no connections yet"};
        if (verdict_is_running(&verdict))
                return (InstanceWords){verdict, SHOWN_RUNNING, verdict.why};
        if (verdict.reason == REASON_EXITED && verdict.was_cut_off)
                return (InstanceWords){verdict, SHOWN_STOPPED, "it has ended, although it is to run"};
        if (verdict.kind == VERDICT_DONE)
                return (InstanceWords){verdict, SHOWN_DONE,
                                       verdict.reason == REASON_EXITED ? "it has ended by itself" : ""};
        if (verdict_is_between_runs(&verdict) && !verdict.is_crashing)
                return (InstanceWords){verdict, SHOWN_WAITING, verdict.why};
        if (verdict.kind == VERDICT_FAILED && verdict.reason != REASON_UNPLACEABLE)
                return (InstanceWords){verdict, SHOWN_FAILED, verdict.why};
        if (verdict.reason == REASON_INTERRUPTED ||
            (verdict.kind == VERDICT_STOPPED && instance->desired != UNIT_LAUNCHED))
                return (InstanceWords){verdict, SHOWN_STOPPED, verdict.why};
        return (InstanceWords){verdict, SHOWN_WAITING, verdict.why};
}

/* A scheduled service rests between its runs, and is stopped only if its timer is. */
InstanceWords app_describe_instance(const App *app, const Instance *instance, const json_t *running) {
        const Instance *timer =
                app_unit(app, app_unit_name(app->name, instance->service.text, instance->number, "timer").text);
        InstanceWords words = describe_verdict(instance, app_judge_instance(app, instance, running));

        if (!timer->exists || words.state == SHOWN_RUNNING || words.state == SHOWN_FAILED)
                return words;
        if (timer->desired != UNIT_LAUNCHED)
                return (InstanceWords){words.verdict, SHOWN_STOPPED, ""};
        return (InstanceWords){words.verdict, SHOWN_WAITING,
                               words.state == SHOWN_WAITING ? words.why : "for its schedule"};
}

/* The instance beyond a service's number, which serves while the others are replaced. */
static bool is_additional(const App *app, const Instance *instance) {
        const Service *service = application_service(&app->state, instance->service.text);

        return service && app->state.pending && instance->number == app_replicas(app, service) + 1 &&
               app_options_replicas(&app->state.head.before, service) < instance->number;
}

/* ---- ps ---- */

/* "8443 https", or where a redirect leads. */
static void write_target(const Cell *cell) {
        app_write_number(cell);
        if (*json_text(cell->row, "options"))
                (void)buffer_printf(cell->text, " %s", json_text(cell->row, "options"));
        if (*json_text(cell->row, "redirect"))
                (void)buffer_printf(cell->text, "redirects to %s", json_text(cell->row, "redirect"));
}

/* Gives each row the names of its service. */
static void add_published(json_t *rows, const json_t *published) {
        json_t *row, *name;
        size_t i, k;

        json_array_foreach (rows, i, row) {
                (void)json_object_set_new(row, "published", json_array());
                json_array_foreach (published, k, name)
                        if (str_equals(json_text(name, "service"), json_text(row, "service")))
                                (void)json_array_append(json_object_get(row, "published"), name);
        }
}

static const char *separate(const Buffer *note) {
        return buffer_length(note) > 0 ? "; " : "";
}

/* The note may have the reason already. */
static void note_restarts(const UnitVerdict *verdict, Buffer *note) {
        const bool is_told = strstr(text_of(note), verdict->crash);

        if (verdict->is_crashing)
                (void)buffer_printf(note, "%sit keeps crashing", separate(note));
        if (verdict->restarts > 0)
                (void)buffer_printf(note, "%s%" PRIu64 " restart%s", separate(note), verdict->restarts,
                                    verdict->restarts == 1 ? "" : "s");
        if (!is_told && (verdict->restarts > 0 || !verdict->is_launched))
                (void)buffer_printf(note, "%sthe last time, %s", separate(note), verdict->crash);
}

static void note_memory_kills(const StateRecord *state, Buffer *note) {
        const uint64_t now = (uint64_t)clock_wall() / USEC_PER_SEC, age = now - min_of(state->memory_killed, now);
        const uint64_t step = age < 60 ? 1 : age < 2 * 3600 ? 60 : age < 72 * 3600 ? 3600 : 24 * 3600;

        if (state->memory_kills == 0)
                return;
        (void)buffer_printf(note, "%sa process was killed for lack of memory", separate(note));
        if (state->memory_kills > 1)
                (void)buffer_printf(note, " %" PRIu64 " times, last", state->memory_kills);
        (void)buffer_printf(note, " %s ago", duration_spell(max_of(age - age % step, step) * USEC_PER_SEC).text);
}

/* Only the engine knows the ports that it has chosen. Without its answer, those of the file are shown. */
static json_t *make_row(const App *app, const Instance *instance, const json_t *running) {
        const Service *service = application_service(&app->state, instance->service.text);
        const InstanceWords words = app_describe_instance(app, instance, running);
        const UnitVerdict told = application_verdict(&app->state, instance);
        const char *machine = instance->machine;
        json_auto_t *ports = json_incref(app_running_ports(app, instance, running));
        _cleanup_free_ char *why = machine_names_apply(fleet_names(), words.why);
        _cleanup_buffer_ Buffer note = BUFFER_INIT;

        if (words.verdict.reason == REASON_HEALTHY)
                (void)buffer_append_string(&note, "healthy");
        else if (words.verdict.reason == REASON_UNHEALTHY || words.verdict.reason == REASON_RESTARTING)
                (void)buffer_append_string(&note,
                                           words.verdict.reason == REASON_UNHEALTHY ? "unhealthy: " : "restarting: ");
        (void)buffer_append_string(&note, why ?: "");
        if (instance->state.role_weight > 0)
                (void)buffer_printf(&note, "%sholds %s", separate(&note), instance->state.roles);
        note_restarts(&told, &note);
        note_memory_kills(&instance->state, &note);
        if (is_additional(app, instance))
                (void)buffer_printf(&note, "%sadditional, until the change has finished", separate(&note));
        if (!ports && service)
                ports = json_from_list(&service->ports);
        return json_pack("{s:s, s:i, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:s, s:O?, s:I, s:s, s:b, s:s, s:I}",
                         "service", instance->service.text, "instance", instance->number, "unit", instance->unit,
                         "machine", *machine ? fleet_machine_label(machine).text : "", "machineID", machine, "address",
                         instance->address, "state", app_state_name(words.state), "health", instance->state.health,
                         "why", text_of(&note), "since", (json_int_t)instance->state.since, "image",
                         service ? service->image.name : "", "ports", ports, "restarts", (json_int_t)told.restarts,
                         "lastFailure", told.crash, "crashing", told.is_crashing, "roles", instance->state.roles,
                         "memoryKills", (json_int_t)instance->state.memory_kills);
}

static void note_unasked(const App *app, const json_t *rows, const json_t *running) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        _cleanup_string_list_ StringList machines = {0};
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "state"), "running") &&
                    json_is_null(json_object_get(running, json_text(row, "machineID"))))
                        (void)list_add_once(&machines, json_text(row, "machineID"));
        app_name_machines(&machines, &names);
        if (machines.length > 0)
                ui_complain(app->ui,
                            "only fixed ports are shown for %s, where the container engine cannot be asked: it "
                            "does not answer, or you lack full access on a voter",
                            buffer_string(&names) ?: "");
}

int app_verb_ps(void *group, VerbCall *call) {
        static const Column columns[] = {
                {"SERVICE", .key = "service"},
                {"INSTANCE", .key = "instance", .write = app_write_number},
                {"MACHINE", .key = "machine"},
                {"ADDRESS", .key = "address"},
                {"STATE", .key = "state"},
                {"AGE", .key = "since", .write = app_write_age},
                {"PORTS", .key = "ports"},
                {"NOTE", .key = "why"},
                {0},
        };
        static const Column of_names[] = {
                {"PUBLISHED", .key = "url"},
                {"SERVICE", .key = "service"},
                {"PORT", .key = "port", .write = write_target},
                {"CERTIFICATE", .key = "certificate"},
                {"NOTE", .key = "problem"},
                {0},
        };
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *rows = json_array(), *running = NULL, *published = NULL;
        _cleanup_app_ App app = {0};
        int code;

        if (!verb_read_options(call, options) || !app_complete_arguments(group, call, (AppUse){0}))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code != 0)
                return code;
        running = app_running_containers(&app);
        instances_foreach (&app.state.instances, instance)
                if (!instance->is_timer && !instance->is_one_off &&
                    json_array_append_new(rows, make_row(&app, instance, running)) < 0)
                        return app_out_of_memory(&app);
        note_unasked(&app, rows, running);
        published = app_list_published(&app, application_latest(&app.state));
        add_published(rows, published);
        code = app_print_rows(rows, as_json, columns);
        if (code != 0 || as_json || json_array_size(published) == 0)
                return code;
        printf("\n");
        return app_print_rows(published, false, of_names);
}

/* ---- list ---- */

typedef struct Summary {
        ShownState state;
        size_t well, total;
        const char *why;
} Summary;

/* The state of an application is the worst of its instances'. A service that waits for its schedule is well. */
static Summary sum_up(const App *app) {
        Summary sum = {.state = SHOWN_DONE, .why = ""};

        instances_foreach (&app->state.instances, instance) {
                const Service *service = application_service(&app->state, instance->service.text);
                const InstanceWords words = app_describe_instance(app, instance, NULL);
                ShownState state = words.state;

                if (instance->is_timer || instance->is_one_off)
                        continue;
                if (state == SHOWN_RUNNING && words.verdict.kind != VERDICT_WORKS)
                        state = words.verdict.kind == VERDICT_FAILED ? SHOWN_FAILED : SHOWN_WAITING;
                if (state == SHOWN_WAITING && service && *service->timer && instance->is_present)
                        state = SHOWN_RUNNING;
                if (words.verdict.is_crashing)
                        state = SHOWN_FAILED;
                if (!*sum.why && words.verdict.is_crashing)
                        sum.why = "a service keeps crashing";
                if (!*sum.why)
                        sum.why = state == SHOWN_FAILED ? words.why : instance->waiting;
                sum.state = max_of(sum.state, state);
                sum.well += state == SHOWN_RUNNING || state == SHOWN_DONE;
                sum.total++;
        }
        if (sum.total == 0)
                sum.state = SHOWN_STOPPED;
        return sum;
}

static json_t *describe_app(const App *app) {
        const Version *version = app->state.current ? app->state.current : app->state.pending;
        const ChangeVerb unfinished = head_unfinished(&app->state.head);
        const Summary sum = sum_up(app);
        _cleanup_string_list_ StringList machines = {0};
        _cleanup_buffer_ Buffer places = BUFFER_INIT;
        _cleanup_free_ char *ready = str_printf("%zu/%zu", sum.well, sum.total);
        _cleanup_free_ char *why = unfinished == CHANGE_NONE ? machine_names_apply(fleet_names(), sum.why)
                                                             : str_printf("a %s is under way, or has not ended well",
                                                                          change_verb_name(unfinished));
        _cleanup_pairs_ Pairs names = {0};
        json_auto_t *ports = json_array();

        (void)app_machines(app, &machines);
        app_name_machines(&machines, &places);
        (void)app_publish_list(version, &names);
        for (size_t i = 0; i < names.keys.length; i++)
                (void)json_array_append_new(ports, app_address_of(names.keys.items[i]));
        version_foreach (version, service)
                for (size_t i = 0; i < service->ports.length; i++)
                        (void)json_array_append_new(ports, json_string(service->ports.items[i]));
        return json_pack("{s:s, s:i, s:s, s:s, s:s, s:I, s:O, s:s}", "name", app->name, "version",
                         version_number(version), "state", app_state_name(sum.state), "ready", ready, "machine",
                         text_of(&places), "since", (json_int_t)(version ? version->time : 0), "ports", ports, "why",
                         why ?: "");
}

/* Takes the row, and returns it. NULL without memory. */
static json_t *add_preview(const Head *head, const char *epoch, json_t *row) {
        const PreviewMark *mark = &head->preview;
        _cleanup_buffer_ Buffer note = BUFFER_INIT;
        json_auto_t *own = row;

        if (!head_is_preview(head))
                return take_ptr(own);
        (void)buffer_append_string(&note, json_text(row, "why"));
        (void)buffer_printf(&note, "%sa preview of the key %s; it ", separate(&note), mark->key);
        preview_describe_end(mark, epoch, &note);
        if (json_object_update_new(row, json_pack("{s:s, s:{s:s, s:s, s:I, s:b, s:b}}", "why", buffer_string(&note),
                                                  "preview", "pattern", mark->pattern, "key", mark->key, "expires",
                                                  (json_int_t)mark->expires, "ending", mark->is_ending, "held",
                                                  preview_is_held(mark, epoch))) < 0)
                return NULL;
        return take_ptr(own);
}

int app_verb_list(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        static const Column columns[] = {
                {"NAME", .key = "name"},
                {"VERSION", .key = "version", .write = app_write_number},
                {"STATE", .key = "state"},
                {"READY", .key = "ready"},
                {"MACHINE", .key = "machine"},
                {"AGE", .key = "since", .write = app_write_age},
                {"PORTS", .key = "ports"},
                {"NOTE", .key = "why"},
                {0},
        };
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *rows = json_array();
        _cleanup_heads_ Heads heads = {0};
        _cleanup_free_ char *epoch = NULL;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_check(group, app_load_heads(&group->client, &heads, &group->error));
        if (code != 0)
                return code;
        for (size_t i = 0; i < heads.names.length; i++) {
                _cleanup_app_ App app = app_of_group(group, heads.names.items[i]);
                const bool is_preview = head_is_preview(&heads.items[i]); /* it counts also without a version */

                if (heads.items[i].is_removed && !is_preview)
                        continue;
                if (app_read(&app, !is_preview) != 0) {
                        code = CLI_FAILED;
                        continue;
                }
                if (head_is_preview(&app.state.head) && !epoch && preview_read_epoch(&app, &epoch) != 0)
                        return CLI_FAILED;
                if (app.index > 0 &&
                    json_array_append_new(rows, add_preview(&app.state.head, epoch, describe_app(&app))) < 0)
                        return app_out_of_memory(&app);
        }
        return app_print_rows(rows, as_json, columns) ?: code;
}

void app_write_age(const Cell *cell) {
        const json_int_t since = json_integer_value(cell->value), now = (json_int_t)(clock_wall() / USEC_PER_SEC);

        if (since > 0)
                human_duration((Usec)max_of(now - since, 0) * USEC_PER_SEC, cell->text);
}

void app_write_number(const Cell *cell) {
        if (json_integer_value(cell->value) > 0)
                (void)buffer_append_u64(cell->text, (uint64_t)json_integer_value(cell->value));
        else
                cell_put(cell, json_as_text(cell->value));
}

int app_print_rows(const json_t *rows, bool as_json, const Column *columns) {
        return as_json ? cli_print_json(rows, JSON_INDENT(2))
                       : listing_print(&(Listing){.columns = columns, .empty = "-"}, rows);
}
