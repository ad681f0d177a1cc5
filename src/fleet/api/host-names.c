/* PUT host-names/UNIT, with which a takeover gives an instance the host name of the container that Compose had made. */
#include "fleet/registry/host-names.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/api/write.h"
#include "fleet/unit/validate.h"

static void on_written(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->r < 0)
                fleet_write_end(write, reply);
        else
                fleet_write_finish(write);
}

void fleet_host_names_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);
        const InstanceHost host = instance_host_read(json_text(body, "name"));
        FleetWrite *write;
        int r;

        if (unit_validate_name(path, NULL) < 0 || !*host.text) {
                fleet_fail(request, 400, "expected the name of a unit, and a \"name\" of 12 hexadecimal digits");
                return;
        }
        write = fleet_write_new(api, request, path, 204);
        if (!write)
                return;
        r = registry_put_host_name(api->registry, path, host, on_written, write);
        if (r == -EEXIST)
                fleet_write_refuse(write, 409, "a later release wrote the record in host-names/; upgrade this machine");
        else if (r < 0)
                fleet_write_refuse(write, 500, "out of memory");
}
