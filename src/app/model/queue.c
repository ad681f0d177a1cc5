/*
 * A push has its ticket before its archive has arrived, and a stopped process keeps its own until that runs out. Neither
 * may hold up other people, so these pass it after a while. The same user's later commands never do: of two pushes, the
 * later one must be live in the end.
 */
#include "app/model/queue.h"

#include <inttypes.h>

#include "base/json.h"

typedef struct Entry {
        uint64_t place; /* 0: the record is no ticket of this application */
        Slice user;
} Entry;

char *queue_ticket_name(const char *application, uint64_t token) {
        return str_printf("%s@%016" PRIx64, application, token);
}

char *queue_ticket_value(const char *user, uint64_t place) {
        return str_printf("%s %" PRIu64, user, place);
}

static Slice user_of(const char *value) {
        const char *blank = strrchr(value, ' ');

        return blank && blank > value ? (Slice){value, (size_t)(blank - value)} : slice_from("somebody");
}

/* Each renewal changes a record's index, so the second write repeats the first index in the value. */
static Entry read_ticket(const QueueWaiter *waiter, const json_t *record) {
        const char *name = json_text(record, "name"), *value = json_text(record, "value");
        const char *blank = strrchr(value, ' ');
        Entry ticket = {.user = user_of(value)};

        if (!str_starts_with(name, waiter->application) || name[strlen(waiter->application)] != '@')
                return (Entry){0};
        if (!blank || str_parse_u64(slice_from(blank + 1), UINT64_MAX, &ticket.place) < 0 || ticket.place == 0)
                ticket.place = json_amount(record, "index");
        return ticket;
}

static bool is_own(const QueueWaiter *waiter, Entry ticket) {
        return slice_equals(ticket.user, slice_from(waiter->user));
}

/* The later commands of a user who is passed over wait for that user's first, so they are passed over with it. */
static bool is_passed(const QueueWaiter *waiter, const json_t *records, Entry ticket) {
        const json_t *record;
        size_t i;

        if (waiter->passed == 0 || is_own(waiter, ticket))
                return false;
        json_array_foreach (records, i, record) {
                const Entry other = read_ticket(waiter, record);

                if (other.place > 0 && other.place <= waiter->passed && slice_equals(other.user, ticket.user))
                        return true;
        }
        return false;
}

static QueueView survey(const QueueWaiter *waiter, const json_t *records, Entry *ret_first) {
        QueueView view = {0};
        Entry first = {0};
        const json_t *record;
        size_t i;

        json_array_foreach (records, i, record) {
                const Entry ticket = read_ticket(waiter, record);

                if (str_equals(json_text(record, "name"), waiter->application))
                        view.holder = user_of(json_text(record, "value"));
                if (ticket.place == 0)
                        continue;
                view.has_ticket |= ticket.place == waiter->place;
                if ((waiter->place > 0 && ticket.place >= waiter->place) || is_passed(waiter, records, ticket))
                        continue;
                view.ahead++;
                if (first.place == 0 || ticket.place < first.place)
                        first = ticket;
        }
        view.first = first.user;
        *ret_first = first;
        return view;
}

/*
 * The count goes on after another command has passed and has had the lock. If it began again, this command would seem
 * stalled to the later ones that have already passed the same place.
 */
static void count_stall(QueueWaiter *waiter, uint64_t place, Usec now) {
        if (waiter->stalled != place)
                waiter->stalled_for = 0;
        else if (waiter->stalled_look > 0)
                waiter->stalled_for += now - waiter->stalled_look;
        waiter->stalled = place;
        waiter->stalled_look = now;
}

QueueView queue_look(QueueWaiter *waiter, const json_t *records, Usec now) {
        Entry first;
        QueueView view = survey(waiter, records, &first);

        if (waiter->place > 0 && !view.has_ticket) { /* it has run out, so the command is the last to arrive */
                waiter->place = 0;
                view = survey(waiter, records, &first);
        }
        if (view.holder.length > 0 || view.ahead == 0 || is_own(waiter, first)) {
                waiter->stalled_look = 0;
                return view;
        }
        count_stall(waiter, first.place, now);
        if (waiter->stalled_for < QUEUE_PATIENCE)
                return view;
        waiter->passed = first.place;
        return survey(waiter, records, &first);
}
