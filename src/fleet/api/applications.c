/* Passes reads and writes of a few directories on to the store. Each change can compare the record's index first. */
#include "fleet/api/applications.h"

#include "base/app-keys.h"
#include "base/app-labels.h"
#include "base/deploy-keys.h"
#include "fleet/api/write.h"
#include "net/url.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_-@"

enum { NAME_LENGTH_MAX = 128, LOCK_SEC = 30 };

static void release(FleetWrite *write) {
        free(write);
}

static void write_record(JsonWriter *json, const StoreNode *node) {
        json_begin_object(json);
        json_field_string(json, "name", store_node_name(node));
        json_field_u64(json, "index", node->modified);
        json_field_string(json, "value", node->value ?: "");
        json_end_object(json);
}

/* A missing key is an empty list of records. */
static void on_reply(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;
        const StoreNode *node = reply->r >= 0 ? reply->node : NULL;
        const bool compared = write->status == 409;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        HttpRequest *request = take_ptr(write->request);
        const char *self = write->api->machine;

        fleet_write_end(write, NULL);
        if (!request)
                return;
        http_request_set_gone(request, NULL, false);
        if (compared && (reply->code == STORE_KEY_NOT_FOUND || reply->code == STORE_COMPARE_FAILED ||
                         reply->code == STORE_KEY_EXISTS)) {
                fleet_fail(request, 409, "another command has changed the application meanwhile");
                return;
        }
        if (reply->code != STORE_KEY_NOT_FOUND && !fleet_check_reply(request, reply))
                return;
        json_begin_object(&json);
        json_field_string(&json, "self", self);
        json_field_array(&json, "records");
        if (node && !node->dir)
                write_record(&json, node);
        for (size_t i = 0; node && i < node->node_count; i++)
                write_record(&json, &node->nodes[i]);
        json_end_array(&json);
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

/* ?index=N demands that index, and 0 that there is no record. False after the request was answered. */
static bool read_request(HttpRequest *request, const char *name, StoreRequest *ask) {
        const HttpMethod method = http_request_method(request);
        _cleanup_buffer_ Buffer index = BUFFER_INIT;

        if (strlen(name) > NAME_LENGTH_MAX || name[strspn(name, NAME_CHARACTERS)] || name[0] == '_') {
                fleet_fail(request, 400, "this is not the name of an application");
                return false;
        }
        if (method == HTTP_METHOD_GET) {
                *ask = (StoreRequest){.verb = STORE_GET, .quorum = true, .sorted = true};
                return true;
        }
        if (!*name || (method != HTTP_METHOD_PUT && method != HTTP_METHOD_DELETE)) {
                fleet_fail(request, 405, "only GET, and PUT and DELETE of one record, are supported");
                return false;
        }
        ask->verb = method == HTTP_METHOD_PUT ? STORE_SET : STORE_DELETE;
        if (url_query_get(http_request_query(request), "index", &index) <= 0)
                return true;
        if (str_parse_u64(buffer_text(&index), UINT64_MAX, &ask->prev_index) < 0) {
                fleet_fail(request, 400, "index must be a number");
                return false;
        }
        ask->exist = ask->prev_index == 0 ? STORE_EXIST_MUST_NOT : STORE_EXIST_ANY;
        return true;
}

static void pass_on(FleetApi *api, HttpRequest *request, const char *directory, const char *name, bool is_lock) {
        _cleanup_free_ char *key = str_printf("%s/%s", directory, name), *value = slice_dup(http_request_body(request));
        _cleanup_free_ FleetWrite *write = NULL;
        _cleanup_buffer_ Buffer held = BUFFER_INIT;
        StoreRequest ask = {0};

        if (!read_request(request, name, &ask))
                return;
        ask.key = key;
        ask.value = ask.verb == STORE_SET ? value : NULL;
        ask.recursive = ask.verb == STORE_DELETE && str_equals(directory, APP_KEYS_DIRECTORY);
        ask.has_ttl = is_lock && ask.verb == STORE_SET;
        ask.ttl = LOCK_SEC;
        if (ask.verb != STORE_GET && url_query_get(http_request_query(request), "value", &held) > 0)
                ask.prev_value = buffer_string(&held) ?: "";
        write = calloc(1, sizeof(*write));
        if (!key || !value || !write ||
            fleet_write_begin(write, api, request, name, ask.prev_index || ask.exist || ask.prev_value ? 409 : 200) <
                    0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        write->release = release;
        if (storeclient_send(api->store, &ask, on_reply, write, NULL) < 0)
                fleet_write_refuse(write, 500, "out of memory");
        write = NULL;
}

void fleet_applications_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, APPLICATION_RECORDS "/heads", name, false);
}

void fleet_application_versions_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, APPLICATION_RECORDS "/versions", name, false);
}

void fleet_application_locks_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, APPLICATION_RECORDS "/locks", name, true);
}

void fleet_application_keys_handle(FleetApi *api, HttpRequest *request, const char *name) {
        if (http_request_method(request) != (*name ? HTTP_METHOD_DELETE : HTTP_METHOD_GET))
                fleet_fail(request, 405, "only GET of the list, and DELETE of one application's keys, are supported");
        else
                pass_on(api, request, APP_KEYS_DIRECTORY, name, false);
}

void fleet_deploy_keys_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, DEPLOY_KEY_RECORDS, name, false);
}

void fleet_preview_keys_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, PREVIEW_KEY_RECORDS, name, false);
}

void fleet_drills_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, "/_faering/drills", name, false);
}

void fleet_image_servers_handle(FleetApi *api, HttpRequest *request, const char *name) {
        if (*name || http_request_method(request) != HTTP_METHOD_GET)
                fleet_fail(request, 405, "only GET supported against this resource");
        else
                pass_on(api, request, "/_faering/containers/images", "", false);
}

void fleet_image_holders_handle(FleetApi *api, HttpRequest *request, const char *name) {
        pass_on(api, request, APPLICATION_IMAGE_HOLDERS, name, false);
}
