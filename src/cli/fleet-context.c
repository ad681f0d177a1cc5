/* Points a FleetGroup at a voter of the selected context. */
#include "cli/fleet-context.h"

#include <errno.h>

#include "cli/refuse-context.h"
#include "client/context/saved.h"

int fleet_follow_context(FleetGroup *group, const Verb *verb, int argc, char **argv) {
        Error error = ERROR_NONE;
        Context *context;
        int r;

        /* of a verb that passes on a command, such as "df -h", only the first word is surely its own */
        if (context_asks_for_help(verb->flags & VERB_PASSES_REST ? min_of(argc, 2) : argc, argv))
                return CLI_OK;
        r = fleet_client_follow_context(&group->client, &error);
        if (r == -EHOSTUNREACH && str_equals(verb->name, "lint")) {
                fleet_complain(group, "checking the files without the cluster: %s", error.text);
                group->client.endpoint_text = strdup("unix:///dev/null"); /* and not this machine's fleet, either */
                return group->client.endpoint_text ? CLI_OK : CLI_FAILED;
        }
        if (r == 0)
                return CLI_OK;
        if (r < 0 || context_selected(&context, &error) < 0 || option_default(&group->ssh.user, context->user) < 0) {
                fleet_complain(group, "%s", *error.text ? error.text : "out of memory");
                return r == -EINVAL ? CLI_USAGE : CLI_FAILED;
        }
        return CLI_OK;
}
