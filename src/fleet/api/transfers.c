/* transfers: people order copies, moves and returns to a copy here, follow them, and cancel them. */
#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "fleet/api/copies.h"
#include "fleet/api/recovery.h"
#include "fleet/api/write.h"

enum { STATUS_TOO_EARLY = 425 };

/* ---- reading ---- */

static void write_names(JsonWriter *json, json_t *volumes) {
        const char *name;
        json_t *value;

        json_object_foreach (volumes, name, value)
                json_write_string(json, slice_from(name));
}

static void write_part(JsonWriter *json, const char *id, const char *to, json_t *volumes) {
        json_begin_object(json);
        json_field_string(json, "id", id);
        json_field_string(json, "to", to);
        json_field_array(json, "volumes");
        write_names(json, volumes);
        json_end_array(json);
        json_end_object(json);
}

static void write_parts(JsonWriter *json, const Transfer *lead) {
        json_t *part;
        size_t i;

        json_field_array(json, "parts");
        write_part(json, lead->id, lead->to, lead->volumes);
        json_array_foreach (lead->parts, i, part)
                write_part(json, json_text(part, "id"), json_text(part, "to"), json_object_get(part, "volumes"));
        json_end_array(json);
}

/* A lead stands for all its parts. */
static void write_fields(JsonWriter *json, const Transfer *transfer) {
        json_t *part;
        size_t i;

        json_field_string(json, "id", transfer->id);
        json_field_string(json, "kind", transfer_kind_names[transfer->kind]);
        json_field_string(json, "step", transfer_step_names[transfer->step]);
        json_field_string(json, "from", transfer->from);
        json_field_string(json, "to", transfer->to);
        json_field_string(json, "copy", transfer->copy);
        json_field_array(json, "volumes");
        write_names(json, transfer->volumes);
        json_array_foreach (transfer->parts, i, part)
                write_names(json, json_object_get(part, "volumes"));
        json_end_array(json);
        if (transfer->parts)
                write_parts(json, transfer);
}

/* People see only the lead for as long as that is not finished. A part shows by itself while it still tidies up. */
static const RegistryTransfer *shown_for(const Registry *registry, const RegistryTransfer *transfer) {
        const RegistryTransfer *lead =
                transfer_follows(&transfer->record) ? registry_transfer(registry, transfer->record.lead) : NULL;

        return lead && transfer_is_under_way(&lead->record) ? lead : transfer;
}

static bool concerns(const Transfer *transfer, const char *volume) {
        json_t *part;
        size_t i;

        json_array_foreach (transfer_is_under_way(transfer) ? transfer->parts : NULL, i, part)
                if (json_object_get(json_object_get(part, "volumes"), volume))
                        return true;
        return json_object_get(transfer->volumes, volume) && !transfer_has_ended(transfer);
}

/* A lead that only waits shows the progress of the part that it waits for. */
static int find_progress(const Registry *registry, const RegistryTransfer *transfer, TransferCase *ret) {
        const RegistryTransfer *busy;

        if (registry_transfer_case(registry, transfer, ret) < 0)
                return -ENOMEM;
        if (transfer->record.step != STEP_WAITING || !ret->parts.busy)
                return 0;
        busy = registry_transfer(registry, ret->parts.busy->id);
        transfer_case_deinit(ret);
        return registry_transfer_case(registry, busy, ret);
}

static int write_transfer(JsonWriter *json, const Registry *registry, const RegistryTransfer *transfer) {
        _cleanup_transfer_action_ TransferAction action = {0};
        _cleanup_transfer_case_ TransferCase known = {0};
        const char *problem;

        if (find_progress(registry, transfer, &known) < 0 || transfer_judge(&known, PROOF_PENDING, &action) < 0)
                return -ENOMEM;
        problem = job_state(known.job) == JOB_RUNNING ? json_text(known.job, "problem") : "";
        json_begin_object(json);
        write_fields(json, &transfer->record);
        json_field_string(json, "problem",
                          *problem && transfer->record.step != STEP_SWEEPING ? problem : transfer->record.problem);
        json_field_string(json, "why", action.kind == ACTION_WAIT ? action.why.text : "");
        json_field_bool(json, "whyHasProblem", action.why_has_problem && transfer->record.step != STEP_SWEEPING);
        json_field_bool(json, "needsUpgrade", transfer_needs_upgrade(&known));
        if (transfer_waits_for_disk(&known))
                json_field_bool(json, "waitsForDisk", true);
        json_field_u64(json, "bytes", json_amount(known.job, "bytes"));
        json_field_u64(json, "total", json_amount(known.job, "total"));
        json_end_object(json);
        return 0;
}

int fleet_write_transfers(JsonWriter *json, const Registry *registry, const char *volume) {
        _cleanup_string_list_ StringList ids = {0};

        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && shown_for(registry, entry->value) == entry->value &&
                    (!volume || concerns(transfer, volume)) && string_list_add(&ids, transfer->id) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&ids);
        json_begin_array(json);
        for (size_t i = 0; i < ids.length; i++)
                if (write_transfer(json, registry, registry_transfer(registry, ids.items[i])) < 0)
                        return -ENOMEM;
        json_end_array(json);
        return 0;
}

static void respond(HttpRequest *request, int r, Buffer *body) {
        if (r < 0)
                fleet_fail(request, 500, "out of memory");
        else
                fleet_respond_json(request, body);
}

static void list_transfers(FleetApi *api, HttpRequest *request) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        int r;

        json_begin_object(&json);
        json_key(&json, "transfers");
        r = fleet_write_transfers(&json, api->registry, NULL);
        json_end_object(&json);
        respond(request, r, &body);
}

/* NULL after it was answered. */
static const RegistryTransfer *find_transfer(FleetApi *api, HttpRequest *request, const char *id) {
        const RegistryTransfer *transfer = registry_transfer(api->registry, id);

        if (!transfer && map_get(registry_transfers(api->registry), slice_from(id)))
                fleet_fail(request, 409, "the record of this transfer is damaged, or a later release wrote it");
        else if (!transfer)
                fleet_fail(request, 404, "transfer does not exist");
        return transfer ? shown_for(api->registry, transfer) : NULL;
}

static void get_transfer(FleetApi *api, HttpRequest *request, const char *id) {
        const RegistryTransfer *transfer = find_transfer(api, request, id);
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        if (transfer)
                respond(request, write_transfer(&json, api->registry, transfer), &body);
}

/* ---- writing ---- */

static void on_mirrored(void *userdata, int r) {
        FleetWrite *write = userdata;

        (void)r; /* at the registry's end the request is gone long since */
        if (write->request && write->status == 200) {
                HttpRequest *request = take_ptr(write->request);

                http_request_set_gone(request, NULL, false);
                get_transfer(write->api, request, write->name);
        }
        fleet_write_end(write, NULL);
}

static void on_written(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->code == STORE_COMPARE_FAILED || reply->code == STORE_KEY_EXISTS)
                fleet_write_refuse(write, STATUS_TOO_EARLY, "the transfer has changed meanwhile; repeat the command");
        else if (reply->r < 0)
                fleet_write_end(write, reply);
        else if (registry_reach(write->api->registry, write->index, on_mirrored, write) < 0)
                fleet_write_refuse(write, 500, "out of memory");
}

static void put_transfer(FleetApi *api, HttpRequest *request, const Transfer *transfer, unsigned status) {
        FleetWrite *write = fleet_write_new(api, request, transfer->id, status);

        if (write && registry_put_transfer(api->registry, transfer, on_written, write) < 0)
                fleet_write_refuse(write, 500, "out of memory");
}

static void cancel_transfer(FleetApi *api, HttpRequest *request, const char *id) {
        const RegistryTransfer *transfer = find_transfer(api, request, id);
        Error error = ERROR_NONE;
        Transfer next;

        if (!transfer)
                return;
        if (transfer_cancel(&transfer->record, &next, &error) < 0)
                fleet_fail(request, 409, error.text);
        else
                put_transfer(api, request, &next, 204);
}

/* ---- orders ---- */

static int read_order(json_t *body, TransferOrder *ret, int *ret_check, Error *error) {
        const char *kind, *reason = "request";
        TransferOrder order = {.name = "", .machine = "", .copy = "", .now = clock_wall()};
        json_error_t fault;
        int only = 0;

        if (json_unpack_ex(body, &fault, JSON_STRICT, "{ss,s?s,s?s,s?s,s?s,s?b,s?b,s?o}", "kind", &kind, "name",
                           &order.name, "machine", &order.machine, "copy", &order.copy, "reason", &reason, "only",
                           &only, "check", ret_check, "homes", &order.homes) < 0)
                return error_set(error, -EBADMSG, "the body is no order: %s", fault.text);
        order.only = only;
        order.kind = (TransferKind)json_word(body, "kind", transfer_kind_names, TRANSFER_KINDS);
        order.reason = json_object_get(body, "reason")
                               ? (CopyReason)json_word(body, "reason", copy_reason_names, COPY_REASONS)
                               : COPY_REQUEST;
        if (order.kind > TRANSFER_DISCARD)
                return error_set(error, -EBADMSG, "the kind must be copy, move, rewind, recover or discard");
        if (order.reason != COPY_REQUEST && order.reason != COPY_DEPLOY && order.reason != COPY_EXPORT)
                return error_set(error, -EBADMSG, "the reason must be request, deploy or export");
        random_secret(&order.random, sizeof(order.random));
        *ret = order;
        return 0;
}

/* Appends why the units could not run on the transfer's new home, if it has one. */
static int find_misfit(const Picture *picture, const char *name, const Transfer *transfer, Buffer *why) {
        _cleanup_copy_group_ CopyGroup group = {0};
        const char *volume;
        json_t *record;

        if (!transfer_replaces_data(transfer) || transfer->step != STEP_QUEUED ||
            (transfer->kind == TRANSFER_MOVE && str_equals(transfer->from, transfer->to)))
                return 0;
        if (copy_group_of(picture, name, &group) < 0)
                return -ENOMEM;
        json_object_foreach (transfer->volumes, volume,
                             record) /* after a restore, they have no home and are in no group */
                if (!string_list_contains(&group.volumes, volume) && string_list_add(&group.volumes, volume) < 0)
                        return -ENOMEM;
        return copy_group_find_misfit(picture, &group, transfer->to, why);
}

static void respond_with_plan(FleetApi *api, HttpRequest *request, const char *volume, const Transfer *transfer,
                              Buffer *misfit) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        write_fields(&json, transfer);
        if (buffer_length(misfit) > 0)
                json_field_slice(&json, "cannotRun", buffer_slice(misfit));
        fleet_write_jobs(&json, api->registry, api->picture(api->userdata), volume);
        json_end_object(&json);
        fleet_respond_json(request, &body);
}

static void refuse(HttpRequest *request, int r, const Error *error) {
        const unsigned status = r == -EBADMSG ? 400 : r == -ENOENT ? 404 : r == -EAGAIN ? STATUS_TOO_EARLY : 409;

        fleet_fail(request, r == -ENOMEM ? 500 : status, r == -ENOMEM ? "out of memory" : error->text);
}

/* A recovery gives up what was written since the copy. That is for nothing where the service must not run, unless a person has chosen the machine. */
static bool is_refused_for_misfit(const TransferOrder *order, int fit, Buffer *why) {
        if (order->kind != TRANSFER_RECOVER || fit != MISFIT_APART || *order->machine)
                return order->kind == TRANSFER_MOVE && fit > 0;
        (void)buffer_append_string(why,
                                   ". The services are kept apart, so choose a machine without any of them with --to");
        return true;
}

static void order_transfer(FleetApi *api, HttpRequest *request) {
        const Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);
        const Picture *picture = api->picture(api->userdata);
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        const Asker asker = fleet_asker(request);
        _cleanup_buffer_ Buffer misfit = BUFFER_INIT;
        Error error = ERROR_NONE;
        TransferOrder order = {0};
        int check = 0, fit = 0, r = picture ? read_order(body, &order, &check, &error) : -ENOMEM;

        if (r < 0) {
                refuse(request, r, &error);
                return;
        }
        order.by = asker.text;
        r = registry_plan_transfer(api->registry, picture, &order, &transfer, &error);
        if (r < 0)
                refuse(request, r, &error);
        else if (r > 0)
                get_transfer(api, request, transfer.id);
        else if ((fit = find_misfit(picture, order.name, &transfer, &misfit)) < 0)
                refuse(request, -ENOMEM, &error);
        else if (is_refused_for_misfit(&order, fit, &misfit))
                fleet_fail(request, 409, buffer_string(&misfit));
        else if (check)
                respond_with_plan(api, request, order.name, &transfer, &misfit);
        else
                put_transfer(api, request, &transfer, 200);
}

void fleet_transfers_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (!*path && method == HTTP_METHOD_GET)
                list_transfers(api, request);
        else if (!*path && method == HTTP_METHOD_POST)
                order_transfer(api, request);
        else if (*path && method == HTTP_METHOD_GET)
                get_transfer(api, request, path);
        else if (*path && method == HTTP_METHOD_DELETE)
                cancel_transfer(api, request, path);
        else
                fleet_fail(request, 405, "only GET, POST and DELETE supported against this resource");
}
