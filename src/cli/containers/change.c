/* start, stop, restart, kill, rm, rename, wait: what is done to containers that are there. */
#include "base/unit-clients.h"
#include "cli/containers/containers.h"
#include "cli/containers/times.h"
#include "cli/containers/without-engine.h"

/* While a unit stops and the engine is away, stops the containers directly. Returns whether that was done to all. */
static bool stop_for_unit(ContainersGroup *group, const StringList *names, const char *signal, const char *seconds) {
        bool all = true;

        if (!containers_must_stop_without_engine(group))
                return false;
        for (size_t i = 0; i < names->length; i++)
                all &= containers_stop_without_engine(group, names->items[i], signal, seconds);
        return all;
}

static int print_names(const StringList *names) {
        for (size_t i = 0; i < names->length; i++)
                printf("%s\n", names->items[i]);
        return CLI_OK;
}

int containers_verb_stop_or_restart(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *signal = NULL, *action = NULL, *time = NULL;
        Option options[] = {
                {"time", 't', OPTION_STRING, "SECONDS", NULL,
                 "seconds to wait before killing it (default: 10; -1: no limit)", &time, NULL},
                {"timeout", 0, OPTION_STRING, "SECONDS", NULL, NULL, &time, NULL},
                {"signal", 's', OPTION_STRING, "SIGNAL", NULL, "signal to send first (default: the image's, or TERM)",
                 &signal, NULL},
                {0},
        };
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        containers_adapt_times(options, containers_is_docker(group));
        if (!verb_read(call, options))
                return call->exit_code;
        if (str_equals(call->verb->name, "stop") && stop_for_unit(group, &call->arguments, signal, time))
                return print_names(&call->arguments);
        (void)buffer_printf(&target, "/%s?", call->verb->name);
        if (getenv("SERVICE_RESULT"))
                (void)buffer_append_string(&target, UNIT_CLIENT_OWN_STOP "=1&");
        if (time)
                (void)buffer_printf(&target, "t=%s&", time);
        if (signal)
                (void)buffer_printf(&target, "signal=%s", signal);
        action = buffer_steal_string(&target, NULL);
        return action ? containers_each(group, &call->arguments, "POST", "containers", action) : CLI_FAILED;
}

int containers_verb_kill(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *signal = NULL, *action = NULL;
        const Option options[] = {
                {"signal", 's', OPTION_STRING, "SIGNAL", NULL, "signal to send (default: KILL)", &signal, NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if (!signal && stop_for_unit(group, &call->arguments, "KILL", NULL)) /* another signal need not mean an end */
                return print_names(&call->arguments);
        action = str_printf("/kill?signal=%s", signal ?: "KILL");
        return action ? containers_each(group, &call->arguments, "POST", "containers", action) : CLI_FAILED;
}

int containers_verb_rm(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool force = false, volumes = false, link = false;
        const Option options[] = {
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "also remove running containers", &force, NULL},
                {"volumes", 'v', OPTION_SWITCH, NULL, NULL, "also remove their anonymous volumes", &volumes, NULL},
                {"link", 'l', OPTION_SWITCH, NULL, NULL, NULL, &link, NULL},
                {0},
        };
        _cleanup_free_ char *action = NULL;

        if (!verb_read(call, options))
                return call->exit_code;
        if (force && !link) /* only the engine can remove them, so the request still follows */
                (void)stop_for_unit(group, &call->arguments, "KILL", NULL);
        group->absent_is_fine = force;
        action = str_printf("?force=%d&v=%d%s", force, volumes, link ? "&link=1" : "");
        return action ? containers_each(group, &call->arguments, "DELETE", "containers", action) : CLI_FAILED;
}

int containers_verb_rename(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        _cleanup_free_ char *action = NULL, *target = NULL;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        if (url_encode(&name, URL_SEGMENT, slice_from(call->arguments.items[1])) < 0)
                return CLI_FAILED;
        action = str_printf("/rename?name=%s", buffer_string(&name) ?: "");
        target = action ? docker_target("containers", call->arguments.items[0], action) : NULL;
        code = target ? docker_request(group->docker, "POST", target, NULL, &answer) : CLI_FAILED;
        if (code != CLI_OK)
                cli_complain(group->program, "failed to rename container named %s", call->arguments.items[0]);
        return code;
}

int containers_verb_wait(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        int failed = CLI_OK;

        if (!verb_read(call, NULL))
                return call->exit_code;
        for (size_t i = 0; i < call->arguments.length; i++) {
                _cleanup_free_ char *target = docker_target("containers", call->arguments.items[i], "/wait");
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (!target || docker_request(group->docker, "POST", target, NULL, &answer) != 0)
                        failed = CLI_FAILED;
                else
                        printf("%lld\n", (long long)json_integer_value(json_object_get(answer.json, "StatusCode")));
                (void)fflush(stdout);
        }
        return failed;
}

static int start_all(ContainersGroup *group, const StringList *names) {
        _cleanup_buffer_ Buffer failed = BUFFER_INIT;
        int code = CLI_OK;

        for (size_t i = 0; i < names->length; i++) {
                const StringList one = {.items = &names->items[i], .length = 1};

                if (containers_each(group, &one, "POST", "containers", "/start") == CLI_OK)
                        continue;
                (void)buffer_printf(&failed, "%s%s", code == CLI_OK ? "" : ", ", names->items[i]);
                code = CLI_FAILED;
        }
        if (code != CLI_OK)
                cli_complain(group->program, "failed to start containers: %s", buffer_string(&failed) ?: "");
        return code;
}

int containers_verb_start(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool attach = false, interactive = false;
        _cleanup_free_ char *keys = NULL;
        const Option options[] = {
                {"attach", 'a', OPTION_SWITCH, NULL, NULL, "attach to its output until it exits", &attach, NULL},
                {"interactive", 'i', OPTION_SWITCH, NULL, NULL, "pass on standard input", &interactive, NULL},
                {"detach-keys", 0, OPTION_STRING, "KEYS", NULL, "keys that detach (default: ctrl-p,ctrl-q)", &keys,
                 NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if ((attach || interactive) && call->arguments.length != 1) {
                cli_complain(group->program, "you cannot start and attach multiple containers at once");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        if (attach || interactive)
                return containers_follow(group, call->arguments.items[0], true, interactive, keys);
        return start_all(group, &call->arguments);
}
