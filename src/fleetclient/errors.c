/*
 * Recognizes an endpoint that is not fleet's API, such as the store's port. "Not found" is an ordinary answer of fleet,
 * so any other server would pass for an empty cluster.
 */
#include "cli/fleet/fleet.h"

enum { EXCERPT_MAX = 60 };

bool fleet_answer_is_foreign(const JsonAnswer *answer) {
        const json_t *code = json_object_get(json_object_get(answer->json, "error"), "code");

        if (answer->status >= 500) /* a proxy in front of fleet, and its own words are the best explanation */
                return false;
        if (answer->status >= 300)
                return json_integer_value(code) != answer->status && answer->status != 401 && answer->status != 403 &&
                       answer->status != 413;
        return answer->status != 201 && answer->status != 204 && !json_is_object(answer->json);
}

int fleet_complain_foreign(const FleetGroup *group, const JsonAnswer *answer) {
        const char *body = answer->body ?: "";
        int length = 0;

        while (length < EXCERPT_MAX && body[length] >= ' ' && body[length] <= '~')
                length++;
        fleet_complain(group,
                       "%s is not the API of fleet: it answers with HTTP status %u%s%.*s%s. Is it the address of the "
                       "store, or of another server? The API is at " FLEET_ENDPOINT_DEFAULT " on each machine; reach "
                       "it with --tunnel HOST, or at the https:// address of faering-fleet --listen",
                       group->endpoint_text ?: FLEET_ENDPOINT_DEFAULT, answer->status, length ? " and \"" : "", length,
                       body, length ? "\"" : "");
        return CLI_FAILED;
}
