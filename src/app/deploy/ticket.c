/* Tickets lie among the locks, since every release of fleet serves those and lets them run out. */
#include "app/deploy/ticket.h"

#include <errno.h>

#include "base/json.h"
#include "base/random.h"

static int fail_for_release(Error *error) {
        return error_set(error, -ENOTSUP,
                         "this machine's faering-fleet knows no applications; it needs a later release");
}

static int put(FleetClient *fleet, const char *name, const char *value, uint64_t *ret_index, Error *error) {
        _cleanup_free_ char *target = str_printf(LEASES "%s", name);
        const FleetRequest request = {.method = "PUT", .target = target, .body = value, .key = "records"};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = target && value ? fleet_client_send(fleet, &request, &answer, error)
                                      : error_set(error, -ENOMEM, "out of memory");

        if (r < 0)
                return r;
        *ret_index = json_amount(json_array_get(json_object_get(answer.json, "records"), 0), "index");
        return 0;
}

int ticket_take(FleetClient *fleet, const char *application, const char *user, Ticket *ticket, Error *error) {
        _cleanup_free_ char *name = NULL, *first = queue_ticket_value(user, 0), *value = NULL;
        uint64_t token, place = 0, index;
        int r;

        ticket_deinit(ticket);
        random_secret(&token, sizeof(token));
        name = queue_ticket_name(application, token);
        if (!name)
                return error_set(error, -ENOMEM, "out of memory");
        r = put(fleet, name, first, &place, error);
        if (r < 0)
                return r;
        value = queue_ticket_value(user, place);
        r = put(fleet, name, value, &index, error);
        if (r < 0)
                return r;
        ticket->place = place;
        return lease_keep(fleet, name, value, &ticket->lease, error);
}

void ticket_deinit(Ticket *ticket) {
        lease_end(&ticket->lease);
        ticket->place = 0;
}

int ticket_look(FleetClient *fleet, QueueWaiter *waiter, JsonAnswer *answer, QueueView *ret, Error *error) {
        const int r = fleet_client_call(fleet, "GET", NULL, answer, error, "/faering/v1/application-locks");

        if (r < 0)
                return r;
        if (answer->status == 404)
                return fail_for_release(error);
        *ret = queue_look(waiter, json_object_get(answer->json, "records"), clock_monotonic());
        return 0;
}
