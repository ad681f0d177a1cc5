/*
 * copy-intake: where a machine sends its volumes. Each request is one step of src/copier/intake.c, and gets a process
 * of its own. No step reads data.
 *
 * This daemon's own mirror decides who may send what: only a volume's home sends a copy of it, and only the sender of a
 * transfer fills this machine's volumes, in that version of the transfer's record.
 */
#include <errno.h>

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

static int admit_copy(const FleetApi *api, const char *sender, json_t *asked, Error *error) {
        json_t *volumes = json_object_get(asked, "volumes"), *generation;
        const char *name;

        if (!copy_volumes_are_valid(volumes))
                return error_set(error, -EINVAL, "the request names no volumes");
        json_object_foreach (volumes, name, generation) {
                const RegistryVolume *volume = registry_volume(api->registry, name);

                if (!volume || !volume_is_settled_on(&volume->record, registry_epoch(api->registry), sender) ||
                    volume->record.generation != field_amount(volumes, name))
                        return error_set(error, -EINVAL, "the sender is not the home of volume %s", name);
        }
        return 0;
}

static int admit_transfer(const FleetApi *api, const char *sender, json_t *asked, Error *error) {
        const RegistryTransfer *known = registry_transfer(api->registry, field_text(asked, "transfer"));
        const Transfer *transfer = known ? &known->record : NULL;
        _cleanup_transfer_case_ TransferCase facts = {0};

        if (!transfer || known->index != field_amount(asked, "asked") || !transfer_replaces_data(transfer) ||
            (transfer->step != STEP_SENDING && transfer->step != STEP_FINISHING) ||
            !str_equals(transfer->from, sender) || !str_equals(transfer->to, api->machine))
                return error_set(error, -EINVAL, "no transfer expects this data here at present");
        if (registry_transfer_case(api->registry, known, &facts) < 0 ||
            json_object_set(asked, "volumes", transfer->volumes) < 0 ||
            json_object_set_new(asked, "generation", json_integer((json_int_t)transfer->generation)) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        return transfer_job_is_safe(&facts) ? 0 : error_set(error, -EINVAL, "the transfer's volumes have changed");
}

/* Returns the socket of the process. */
static int start_intake(FleetApi *api, const RegistryMachine *sender, json_t *asked, Error *error) {
        const bool fills = *field_text(asked, "transfer");
        _cleanup_free_ char *session = NULL;
        json_auto_t *job = NULL;
        int r = fills ? admit_transfer(api, sender->id, asked, error) : admit_copy(api, sender->id, asked, error);

        if (r < 0)
                return r;
        job = json_pack("{ss,ss,sO}", "do", "intake", "from", registry_hostname(api->registry, sender), "request",
                        asked);
        session = strdup(fills ? field_text(asked, "transfer")
                               : json_object_iter_key(json_object_iter(json_object_get(asked, "volumes"))));
        if (!job || !session)
                return error_set(error, -ENOMEM, "out of memory");
        return local_copier_serve(api->copier, job, session, error);
}

void fleet_copy_intake_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const Slice text = http_request_body(request);
        json_auto_t *asked = json_loadb(text.data, text.length, 0, NULL);
        const RegistryMachine *sender = registry_machine(api->registry, field_text(asked, "sender"));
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
