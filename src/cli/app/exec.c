/* "faering app exec": a command in the container of an instance, on whichever machine that runs. */
#include <assert.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/json.h"
#include "cli/app/command.h"
#include "cli/app/rollout.h"
#include "cli/app/verbs.h"
#include "cli/containers/containers.h"

enum { OWN_OPTIONS_MAX = 4 };

void app_command_deinit(AppCommand *command) {
        app_deinit(&command->app);
        string_list_deinit(&command->arguments);
        string_list_deinit(&command->environment);
        free(command->user);
        free(command->directory);
}

/* Options may stand anywhere before the command, whose own begin at its first word or after "--". */
static int read_words(AppCommand *command, FleetGroup *group, const Verb *verb, const Option *options, int argc,
                      char **argv) {
        int at = 0, code;

        for (size_t round = 0; round < 3; round++) {
                _cleanup_string_list_ StringList rest = {0};

                if (verb_parse(verb, group->program, options, OPTIONS_STOP_AT_ARGUMENT, argc - at, argv + at, &rest,
                               &code) < 0)
                        return code == CLI_OK ? -1 : code;
                at = argc - (int)rest.length;
                if (rest.length == 0)
                        break;
                if (round == 2 || str_equals(argv[at - 1], "--"))
                        return string_list_add_all(&command->arguments, &rest) < 0 ? CLI_FAILED : 0;
                if (string_list_add(&command->arguments, argv[at]) < 0)
                        return CLI_FAILED;
        }
        return 0;
}

int app_command_read(AppCommand *command, FleetGroup *group, const char *verb, const Option *own, int argc,
                     char **argv) {
        const bool is_run = str_equals(verb, "run");
        const Verb *row = verb_find(app_verbs, verb, false);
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
        int code;

        for (size_t i = 0; own[i].name; i++) {
                assert(i < OWN_OPTIONS_MAX);
                options[6 + i] = own[i];
        }
        command->tty = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
        code = read_words(command, group, row, options, argc, argv);
        command->tty &= !no_tty;
        if (code == 0 && command->arguments.length < (is_run ? 2 : 3)) {
                fleet_complain(group, "%s takes %s, as in \"%s %s\"", verb, row->arguments, group->program,
                               row->example);
                return CLI_USAGE;
        }
        code = code ?: app_open_in(&command->app, group, command->arguments.items[0], is_run);
        if (code != 0 || app_service(command->app.current, command->arguments.items[1]))
                return code;
        return app_check_service(&command->app, app_latest(&command->app), command->arguments.items[1]);
}

/* Without a number, it takes the first instance that runs. */
static const json_t *find_running(const App *app, const char *service, unsigned first, uint64_t *number,
                                  const json_t *running) {
        for (unsigned i = first; *number == 0 || i == first; i++) {
                const json_t *entry = json_object_get(app->units, app_unit_name(app->name, service, i, "service").text);
                const InstanceState state = app_judge_instance(app, service, i, running).state;

                if (!entry)
                        break;
                if (state >= INSTANCE_STARTING && state <= INSTANCE_UNHEALTHY) {
                        *number = i;
                        return entry;
                }
        }
        return NULL;
}

/* The engines are asked only if fleet knows of none. NULL after saying why. */
static const json_t *find_instance(App *app, const char *service, uint64_t *number) {
        const unsigned first = (unsigned)min_of(*number ?: 1, (uint64_t)APP_REPLICAS_MAX + 1);
        const Instance instance = app_judge_instance(app, service, first, NULL);
        const json_t *entry = find_running(app, service, first, number, NULL);
        json_auto_t *running = NULL;

        if (entry)
                return entry;
        running = app_running_containers(app);
        entry = find_running(app, service, first, number, running);
        if (entry)
                return entry;
        if (!json_object_get(app->units, app_unit_name(app->name, service, first, "service").text))
                ui_complain(app->ui, "%s has no instance %u; \"faering app ps %s\" lists all", service, first,
                            app->name);
        else
                ui_complain(app->ui,
                            "%s does not run: it is %s%s%s. \"faering app run\" starts a container for one command",
                            service, instance_state_name(instance.state), *instance.why ? ", " : "", instance.why);
        return NULL;
}

static int list_words(const AppCommand *command, unsigned number, StringList *words) {
        const StringList *arguments = &command->arguments;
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
        uint64_t number = 0;
        const Option options[] = {
                {"instance", 0, OPTION_U64, "N", NULL, "which instance (default: the first that runs)", &number, NULL},
                {"index", 0, OPTION_U64, "N", NULL, NULL, &number, NULL},
                {0},
        };
        _cleanup_app_command_ AppCommand command = {0};
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_string_list_ StringList words = {0};
        const json_t *entry;
        int code = app_command_read(&command, group, "exec", options, call->argc, call->argv);

        if (code != 0)
                return max_of(code, 0);
        entry = find_instance(&command.app, command.arguments.items[1], &number);
        if (!entry)
                return CLI_FAILED;
        if (list_words(&command, (unsigned)number, &words) < 0)
                return app_out_of_memory(&command.app);
        code = app_engine_open(&command.app, json_text(entry, "machine"), &engine);
        if (code != 0)
                return code;
        return containers_run_verb(command.app.ui->program, engine, &words);
}
