/* Wraps a command so that it reaches the chosen cluster, whichever context is selected later. */
#include "cli/dashboard/place.h"

#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "cli/local/local.h"
#include "client/context/context.h"
#include "monitoring/status/daemons.h"
#include "os/caller.h"

static bool has_tunnel(const Place *place) {
        return place->group->ssh.tunnel && *place->group->ssh.tunnel;
}

static int ask_local_machines(const Place *place, json_t **ret, Error *error) {
        MachineGroup group = {.program = place->group->program};
        JsonRequest call = {0};
        int r = uv_loop_init(&group.loop);

        if (r < 0)
                return r;
        group.directory = strdup(place->directory);
        r = group.directory && machine_open(&group, false) == 0
                    ? machine_ask(&group, "GET", "machines", (Slice){0}, &call)
                    : -ENOMEM;
        if (r < 0)
                (void)error_set(error, r, "the local machines do not answer: %s", call.error.text);
        *ret = take_ptr(call.json);
        json_request_deinit(&call);
        machine_group_deinit(&group);
        return r;
}

static int choose_local_machine(Place *place, Error *error) {
        json_auto_t *answer = NULL;
        const json_t *machine;
        size_t i;
        int r = ask_local_machines(place, &answer, error);

        if (r < 0)
                return r;
        if (str_equals(json_text(machine_in(answer, place->machine), "power"), "on"))
                return 0;
        json_array_foreach (json_object_get(answer, "machines"), i, machine)
                if (str_equals(json_text(machine, "power"), "on")) {
                        (void)snprintf(place->machine, sizeof(place->machine), "%s", json_text(machine, "name"));
                        return 0;
                }
        return error_set(error, -EHOSTDOWN, "all local machines are off; \"faering local up m1\" powers one on");
}

static int choose_here(Place *place, Error *error) {
        _cleanup_free_ char *directory = take_ptr(place->directory);
        json_auto_t *daemons = NULL;

        if (machine_daemon_runs(directory)) {
                if (geteuid() != 0)
                        return error_set(error, -EPERM, "only root can enter the local machines; run it with sudo");
                place->directory = realpath(directory ?: MACHINES_DIRECTORY_DEFAULT, NULL);
                return place->directory ? choose_local_machine(place, error)
                                        : error_set_errno(error, -errno, "cannot find the local machines");
        }
        if (directory)
                return error_set(error, -ENOENT, "no local machines run in %s; \"faering local up\" creates them",
                                 directory);
        daemons = daemons_look();
        if (json_flag(json_object_get(daemons, "fleet"), "wanted"))
                return 0;
        return error_set(error, -ENOENT,
                         "there is no cluster here that you may look at. Run this as root or in the group faering on "
                         "a machine of the cluster, or with sudo for local machines. On another computer, use "
                         "\"faering context add\" or --tunnel");
}

static int choose(Place *place, Error *error) {
        Context *context = NULL;
        int r;

        if (*(getenv("FLEETCTL_ENDPOINT") ?: ""))
                return error_set(error, -EINVAL,
                                 "FLEETCTL_ENDPOINT is set, but the dashboard needs more than fleet's API; unset it, "
                                 "and use a context or --tunnel");
        if (has_tunnel(place)) /* context_point() only refuses a --context here */
                r = context_point(CONTEXT_FLEET, true, &place->group->client.tls, &place->group->client.endpoint_text,
                                  error)
                            ?: fleet_client_connect(&place->group->client, error);
        else
                r = context_selected(&context, error);
        if (r < 0)
                return r;
        if (!has_tunnel(place) && !context)
                return choose_here(place, error);
        if (place->directory)
                fleet_complain(place->group, "the local machines in %s are not shown, because a %s is chosen",
                               place->directory, context ? "context" : "tunnel");
        free(take_ptr(place->directory));
        if (context) {
                place->context = context_name(context);
                place->base.is_read_only |= context_is_read_only(context);
        }
        return 0;
}

static void append_word(Buffer *to, const char *before, const char *word) {
        (void)buffer_append_string(to, before);
        (void)shell_quote_if_needed(word, to);
}

static int add_all(StringList *list, const char *const *words) {
        for (; *words; words++)
                if (string_list_add(list, *words) < 0)
                        return -ENOMEM;
        return 0;
}

static int make_command(DashboardPlace *base, const StringList *words, StringList *command, Error *error) {
        Place *place = container_of(base, Place, base);
        const char *const self[] = {"faering", "--context", place->context ?: CONTEXT_DEFAULT, NULL};
        const char *const enter[] = {"local", "exec", "--dir", place->directory, place->machine, "--", NULL};
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        int r;

        if (has_tunnel(place)) {
                (void)buffer_append_string(&script, "cd / && exec faering --context " CONTEXT_DEFAULT);
                for (size_t i = 0; i < words->length; i++)
                        append_word(&script, " ", words->items[i]);
                return fleet_tunnel_login(place->group, command)
                               ?: string_list_take(command, buffer_steal_string(&script, NULL));
        }
        if (place->directory) {
                r = choose_local_machine(place, error) ?: add_all(command, self) ?: add_all(command, enter);
                if (r < 0)
                        return r;
        }
        return add_all(command, self) ?: string_list_add_all(command, words);
}

/* Through the script, commands run on this machine, but the user knows it as a context. NULL: none. */
static const char *context_of_user(const Place *place) {
        const Caller *caller = caller_get();

        return caller && *caller->context ? caller->context : place->context;
}

static void show_command(const DashboardPlace *base, const StringList *words, Buffer *to) {
        const Place *place = container_of(base, Place, base);
        const char *context = context_of_user(place);

        (void)buffer_append_string(to, "faering");
        if (context)
                append_word(to, " --context ", context);
        if (place->directory) {
                (void)buffer_append_string(to, " local exec");
                if (!str_equals(place->directory, MACHINES_DIRECTORY_DEFAULT))
                        append_word(to, " --dir ", place->directory);
                (void)buffer_printf(to, " %s -- faering", place->machine);
        }
        append_word(to, " ", words->items[0]);
        if (has_tunnel(place))
                append_word(to, " --tunnel ", place->group->ssh.tunnel);
        if (has_tunnel(place) && place->group->ssh.user)
                append_word(to, " --ssh-username ", place->group->ssh.user);
        for (size_t i = 1; i < words->length; i++)
                append_word(to, " ", words->items[i]);
}

static json_t *describe(const DashboardPlace *base) {
        const Place *place = container_of(base, Place, base);
        const char *context = context_of_user(place);
        json_auto_t *local = NULL;

        if (place->directory) /* without an answer, links merely do not follow the forwarded ports */
                (void)ask_local_machines(place, &local, NULL);
        return json_pack("{s:o, s:b, s:O*}", "place",
                         has_tunnel(place) ? json_sprintf("through %s", place->group->ssh.tunnel)
                         : context         ? json_sprintf("context %s", context)
                                           : json_string(place->directory ? "local machines" : "this machine"),
                         "readOnly", place->base.is_read_only, "forwards", json_object_get(local, "forwards"));
}

int place_open(Place *place) {
        Error error = {"out of memory"};
        const int r = choose(place, &error);

        place->base.make_command = make_command;
        place->base.show_command = show_command;
        place->base.describe = describe;
        if (r >= 0)
                return fleet_tunnel_open(place->group);
        fleet_complain(place->group, "%s", error.text);
        return r == -EINVAL ? CLI_USAGE : CLI_FAILED;
}

void place_deinit(Place *place) {
        fleet_tunnel_close(place->group);
        free(place->directory);
}
