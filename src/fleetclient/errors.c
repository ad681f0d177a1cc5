/* Turns what went wrong with a request into a code and a sentence. */
#include "fleetclient/errors.h"

#include "base/json.h"
#include "fleetclient/client.h"

enum { EXCERPT_MAX = 60 };

const char *fleet_answer_message(const JsonAnswer *answer) {
        return json_text(json_object_get(answer->json, "error"), "message");
}

/* "Not found" is an ordinary answer of fleet, so any other server, such as the store, would pass for an empty cluster. */
bool fleet_answer_is_foreign(const JsonAnswer *answer) {
        const json_t *code = json_object_get(json_object_get(answer->json, "error"), "code");

        if (answer->status >= 500) /* a proxy in front of fleet, and its own words are the best explanation */
                return false;
        if (answer->status >= 300)
                return json_integer_value(code) != answer->status && answer->status != 401 && answer->status != 403 &&
                       answer->status != 413;
        return answer->status != 201 && answer->status != 204 && !json_is_object(answer->json);
}

int fleet_error_foreign(const FleetClient *client, const JsonAnswer *answer, Error *error) {
        const char *body = answer->body ?: "";
        int length = 0;

        while (length < EXCERPT_MAX && body[length] >= ' ' && body[length] <= '~')
                length++;
        return error_set(error, FLEET_FOREIGN,
                         "%s is not the API of fleet: it answers with HTTP status %u%s%.*s%s. Is it the address of the "
                         "store, or of another server? The API is at " FLEET_ENDPOINT_DEFAULT " on each machine; reach "
                         "it with --tunnel HOST, or at the https:// address of faering-fleet --listen",
                         client->endpoint_text ?: FLEET_ENDPOINT_DEFAULT, answer->status, length ? " and \"" : "",
                         length, body, length ? "\"" : "");
}

int fleet_error_unanswered(const FleetClient *client, int r, const Error *reason, Error *error) {
        const char *advice = "Is faering-fleet running? --endpoint selects another address";

        if (r == -ENOMEM)
                return error_set(error, r, "out of memory");
        if (r == -EACCES)
                advice = "Only root and members of the group faering may use this socket";
        else if (r == -ETIMEDOUT)
                advice = "Is faering-fleet running, and does it reach the store? --request-timeout sets the time limit";
        else if (client->is_tunnelled)
                advice = "Is faering-fleet running on the other machine, and is your user there root or in the group "
                         "faering?";
        return error_set(error, FLEET_UNREACHABLE, "cannot reach faering-fleet: %s. %s", reason->text, advice);
}

/* The API keeps the sentences of fleet 1.0, and only fleetctl passes them on. */
static int explain_refusal(const JsonAnswer *answer, Error *error) {
        static const char refusal[] = "cannot write to the store: 110: The request requires user authentication (";
        const char *message = fleet_answer_message(answer), *body = answer->json ? "" : answer->body ?: "";
        const char *cause = str_starts_with(message, refusal) ? message + strlen(refusal) : "";

        if (str_equals(message, "fleet server unable to communicate with etcd"))
                return error_set(
                        error, FLEET_NO_STORE,
                        "fleet is not in touch with the store: the cluster has no majority, or this machine has just "
                        "started or is cut off. \"faering status\" says which");
        if (str_starts_with(message, "cannot write to the store") && strstr(message, "timed out"))
                return error_set(error, FLEET_NO_STORE,
                                 "%s. Without a majority the store takes no writes: see \"faering status\"", message);
        if (strstr(cause, "is a worker") && strrchr(cause, ')')) /* the store's own sentence says it all */
                return error_set(error, FLEET_REFUSED, "%.*s", (int)(strrchr(cause, ')') - cause), cause);
        if (*message)
                return error_set(error, FLEET_REFUSED, "%s", message);
        return error_set(error, FLEET_REFUSED, "faering-fleet answers with HTTP status %u%s%s", answer->status,
                         *body ? ": " : "", body);
}

int fleet_error_refused(const FleetClient *client, const char *what, const JsonAnswer *answer, Error *error) {
        const char *message = fleet_answer_message(answer);
        const int r = explain_refusal(answer, error);

        if (!client->is_fleetctl)
                return r;
        return error_set(error, r, "%s%sgoogleapi: Error %u: %s", what ?: "", what ? ": " : "", answer->status,
                       *message ? message : answer->body ?: "");
}
