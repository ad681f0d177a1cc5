/* Turns what went wrong with a request into a code and a sentence. */
#include "client/fleet/errors.h"

#include "base/json.h"
#include "client/fleet/client.h"
#include "cluster/absence.h"

/* Older daemons put the store's sentence between this and a closing bracket. */
#define OLD_REFUSAL "cannot write to the store: 110: The request requires user authentication ("

enum { EXCERPT_MAX = 60 };

const char *fleet_answer_message(const JsonAnswer *answer) {
        return json_text(json_object_get(answer->json, "error"), "message");
}

/* Daemons up to version 0.3.0 send no cause, so their sentences must do. */
static const char *guess_cause(const char *message) {
        static const struct {
                const char *beginning, *part, *cause;
        } old[] = {
                {"fleet server unable to communicate with etcd", "", FLEET_CAUSE_NO_STORE},
                {"cannot write to the store", "timed out", FLEET_CAUSE_STORE_TIMEOUT},
                {OLD_REFUSAL, "is a worker", FLEET_CAUSE_WORKER},
                {"", "--serve-logs", FLEET_CAUSE_NOT_SERVED},
                {"no machine has an ID", "", FLEET_CAUSE_NO_MACHINE},
                {"", "too many clients", FLEET_CAUSE_BUSY},
        };

        for (size_t i = 0; i < ARRAY_SIZE(old); i++)
                if (str_starts_with(message, old[i].beginning) && strstr(message, old[i].part))
                        return old[i].cause;
        return "";
}

const char *fleet_answer_cause(const JsonAnswer *answer) {
        const char *cause = json_text(json_object_get(answer->json, "error"), "cause");

        return *cause ? cause : guess_cause(fleet_answer_message(answer));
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
        else if (!client->is_fleetctl && fleet_client_is_local(client) && cluster_is_absent())
                advice = "This " NO_CLUSTER_WORDS;
        return error_set(error, FLEET_UNREACHABLE, "cannot reach faering-fleet: %s. %s", reason->text, advice);
}

/* The API keeps the sentences of fleet 1.0, and only fleetctl passes them on. A "detail" is the store's own sentence. */
static int explain_refusal(const JsonAnswer *answer, Error *error) {
        const char *message = fleet_answer_message(answer), *cause = fleet_answer_cause(answer);
        const char *detail = json_text(json_object_get(answer->json, "error"), "detail");
        const char *body = answer->body && !answer->json ? answer->body : "", *end = strrchr(message, ')');

        if (str_equals(cause, FLEET_CAUSE_NO_STORE))
                return error_set(error, FLEET_NO_STORE,
                                 "fleet is not in touch with the store: the cluster has no majority, or this machine "
                                 "has just started or is cut off. \"faering status\" says which");
        if (str_equals(cause, FLEET_CAUSE_STORE_TIMEOUT) && (*detail || answer->status == 503))
                return error_set(error, FLEET_NO_STORE, "%s", message);
        if (str_equals(cause, FLEET_CAUSE_STORE_TIMEOUT))
                return error_set(error, FLEET_NO_STORE,
                                 "%s. Without a majority the store takes no writes: see \"faering status\"", message);
        if (str_equals(cause, FLEET_CAUSE_WORKER) && *detail)
                return error_set(error, FLEET_REFUSED, "%s", detail);
        if (str_equals(cause, FLEET_CAUSE_WORKER) && str_starts_with(message, OLD_REFUSAL) && end)
                return error_set(error, FLEET_REFUSED, "%.*s", (int)(end - message - strlen(OLD_REFUSAL)),
                                 message + strlen(OLD_REFUSAL));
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
