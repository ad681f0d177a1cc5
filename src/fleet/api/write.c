#include "fleet/api/write.h"

#include <errno.h>

static void on_gone(HttpRequest *request) {
        ((FleetWrite *)http_request_data(request))->request = NULL;
}

int fleet_write_begin(FleetWrite *write, FleetApi *api, HttpRequest *request, const char *name, unsigned status) {
        write->name = strdup(name);
        if (!write->name)
                return -ENOMEM;
        write->api = api;
        write->request = request;
        write->status = status;
        http_request_set_data(request, write);
        http_request_set_gone(request, on_gone, false);
        return 0;
}

static void release_plain(FleetWrite *write) {
        free(write);
}

FleetWrite *fleet_write_new(FleetApi *api, HttpRequest *request, const char *name, unsigned status) {
        FleetWrite *write = calloc(1, sizeof(*write));

        if (!write || fleet_write_begin(write, api, request, name, status) < 0) {
                free(write);
                fleet_fail(request, 500, "out of memory");
                return NULL;
        }
        write->release = release_plain;
        return write;
}

void fleet_write_describe(FleetWrite *write, Event event, const char *unit_text) {
        const RegistryUnit *unit = registry_unit(write->api->registry, write->name);
        const ApplicationName application = recorder_application_of(unit_text);
        const Asker asker = fleet_asker(write->request);

        event.type = "unit";
        event.subject = write->name;
        event.by = asker.text;
        event.machine = unit ? unit->machine : NULL;
        event.application = unit_text ? application.text : NULL;
        write->event = recorder_draft(write->api->registry, EVENT_CLASS_UNITS, &event, "%s", event.phrase);
}

void fleet_write_note(FleetWrite *write, const StoreReply *reply) {
        if (reply->r >= 0 && reply->node)
                write->index = max_of(write->index, reply->node->modified);
}

/* The request, if it is still there: it is the caller's to answer. */
static HttpRequest *write_release(FleetWrite *write) {
        HttpRequest *request = write->request;

        if (request)
                http_request_set_gone(request, NULL, false);
        json_decref(write->event);
        free(write->name);
        write->release(write);
        return request;
}

void fleet_write_end(FleetWrite *write, const StoreReply *failure) {
        unsigned status = write->status;
        HttpRequest *request;

        if (write->event && (!failure || failure->r >= 0))
                recorder_commit(write->api->registry, take_ptr(write->event));
        request = write_release(write);
        if (request && (!failure || fleet_check_reply(request, failure)))
                fleet_respond_empty(request, status);
}

static void on_mirrored(void *userdata, int r) {
        (void)r; /* at the registry's end the request is gone long since */
        fleet_write_end(userdata, NULL);
}

void fleet_write_finish(FleetWrite *write) {
        fleet_write_check_sent(write, registry_reach(write->api->registry, write->index, on_mirrored, write));
}

void fleet_write_fail(FleetWrite *write, FleetApiFailure failure) {
        HttpRequest *request = write_release(write);

        if (request)
                fleet_fail_with(request, failure);
}

void fleet_write_refuse(FleetWrite *write, unsigned status, const char *message) {
        fleet_write_fail(write, (FleetApiFailure){.status = status, .message = message});
}

void fleet_by_method(const FleetMethods *methods, FleetApi *api, HttpRequest *request, const char *path) {
        HttpMethod method = http_request_method(request);

        if (!*path && method == HTTP_METHOD_GET)
                methods->list(api, request);
        else if (!*path)
                fleet_fail(request, 405, "only GET supported against this resource");
        else if (method == HTTP_METHOD_GET)
                methods->get(api, request, path);
        else if (method == HTTP_METHOD_PUT)
                methods->put(api, request, path);
        else if (method == HTTP_METHOD_DELETE)
                methods->remove(api, request, path);
        else
                fleet_fail(request, 405, "only GET, PUT and DELETE supported against this resource");
}

void fleet_write_check_sent(FleetWrite *write, int r) {
        if (r < 0)
                fleet_write_refuse(write, 500, "out of memory");
}
