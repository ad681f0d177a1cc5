/* Sends the requests about secrets, and makes the bundles in which a service keeps its own. */
#include "client/fleet/secrets.h"

#include "base/json.h"
#include "client/fleet/gather.h"

/* Megabytes take their time in the store, and a registry may be slow to answer. */
enum { PATIENCE_SEC = 90 };

int fleet_client_send_secret(FleetClient *client, const FilesRequest *request, JsonAnswer *ret, Error *error) {
        _cleanup_free_ char *body = request->body ? json_dumps(request->body, JSON_COMPACT) : NULL;
        FleetRequest whole = {.method = request->method, .body = body, .takes_refusals = true};
        _cleanup_json_answer_ JsonAnswer unwanted = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        JsonAnswer *answer = ret ?: &unwanted;
        int r;

        if (request->body && !body)
                return -ENOMEM;
        (void)buffer_printf(&target, "/faering/v1/%s%s", request->resource, request->name ? "/" : "");
        (void)url_encode(&target, URL_SEGMENT, slice_from(request->name ?: ""));
        whole.target = buffer_string(&target);
        if (client->request_timeout > 0)
                client->request_timeout = max_of(client->request_timeout, PATIENCE_SEC * USEC_PER_SEC);
        r = fleet_client_send(client, &whole, answer, error);
        if (r < 0 || answer->status < 400)
                return r;
        if (*fleet_answer_message(answer)) /* the commands about secrets have always passed the daemon's sentence on */
                return error_set(error, fleet_error_refused(client, NULL, answer, NULL), "%s",
                                 fleet_answer_message(answer));
        if (strchr(request->name ?: "", '/'))
                return error_set(error, FLEET_REFUSED, "%s: a name cannot contain a slash", request->name);
        return error_set(error, FLEET_TOO_OLD, "this machine's fleet does not know %s: upgrade it",
                         str_starts_with(request->resource, "entrance") ? "the entrance" : "sealed files");
}

int fleet_client_put_secret(FleetClient *client, const char *name, const char *path, Slice content, char **ret,
                            Error *error) {
        json_auto_t *bundle = json_pack("{s:i, s:[]}", "format", 1, "files");
        FilesGathered gathered = {.files = json_object_get(bundle, "files")};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = bundle ? files_gather_text(&gathered, content, path, 0600, 0, 0, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = fleet_client_send_secret(client, &(FilesRequest){"POST", "files", name, bundle}, &answer, error);
        if (r < 0)
                return r;
        *ret = str_printf("%s@%s", name, json_text(answer.json, "version"));
        return *ret ? 0 : -ENOMEM;
}

int fleet_client_remove_secret(FleetClient *client, const char *bundle, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return fleet_client_call(client, "DELETE", NULL, &answer, error, "/faering/v1/files/%s", bundle);
}

int fleet_client_remove_secrets(FleetClient *client, const char *name, const char *kept, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = fleet_client_send_secret(client, &(FilesRequest){.method = "GET", .resource = "files"}, &answer, error);
        const json_t *bundle;
        size_t i;

        json_array_foreach (json_object_get(answer.json, "files"), i, bundle) {
                _cleanup_free_ char *whole = str_printf("%s@%s", name, json_text(bundle, "version"));
                int removed;

                if (!whole)
                        return -ENOMEM;
                if (!str_equals(json_text(bundle, "name"), name) || str_equals(whole, kept))
                        continue;
                removed =
                        fleet_client_send_secret(client, &(FilesRequest){"DELETE", "files", whole, NULL}, NULL, error);
                if (removed < 0)
                        r = removed;
        }
        return r;
}
