/* Reads the options. The hidden --feed is for the commands that the dashboard itself runs. */
#include "cli/dashboard/dashboard.h"

#include "cli/dashboard/place.h"
#include "monitoring/dashboard/feed.h"

static int run(void *userdata, VerbCall *call) {
        const char *program = userdata;
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};
        _cleanup_(place_deinit) Place place = {.group = &group};
        _cleanup_free_ char *feed = NULL;
        const Ui ui = cli_ui("faering");
        uint64_t port = 0;
        const Option options[] = {
                {"read-only", 0, OPTION_SWITCH, NULL, NULL, "allow no actions", &place.base.is_read_only, NULL},
                {"port", 0, OPTION_U64, "N", NULL, "listen on this port of 127.0.0.1 (default: a free one)", &port,
                 NULL},
                {"dir", 0, OPTION_STRING, "DIR", "FAERING_LOCAL_DIR",
                 "directory of local machines, which are shown if they run", &place.directory, NULL},
                FLEET_SSH_OPTIONS(group.ssh, false),
                {"feed", 0, OPTION_STRING, "NAME", NULL, NULL, &feed, NULL},
                {0},
        };
        int code = fleet_group_init(&group, program);

        if (code != 0)
                return code;
        call->more_options = "\"faering help connecting\" lists the options for connecting by SSH.";
        if (!verb_read_options(call, options) || (!feed && !verb_check_arguments(call)))
                return call->exit_code;
        if (feed && str_equals(feed, "cluster"))
                return feed_cluster(&ui);
        if (feed && str_equals(feed, "facts"))
                return feed_facts(&ui);
        if (feed && str_equals(feed, "usage"))
                return feed_usage(&ui, &call->arguments);
        if (feed)
                cli_complain(program, "this release has no feed \"%s\"; use the same release on both computers", feed);
        else if (port > UINT16_MAX)
                cli_complain(program, "--port must be a number up to %u", UINT16_MAX);
        else
                return place_open(&place)
                               ?: dashboard_serve(&group.client.loop, &place.base, &group.ui, (uint16_t)port);
        return CLI_USAGE;
}

int dashboard_main(const char *program, int argc, char **argv) {
        static const Verb verb = {
                "dashboard", "", "show the cluster in a browser on this computer", run, "dashboard --read-only", 0};

        return verb_run(verb_call(&verb, "faering", argc, argv), (void *)(uintptr_t)program);
}
