/* Asks for the volumes, gives orders about them, and reads what a transfer says. */
#include "client/fleet/volumes.h"

#include <unistd.h>

#include "base/json.h"
#include "client/fleet/copies.h"

enum {
        REPEAT_MSEC = 100,
        ANSWERS_SEC = 4, /* machines look at their disks more often than this */
};

int fleet_client_get_volumes(FleetClient *client, json_t **ret, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_call(client, "GET", NULL, &answer, error, "/faering/v1/volumes");

        if (r < 0)
                return r;
        if (answer.status == 404)
                return error_set(error, FLEET_TOO_OLD,
                                 "this faering-fleet is of a release that does not know Volume=; upgrade it first");
        if (!json_is_array(json_object_get(answer.json, "volumes")))
                return fleet_error_foreign(client, &answer, error);
        *ret = json_incref(answer.json);
        return 0;
}

json_t *fleet_sort_volumes(const json_t *all) {
        json_auto_t *ordered = json_array();
        json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                size_t at = json_array_size(ordered);

                while (at > 0 &&
                       json_int(json_array_get(ordered, at - 1), "fewestNeeds") > json_int(volume, "fewestNeeds"))
                        at--;
                if (json_array_insert(ordered, at, volume) < 0)
                        return NULL;
        }
        return take_ptr(ordered);
}

json_t *fleet_find_volume(json_t *all, const char *name) {
        return json_find(json_object_get(all, "volumes"), "name", name);
}

bool fleet_volume_lacks_data(const json_t *volume) {
        const char *state = json_text(volume, "state");
        const json_t *copy;
        size_t i;

        if (json_flag(volume, "readyElsewhere"))
                return false;
        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (copies_is_regular(copy) && json_flag(copy, "present"))
                        return false;
        if (str_equals(state, "unconfirmed"))
                return json_array_size(json_object_get(volume, "dataOn")) == 0;
        if (str_equals(state, "away"))
                return !json_flag(volume, "present");
        return str_equals(state, "missing");
}

int fleet_client_post_order(FleetClient *client, const char *target, const json_t *order, unsigned seconds,
                            JsonAnswer *ret, Error *error) {
        const Usec end = clock_monotonic() + seconds * USEC_PER_SEC;
        _cleanup_free_ char *body = json_dumps(order, 0);
        const FleetRequest request = {.method = "POST", .target = target, .body = body, .takes_refusals = true};

        if (!body)
                return -ENOMEM;
        for (;;) {
                const int r = fleet_client_send(client, &request, ret, error);

                if (r < 0 || ret->status != FLEET_STATUS_TOO_EARLY || clock_monotonic() >= end)
                        return r;
                json_answer_deinit(ret);
                (void)usleep(REPEAT_MSEC * 1000);
        }
}

int fleet_client_order_volume(FleetClient *client, const char *order, const json_t *volume, const char *machine,
                              Error *error) {
        json_auto_t *body = json_pack("{s:s, s:s, s:O*}", "name", json_text(volume, "name"), "machine", machine,
                                      "index", json_object_get(volume, "index"));
        _cleanup_free_ char *target = fleet_unit_target("/faering/v1/volume-orders", order);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_post_order(client, target, body, ANSWERS_SEC, &answer, error);

        if (r < 0 || answer.status < 300)
                return r;
        return error_set(error, FLEET_REFUSED, "%s", fleet_answer_message(&answer));
}

/* ---- transfers ---- */

bool fleet_transfer_is_at(const json_t *transfer, const char *steps) {
        return slice_find_word(slice_from(steps), ' ', slice_from(json_text(transfer, "step"))) >= 0;
}

bool fleet_transfer_has_failed(const json_t *transfer) {
        return fleet_transfer_is_at(transfer, "sweeping failed");
}

bool fleet_transfer_is_finished(const json_t *transfer) {
        return fleet_transfer_has_failed(transfer) || fleet_transfer_is_at(transfer, "setting-aside done") ||
               json_flag(transfer, "waitsForDisk");
}

json_t *fleet_transfer_of(const json_t *volume, const char *kind) {
        json_t *transfer;
        size_t i;

        json_array_foreach (json_object_get(volume, "transfers"), i, transfer)
                if (!fleet_transfer_is_finished(transfer) && (!kind || str_equals(json_text(transfer, "kind"), kind)))
                        return transfer;
        return NULL;
}

void fleet_transfer_name_with(const MachineNames *names, const json_t *transfer, Buffer *to) {
        const char *kind = json_text(transfer, "kind"), *target = json_text(transfer, "to");

        if (str_equals(kind, "discard")) {
                (void)buffer_printf(to, "the deletion of copy %s", json_text(transfer, "copy"));
                return;
        }
        (void)buffer_printf(to, "the %s of ", str_equals(kind, "recover") ? "recovery" : kind);
        copies_join(json_object_get(transfer, "volumes"), to);
        if (*target && !str_equals(kind, "rewind") && !str_ends_with(kind, "mirroring") &&
            !json_object_get(transfer, "parts"))
                (void)buffer_printf(to, " %s %s", str_equals(kind, "recover") ? "on" : "to",
                                    machine_names_label(names, target).text);
}

const char *fleet_transfer_why(const json_t *transfer) {
        return *json_text(transfer, "why") ? json_text(transfer, "why") : json_text(transfer, "step");
}

bool fleet_transfer_why_has_problem(const json_t *transfer) {
        if (json_object_get(transfer, "whyHasProblem"))
                return json_flag(transfer, "whyHasProblem");
        return strstr(fleet_transfer_why(transfer), json_text(transfer, "problem")); /* an older daemon */
}

void fleet_transfer_progress(const json_t *transfer, Buffer *to) {
        json_int_t bytes = json_int(transfer, "bytes"), total = json_int(transfer, "total");

        (void)buffer_append_string(to, fleet_transfer_why(transfer));
        if (bytes <= 0 || !fleet_transfer_is_at(transfer, "sending finishing"))
                return;
        (void)buffer_printf(to, " (%s", copies_size((uint64_t)bytes).text);
        if (total >= bytes)
                (void)buffer_printf(to, " of %s", copies_size((uint64_t)total).text);
        (void)buffer_append_byte(to, ')');
}

bool fleet_volume_is_mirrored(const json_t *volume) {
        const json_t *mirror = json_object_get(volume, "mirror");

        return mirror && !str_equals(json_text(mirror, "state"), "preparing");
}
