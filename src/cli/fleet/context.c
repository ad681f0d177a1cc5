/* Points a FleetGroup at a voter of the selected context. */
#include "cli/fleet/context.h"

#include <errno.h>

#include "cli/context/verbs.h"
#include "context/saved.h"

int fleet_follow_context(FleetGroup *group, const Verb *verb, int argc, char **argv) {
        const bool has_endpoint = group->endpoint_text || (group->ssh.tunnel && *group->ssh.tunnel);
        Error error = ERROR_NONE;
        Context *context;
        int r;

        /* of ssh's words only the first is surely its own */
        if (context_asks_for_help(str_equals(verb->name, "ssh") ? min_of(argc, 2) : argc, argv))
                return CLI_OK;
        r = context_point(CONTEXT_FLEET, has_endpoint, &group->tls, &group->endpoint_text, &error);
        if (r == -EHOSTUNREACH && str_equals(verb->name, "lint")) {
                fleet_complain(group, "checking the files without the cluster: %s", error.text);
                group->endpoint_text = strdup("unix:///dev/null"); /* and not this machine's fleet, either */
                return group->endpoint_text ? CLI_OK : CLI_FAILED;
        }
        if (r == 0)
                return CLI_OK;
        if (r < 0 || context_selected(&context, &error) < 0 || option_default(&group->ssh.user, context->user) < 0) {
                fleet_complain(group, "%s", *error.text ? error.text : "out of memory");
                return r == -EINVAL ? CLI_USAGE : CLI_FAILED;
        }
        http_client_set_server_name(group->http, AUTHORITY_VOTER_HOST);
        group->has_context = true;
        return CLI_OK;
}

bool fleet_reach_again(FleetGroup *group) {
        _cleanup_(tls_files_deinit) TlsFiles same_files = {0};
        _cleanup_free_ char *url = NULL;
        Error error = ERROR_NONE;

        if (!group->has_context || context_point(CONTEXT_FLEET, false, &same_files, &url, &error) <= 0 ||
            str_equals(url, group->endpoint_text) || url_parse(url, 0, &group->endpoint, &error) < 0)
                return false;
        free(group->endpoint_text);
        group->endpoint_text = take_ptr(url);
        return true;
}
