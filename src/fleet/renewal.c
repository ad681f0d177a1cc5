/* Keeps the attempts in a fixed table, so that a reply needs no memory of its own. */
#include "fleet/renewal.h"

#include <assert.h>

#include "base/cleanup.h"
#include "base/util.h"

/* RENEWAL_ATTEMPTS_MAX: no more may be under way. */
static size_t find_free(const Renewal *renewal) {
        for (size_t i = 0; i < (renewal->overlaps ? RENEWAL_ATTEMPTS_MAX : 1); i++)
                if (!renewal->attempts[i].owner)
                        return i;
        return RENEWAL_ATTEMPTS_MAX;
}

Usec renewal_next(const Renewal *renewal) {
        return find_free(renewal) < RENEWAL_ATTEMPTS_MAX ? renewal->next : USEC_INFINITY;
}

RenewalAttempt *renewal_begin(Renewal *renewal, void *owner, Usec now) {
        const size_t at = find_free(renewal);

        if (at == RENEWAL_ATTEMPTS_MAX || now < renewal->next)
                return NULL;
        renewal->attempts[at] = (RenewalAttempt){.owner = owner, .sent = now};
        renewal->next = now + RENEWAL_RETRY;
        return &renewal->attempts[at];
}

void *renewal_end(RenewalAttempt *attempt, Usec *ret_sent) {
        assert(attempt->owner);
        *ret_sent = attempt->sent;
        return take_ptr(attempt->owner);
}

void presence_renewal_confirm(Renewal *renewal, Usec sent) {
        renewal->confirmed = max_of(renewal->confirmed, sent);
        renewal->next = max_of(renewal->next, sent + renewal->interval);
}

Usec renewal_oldest(const Renewal *renewal) {
        Usec oldest = USEC_INFINITY;

        for (size_t i = 0; i < RENEWAL_ATTEMPTS_MAX; i++)
                if (renewal->attempts[i].owner)
                        oldest = min_of(oldest, renewal->attempts[i].sent);
        return oldest;
}
