/* An attempt begins only if the budget has room for its whole pause, so no pause is ever cut short by surprise. */
#include "fleet/copy/pauses.h"

#include <assert.h>

#include "base/json.h"
#include "fleet/unit/fleet-options.h"

#define MSEC ((WallUsec)USEC_PER_MSEC)

static Usec time_until(WallUsec since, Usec span, WallUsec now) {
        const Usec passed = now > since ? (Usec)(now - since) : 0;

        return span - min_of(span, passed);
}

/* Its wait is infinite if a retry is pointless. One that gets less time than the last attempt took would fail, too. */
static PausePermit permit_retry(const PauseLedger *ledger, Usec bound, WallUsec now) {
        const Usec needed = min_of(bound, max_of(ledger->items[ledger->length - 1].length, UNIT_COPY_PAUSE_DEFAULT));
        Usec spent = 0;

        if (needed > PAUSES_BUDGET)
                return (PausePermit){.wait = USEC_INFINITY};
        for (size_t i = ledger->length; i-- > 0;) {
                const Usec counts_for = time_until(ledger->items[i].end, PAUSES_WINDOW, now);

                if (counts_for == 0)
                        break;
                spent += ledger->items[i].length;
                if (spent + needed > PAUSES_BUDGET)
                        return (PausePermit){.wait = counts_for};
        }
        return (PausePermit){.bound = min_of(bound, PAUSES_BUDGET - spent)};
}

PausePermit pause_ledger_permit(const PauseLedger *ledger, Usec bound, Usec every, WallUsec now) {
        PausePermit permit;
        Usec regular;

        if (ledger->length == 0)
                return (PausePermit){.bound = bound};
        permit = permit_retry(ledger, bound, now);
        if (bound <= PAUSES_BUDGET)
                return permit;
        /* With a short CopyEvery=, these would be retries in all but name. So they keep to the same share of the time. */
        regular = time_until(ledger->regular, max_of(every, bound * (PAUSES_WINDOW / PAUSES_BUDGET)), now);
        if (regular == 0)
                return (PausePermit){.bound = bound};
        permit.wait = min_of(permit.wait, regular);
        return permit;
}

void pause_ledger_add(PauseLedger *ledger, PastPause pause, bool is_regular) {
        assert(ledger->length <= PAUSES_MAX);
        if (ledger->length == PAUSES_MAX) { /* the oldest joins the next, and so counts a little longer */
                if (time_until(ledger->items[0].end, PAUSES_WINDOW, pause.end) > 0)
                        ledger->items[1].length += ledger->items[0].length;
                memmove(ledger->items, ledger->items + 1, --ledger->length * sizeof(*ledger->items));
        }
        ledger->items[ledger->length++] = pause;
        if (is_regular)
                ledger->regular = pause.end;
}

static WallUsec read_time(const json_t *object, const char *key, WallUsec now) {
        return (WallUsec)min_of(json_amount(object, key), (uint64_t)max_of(now / MSEC, (WallUsec)0)) * MSEC;
}

PauseLedger pause_ledger_read(const json_t *json, WallUsec now) {
        PauseLedger ledger = {.regular = read_time(json, "regular", now)};
        const json_t *pauses = json_object_get(json, "pauses");

        for (; ledger.length < min_of(json_array_size(pauses), (size_t)PAUSES_MAX); ledger.length++) {
                const json_t *pause = json_array_get(pauses, ledger.length);

                ledger.items[ledger.length] = (PastPause){
                        read_time(pause, "end", now),
                        min_of(json_amount(pause, "msec"), (uint64_t)(PAUSES_WINDOW / USEC_PER_MSEC)) * USEC_PER_MSEC};
        }
        return ledger;
}

json_t *pause_ledger_write(const PauseLedger *ledger) {
        json_auto_t *pauses = json_array();

        for (size_t i = 0; i < ledger->length; i++)
                if (json_array_append_new(pauses,
                                          json_pack("{s:I, s:I}", "end", (json_int_t)(ledger->items[i].end / MSEC),
                                                    "msec", (json_int_t)(ledger->items[i].length / USEC_PER_MSEC))) < 0)
                        return NULL;
        return json_pack("{s:O, s:I}", "pauses", pauses, "regular", (json_int_t)(ledger->regular / MSEC));
}
