/* "faering app exec": a command in the container of an instance, on whichever machine that runs. */
#include <assert.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "cli/app/change.h"
#include "cli/app/command.h"
#include "cli/app/list.h"
#include "cli/app/naming.h"
#include "cli/app/verbs.h"
#include "cli/containers/containers.h"
#include "client/fleet/names.h"

enum { OWN_OPTIONS_MAX = 4 };

void app_command_deinit(AppCommand *command) {
        app_deinit(&command->app);
        string_list_deinit(&command->environment);
        free(command->user);
        free(command->directory);
}

/* Reads the options behind the word at *at, and moves that to the next word. There are no options after "--". */
static bool skip_options(VerbCall *call, const Option *options, int *at, bool *has_ended) {
        VerbCall part;
        bool is_read;

        if (*has_ended || *at == call->argc) {
                *at = min_of(*at + 1, call->argc);
                return true;
        }
        part = verb_call(call->verb, call->program, call->argc - *at, call->argv + *at);
        is_read = verb_read_options(&part, options);
        *at = call->argc - (int)part.arguments.length;
        *has_ended = str_equals(call->argv[*at - 1], "--");
        call->exit_code = part.exit_code;
        string_list_deinit(&part.arguments);
        return is_read;
}

/* Keeps the first `kept` arguments, and appends the words from `from` up to `to`. */
static bool set_arguments(VerbCall *call, size_t kept, int from, int to) {
        const StringList more = {.items = call->argv + from, .length = (size_t)(min_of(to, call->argc) - from)};
        _cleanup_string_list_ StringList all = {0};

        if (string_list_add_all(&all, &(StringList){.items = call->arguments.items,
                                                    .length = min_of(kept, call->arguments.length)}) < 0 ||
            string_list_add_all(&all, &more) < 0) {
                call->exit_code = cli_fail(call->program, "out of memory");
                return false;
        }
        string_list_swap(&all, &call->arguments);
        return true;
}

/*
 * Options may stand anywhere before the command, whose own begin at its first word or after "--". The second word is
 * that of the command already if the application is not named.
 */
static bool read_words(FleetGroup *group, VerbCall *call, const Option *options) {
        bool has_ended = false;
        size_t count;
        int at = 0;

        if (!skip_options(call, options, &at, &has_ended) || !set_arguments(call, 0, at, at + 1) ||
            !skip_options(call, options, &at, &has_ended) || !set_arguments(call, 1, at, call->argc))
                return false;
        count = call->arguments.length;
        if (!app_complete_arguments(group, call, (AppUse){.then = APP_THEN_COMMAND, .changes = true}))
                return false;
        if (call->arguments.length > count)
                return true;
        if (!skip_options(call, options, &at, &has_ended) || !set_arguments(call, 2, at, call->argc))
                return false;
        return verb_check_arguments(call);
}

static int open_service(App *app, FleetGroup *group, const VerbCall *call) {
        const char *service = call->arguments.items[1];
        const int code = app_open_in(app, group, call->arguments.items[0], str_equals(call->verb->name, "run"));

        if (code != 0 || version_service(app->state.current, service))
                return code;
        return app_check_service(app, application_latest(&app->state), service);
}

bool app_command_read(AppCommand *command, FleetGroup *group, VerbCall *call, const Option *own) {
        bool no_tty = false, unused;
        Option options[7 + OWN_OPTIONS_MAX] = {
                {"env", 'e', OPTION_LIST, "NAME=VALUE", NULL, "set an environment variable", &command->environment,
                 NULL},
                {"user", 'u', OPTION_STRING, "USER[:GROUP]", NULL, "user to run as", &command->user, NULL},
                {"workdir", 'w', OPTION_STRING, "DIR", NULL, "working directory", &command->directory, NULL},
                {"tty", 't', OPTION_SWITCH, NULL, NULL, "allocate a terminal (default: if this command has one)",
                 &command->tty, NULL},
                {"no-tty", 'T', OPTION_SWITCH, NULL, NULL, "do not allocate a terminal", &no_tty, NULL},
                {"interactive", 'i', OPTION_SWITCH, NULL, NULL, NULL, &unused,
                 NULL}, /* standard input is always passed on */
        };

        for (size_t i = 0; own[i].name; i++) {
                assert(i < OWN_OPTIONS_MAX);
                options[6 + i] = own[i];
        }
        command->tty = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
        if (!read_words(group, call, options))
                return false;
        command->tty &= !no_tty;
        command->arguments = &call->arguments;
        call->exit_code = open_service(&command->app, group, call);
        return call->exit_code == 0;
}

/* With the number 0, it takes the first instance that runs. */
static const Instance *find_running(const App *app, const char *service, unsigned number, const json_t *running) {
        for (unsigned i = max_of(number, 1U); number == 0 || i == number; i++) {
                const Instance *instance = application_instance(&app->state, service, i);
                const UnitVerdict verdict = app_judge_instance(app, instance, running);

                if (!instance->exists)
                        break;
                if (verdict_is_running(&verdict))
                        return instance;
        }
        return NULL;
}

/* The engines are asked only if fleet knows of none. NULL after saying why. */
static const Instance *find_instance(App *app, const char *service, uint64_t given) {
        const unsigned number = (unsigned)min_of(given, (uint64_t)APP_REPLICAS_MAX + 1);
        const Instance *found = find_running(app, service, number, NULL);
        const Instance *first = application_instance(&app->state, service, max_of(number, 1U));
        json_auto_t *running = found ? NULL : app_running_containers(app);
        const InstanceWords words = app_describe_instance(app, first, NULL);

        found = found ? found : find_running(app, service, number, running);
        if (found)
                return found;
        if (!first->exists)
                ui_complain(app->ui, "%s has no instance %u; \"faering app ps %s\" lists all", service,
                            max_of(number, 1U), app->name);
        else
                ui_complain(app->ui,
                            "%s does not run: it is %s%s%s. \"faering app run\" starts a container for one command",
                            service, app_state_name(words.state), *words.why ? ", " : "", words.why);
        return NULL;
}

/* The instances of a global service all have the number 1, so only their machines tell them apart. NULL after saying why. */
static const Instance *find_on_machine(App *app, const char *service, const char *machine) {
        json_auto_t *running = app_running_containers(app);

        instances_foreach (&app->state.instances, instance) {
                const UnitVerdict verdict = app_judge_instance(app, instance, running);

                if (str_equals(instance->service.text, service) && !instance->is_one_off && !instance->is_timer &&
                    verdict_is_running(&verdict) &&
                    (str_equals(fleet_machine_label(instance->machine).text, machine) ||
                     str_equals(instance->machine, machine)))
                        return instance;
        }
        ui_complain(app->ui, "%s does not run on %s; \"faering app ps %s\" lists its machines", service, machine,
                    app->name);
        return NULL;
}

static int list_words(const AppCommand *command, unsigned number, StringList *words) {
        const StringList *arguments = command->arguments;
        int r = string_list_add(words, "exec") ?: string_list_add(words, command->tty ? "-it" : "-i");

        if (r == 0 && command->user)
                r = string_list_take(words, str_printf("--user=%s", command->user));
        if (r == 0 && command->directory)
                r = string_list_take(words, str_printf("--workdir=%s", command->directory));
        for (size_t i = 0; r == 0 && i < command->environment.length; i++)
                r = string_list_take(words, str_printf("--env=%s", command->environment.items[i]));
        if (r < 0)
                return r;
        r = string_list_add(words, app_container_name(command->app.name, arguments->items[1], number).text);
        if (r < 0)
                return r;
        return string_list_add_all(words,
                                   &(StringList){.items = arguments->items + 2, .length = arguments->length - 2});
}

int app_verb_exec(void *group, VerbCall *call) {
        _cleanup_free_ char *machine = NULL;
        uint64_t number = 0;
        const Option options[] = {
                {"instance", 0, OPTION_U64, "N", NULL, "which instance (default: the first that runs)", &number, NULL},
                {"machine", 0, OPTION_STRING, "NAME", NULL, "the instance on this machine", &machine, NULL},
                {"index", 0, OPTION_U64, "N", NULL, NULL, &number, NULL},
                {0},
        };
        _cleanup_app_command_ AppCommand command = {0};
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_string_list_ StringList words = {0};
        const Instance *instance;
        int code;

        if (!app_command_read(&command, group, call, options))
                return call->exit_code;
        if (machine && number > 0)
                return fleet_refuse(group, "give --instance or --machine, but not both");
        instance = machine ? find_on_machine(&command.app, call->arguments.items[1], machine)
                           : find_instance(&command.app, call->arguments.items[1], number);
        if (!instance)
                return CLI_FAILED;
        if (list_words(&command, instance->number, &words) < 0)
                return app_out_of_memory(&command.app);
        code = app_engine_open(&command.app, instance->machine, &engine);
        if (code != 0)
                return code;
        return containers_run_verb(command.app.ui->program, engine, &words);
}
