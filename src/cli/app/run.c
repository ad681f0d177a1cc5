/*
 * "faering app run": a one-off container of a service. A unit of its own provides the service's files, data and networks on
 * a machine that suits it, and creates the container. This command then changes that as the user asks, starts it and stays
 * attached. So the command, which may hold a password, is never stored.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "app/deploy/writers.h"
#include "app/model/databases.h"
#include "app/model/units.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/random.h"
#include "cli/app/change.h"
#include "cli/app/command.h"
#include "cli/app/verbs.h"
#include "cli/containers/containers.h"
#include "cli/containers/spec.h"
#include "cli/fleet/log-tail.h"

enum { NUMBER_MAX = 1000000 };

typedef struct OneOff {
        AppCommand command;
        char *entrypoint;
        bool no_dependencies;
        bool is_server; /* it runs a database on the service's files */
        Version *version;
        const Service *record;
        const char *service;
        unsigned number;
        AppName unit, container;
} OneOff;

static void one_off_deinit(OneOff *run) {
        app_command_deinit(&run->command);
        free(run->entrypoint);
}

/* The length of what a one-off unit keeps of a line of the service's. It joins the networks without names, so it gets no traffic. */
static size_t kept_of(const Service *service, Slice line) {
        static const char *const whole[] = {
                "Together=", "Files=", "Volume=", "NeedsPath=", "MachineName=", "MachineMetadata=", "Store="};

        if (str_starts_with(line.data, "Network=") || str_starts_with(line.data, "InternalNetwork="))
                return strcspn(line.data, " \n");
        /* Outside of a group it has none of the service's data, and so needs no fence. */
        if (str_starts_with(line.data, "RecoverAfter=") || str_starts_with(line.data, "Mirror="))
                return service_shares_machine(service) ? line.length : 0;
        for (size_t i = 0; i < ARRAY_SIZE(whole); i++)
                if (str_starts_with(line.data, whole[i]) && !memchr(line.data, '%', line.length))
                        return line.length;
        return 0;
}

/* It keeps the service's group, fence, files, paths and shared data, but takes no port and waits for nobody. */
static char *write_unit(const OneOff *run) {
        _cleanup_free_ char *unit =
                service_text(&run->command.app.state.head.options, run->version, run->record, false);
        Slice rest = slice_from(unit ?: ""), line;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (!unit)
                return NULL;
        (void)buffer_printf(
                &text,
                "[Unit]\nDescription=One-off container of %s\n\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
                "ExecStart=faering containers create --name %s --from /run/faering/files/%%n/container.json\n"
                "ExecStop=-/bin/sh -c \"faering containers rm --force %s >/dev/null 2>&1\"\n\n[X-Fleet]\n",
                run->service, run->container.text, run->container.text);
        while (slice_split(&rest, '\n', &line))
                if (kept_of(run->record, line) > 0)
                        (void)buffer_printf(&text, "%.*s\n", (int)kept_of(run->record, line), line.data);
        (void)buffer_printf(&text, "\n[X-Faering]\nApplication=%s\n", run->command.app.name);
        return buffer_steal_string(&text, NULL);
}

/* Standard output is the container's alone, so progress goes to standard error. */
static int start_dependencies(OneOff *run) {
        _cleanup_string_list_ StringList services = {0};
        _cleanup_close_ int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
        AppChange change = {.request = {.verb = CHANGE_START, .version = run->version}};
        App *app = &run->command.app;
        const char *away = application_why_away(&app->state, run->version, run->service);
        StringList others;
        int code;

        if (away && !run->record->has_same_data) /* the run gets no instance's volume, and no instance's machine */
                return ui_fail(app->ui, "nothing was changed: %s", away);
        if (run->no_dependencies || (app->state.pending && app->state.current))
                return 0;
        if (string_list_add(&services, run->service) < 0)
                return app_out_of_memory(app);
        if (app_add_dependencies(app, run->version, &services) != 0)
                return CLI_FAILED;
        others = (StringList){.items = services.items + 1, .length = services.length - 1};
        if (others.length == 0)
                return 0;
        if (app_check_present(app, run->version, &others) != 0)
                return CLI_FAILED;
        change.request.services = &others;
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
        code = app_drive(app, &change);
        cli_flush();
        (void)dup2(output, STDOUT_FILENO);
        return code == 0 && change.result.outcome == ROLLOUT_APPLIED && change.result.is_well ? 0 : CLI_FAILED;
}

/* The unit is a oneshot that only creates the container. */
static int await_container(OneOff *run, const char **ret_machine) {
        App *app = &run->command.app;
        int code = app_look(app);

        for (; code == 0; code = app_wait(app, 0)) {
                const Instance *instance = app_unit(app, run->unit.text);
                const UnitVerdict verdict = instance_verdict(instance, SERVICE_SCHEDULED);
                const bool has_failed = verdict.kind == VERDICT_FAILED;

                *ret_machine = instance->machine;
                if (verdict.kind == VERDICT_DONE)
                        return 0;
                if (!has_failed && instance->desired == UNIT_LAUNCHED && verdict.reason != REASON_INTERRUPTED &&
                    !instance->needs_decision && !instance_is_away(instance))
                        continue;
                ui_complain(app->ui, "the container cannot be made: %s", verdict.why);
                if (has_failed && instance->is_present)
                        fleet_print_own_lines(app_group(app), run->unit.text, NULL, FLEET_TAIL_LINES, 0);
                return CLI_FAILED;
        }
        return code;
}

static json_t *list_of(char *const *words, size_t count) {
        json_t *list = json_array();

        for (size_t i = 0; i < count; i++)
                (void)json_array_append_new(list, json_string_nocheck(words[i]));
        return list;
}

/* As in Compose, a one-off container publishes no port, and does not answer to the service's name. */
static int change_body(const OneOff *run, const json_t *found, json_t *body, Error *error) {
        const AppCommand *command = &run->command;
        json_t *host = json_object_get(found, "HostConfig"), *value;
        json_auto_t *variables = NULL, *endpoints = json_object();
        const char *name;
        int r = containers_environment_build(&(StringList){0}, &command->environment, &variables, error);

        if (r < 0)
                return r;
        json_object_foreach (json_object_get(json_object_get(found, "NetworkSettings"), "Networks"), name, value)
                r |= json_object_set_new(endpoints, name, json_object());
        if (str_starts_with(json_text(found, "Id"), json_text(body, "Hostname")) ||
            str_starts_with(json_text(host, "NetworkMode"), "container:"))
                (void)json_object_del(body, "Hostname");
        if (!json_is_array(json_object_get(body, "Env")))
                r |= json_object_set_new(body, "Env", json_array());
        for (size_t i = 0; i < json_array_size(variables); i++)
                for (size_t k = json_array_size(json_object_get(body, "Env")); k-- > 0;)
                        if (strncmp(json_item(json_object_get(body, "Env"), k), json_item(variables, i),
                                    strcspn(json_item(variables, i), "=") + 1) == 0)
                                r |= json_array_remove(json_object_get(body, "Env"), k);
        r |= variables ? json_array_extend(json_object_get(body, "Env"), variables) : 0;
        if (run->entrypoint)
                r |= json_object_update_new(body, json_pack("{s:[s], s:[]}", "Entrypoint", run->entrypoint, "Cmd"));
        if (command->arguments->length > 2)
                r |= json_object_set_new(body, "Cmd",
                                         list_of(command->arguments->items + 2, command->arguments->length - 2));
        r |= json_object_set_new(json_object_get(body, "Labels"), "com.docker.compose.oneoff", json_string("True"));
        if (run->is_server)
                r |= json_object_set_new(json_object_get(body, "Labels"), APPLICATION_SERVER_LABEL,
                                         json_string("true"));
        r |= json_object_update_new(
                host, json_pack("{s:{}, s:b, s:b}", "PortBindings", "PublishAllPorts", false, "AutoRemove", true));
        r |= json_object_update_new(body, json_pack("{s:O, s:{s:O}, s:b, s:b, s:b, s:b, s:s*, s:s*, s:{s:[s]}}",
                                                    "HostConfig", host, "NetworkingConfig", "EndpointsConfig",
                                                    endpoints, "Tty", command->tty, "OpenStdin", true, "StdinOnce",
                                                    true, "AttachStdin", true, "User", command->user, "WorkingDir",
                                                    command->directory, "Healthcheck", "Test", "NONE"));
        return r < 0 ? error_set(error, -EINVAL, "the command or one of its options is not UTF-8") : 0;
}

/* The images of databases start their server if they get no command, or only options.
 * `body` is the service's container with the defaults of its image, or NULL before that exists. */
static bool starts_server(const OneOff *run, const json_t *body) {
        const StringList *arguments = run->command.arguments;
        json_auto_t *words = list_of(arguments->items + 2, arguments->length - 2);
        const char *program;

        if (run->entrypoint && *run->entrypoint)
                (void)json_array_insert_new(words, 0, json_string_nocheck(run->entrypoint));
        if (database_is_question(words))
                return false;
        program = json_item(words, 0);
        return !*program || program[0] == '-' || database_starts_server(words) || database_repeats_program(body, words);
}

static int create_again(OneOff *run, DockerClient *engine) {
        _cleanup_free_ char *target = str_printf("/containers/create?name=%s", run->container.text);
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};
        Error error = {.text = "out of memory"};
        int code = docker_ask_about(engine, "GET", "containers", run->container.text, "/json", NULL, &found);
        json_t *body = json_object_get(found.json, "Config");

        if (code != 0 || found.status != 200)
                return code ?: docker_complain(engine, &found);
        if (!starts_server(run, NULL) && starts_server(run, body) &&
            app_check_one_off_server(&run->command.app, run->version, run->record, &run->is_server) != 0)
                return CLI_FAILED;
        if (!target || change_body(run, found.json, body, &error) < 0)
                return ui_fail(run->command.app.ui, "%s", error.text);
        code = docker_ask_about(engine, "DELETE", "containers", run->container.text, "", NULL, &answer);
        json_answer_deinit(&answer);
        return code ?: docker_request(engine, "POST", target, body, &answer);
}

static int run_one_off(OneOff *run) {
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_free_ char *text = write_unit(run);
        App *app = &run->command.app;
        const char *machine = NULL;
        int code = text ? app_sweep_one_offs(app) ?: start_dependencies(run) : app_out_of_memory(app);

        if (code != 0)
                return code;
        code = app_put_unit(app, run->unit.text, text, UNIT_LAUNCHED);
        if (code != 0)
                return code;
        code = await_container(run, &machine) ?: app_engine_open(app, machine, &engine) ?: create_again(run, engine);
        if (code == 0 && run->is_server)
                ui_remark(app->ui,
                          "This container runs the database of %s, so that service cannot start until it has ended.\n",
                          run->service);
        app_unlock(app);
        code = code
                       ?: containers_follow(&(ContainersGroup){.program = app->ui->program, .docker = engine},
                                            run->container.text, true, true, NULL);
        return app_remove_one_off(app, engine, run->unit.text) ?: code;
}

int app_verb_run(void *group, VerbCall *call) {
        _cleanup_(one_off_deinit) OneOff run = {0};
        bool unused;
        const Option options[] = {
                {"entrypoint", 0, OPTION_STRING, "PROGRAM", NULL, "replace the image's entry point", &run.entrypoint,
                 NULL},
                {"no-deps", 0, OPTION_SWITCH, NULL, NULL, "do not start the services that it depends on",
                 &run.no_dependencies, NULL},
                {"rm", 0, OPTION_SWITCH, NULL, NULL, NULL, &unused, NULL}, /* it is always removed */
                {0},
        };
        const App *app = &run.command.app;

        if (!app_command_read(&run.command, group, call, options))
                return call->exit_code;
        run.service = call->arguments.items[1];
        run.version = version_service(app->state.current, run.service) ? app->state.current : app->state.pending;
        run.record = version_service(run.version, run.service);
        if (starts_server(&run, NULL) &&
            app_check_one_off_server(&run.command.app, run.version, run.record, &run.is_server) != 0)
                return CLI_FAILED;
        random_secret(&run.number, sizeof(run.number));
        run.number = APP_REPLICAS_MAX + 1 + run.number % (NUMBER_MAX - APP_REPLICAS_MAX - 1);
        run.unit = app_unit_name(app->name, run.service, run.number, "service");
        run.container = app_container_name(app->name, run.service, run.number);
        return run_one_off(&run);
}
