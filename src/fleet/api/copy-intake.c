/*
 * copy-intake: where a machine sends its volumes. Each request is one step of src/data/copier/intake.c, and gets a process
 * of its own. No step reads data. This daemon's own mirror decides who may send what.
 */
#include <errno.h>

#include "base/json.h"
#include "fleet/api/copies.h"
#include "fleet/api/tunnel.h"

/* Voters are root on all machines anyway. A worker must be the machine that it speaks for. */
static bool speaks_for(const HttpRequest *request, const RegistryMachine *sender) {
        const Slice worker = http_request_worker(request).name;
        const char *name = sender->record.hostname ?: "";

        if (!worker.data)
                return fleet_tunnel_is_trusted(request);
        return slice_equals(worker, (Slice){name, strcspn(name, ".")});
}

/* Returns the socket of the process. */
static int start_intake(FleetApi *api, const RegistryMachine *sender, json_t *asked, Error *error) {
        const bool fills = *json_text(asked, "transfer");
        _cleanup_free_ char *session = NULL;
        json_auto_t *job = NULL;
        int r = registry_admit_intake(api->registry, api->machine, sender->id, asked, error);

        if (r < 0)
                return r;
        job = json_pack("{ss,ss,sO}", "do", "intake", "from", registry_hostname(api->registry, sender), "request",
                        asked);
        session = strdup(fills ? json_text(asked, "transfer")
                               : json_object_iter_key(json_object_iter(json_object_get(asked, "volumes"))));
        if (!job || !session)
                return error_set(error, -ENOMEM, "out of memory");
        return local_copier_serve(api->copier, job, session, error);
}

void fleet_copy_intake_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const Slice text = http_request_body(request);
        json_auto_t *asked = json_loadb(text.data, text.length, 0, NULL);
        const RegistryMachine *sender = registry_machine(api->registry, json_text(asked, "sender"));
        Error error = ERROR_NONE;
        int fd;

        if (*path || http_request_method(request) != HTTP_METHOD_POST || !http_request_wants_upgrade(request)) {
                fleet_fail(request, 405, "only POST with an upgrade is supported against this resource");
                return;
        }
        if (!sender || !speaks_for(request, sender)) {
                fleet_fail(request, 403, "only the machine that has the data may send it");
                return;
        }
        fd = start_intake(api, sender, asked, &error);
        if (fd < 0)
                fleet_fail(request, 409, error.text);
        else
                fleet_tunnel_here(api, request, fd);
}
