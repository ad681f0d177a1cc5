#pragma once
/* A command's place in the queue for an application's lock. app/model/queue.h has the rules. Errors come with `error`. */
#include "app/deploy/lease.h"
#include "app/model/queue.h"

/* Zeroed is none. */
typedef struct Ticket {
        Lease lease;
        uint64_t place;
} Ticket;

/* Takes the last place, and gives up any earlier one. */
int ticket_take(FleetClient *fleet, const char *application, const char *user, Ticket *ticket, Error *error);

/* As lease_end(). */
void ticket_deinit(Ticket *ticket);

/* Reads the locks and tickets into the zeroed `answer`, from which the view borrows. */
int ticket_look(FleetClient *fleet, QueueWaiter *waiter, JsonAnswer *answer, QueueView *ret, Error *error);
