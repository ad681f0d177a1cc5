/* Decides how strongly a machine competes for an address, and when it runs the script that claims it. */
#include "fleet/entrance/rules/address.h"

enum {
        WEIGHT_MAJORITY = 60,
        WEIGHT_CAN_CLAIM = 30,
        SETTLE_MSEC = 500, /* equal machines may take the address at once, and all but one then give it up */
        RETRY_SECONDS = 2, /* this pause doubles with each failure */
        RETRY_DOUBLINGS = 5,
        REPEAT_SECONDS = 10, /* so that a lasting dispute does not flood the provider */
        YIELD_FAILURES = 3,
        YIELD_SECONDS = 120,
};

void tenure_observe(Tenure *tenure, bool holds, bool is_disputed, Usec now) {
        if (holds != tenure->holds)
                *tenure = (Tenure){.holds = holds,
                                   .needs_claim = true,
                                   .not_before = now + SETTLE_MSEC * USEC_PER_MSEC,
                                   .yields_until = tenure->yields_until};
        tenure->needs_claim |= is_disputed;
}

bool tenure_claim_is_due(const Tenure *tenure, Usec now) {
        return tenure->holds && tenure->needs_claim && now >= tenure->not_before;
}

void tenure_begin_claim(Tenure *tenure) {
        tenure->needs_claim = false; /* a dispute during this claim asks for another */
}

void tenure_end_claim(Tenure *tenure, bool has_succeeded, Usec now) {
        if (has_succeeded) {
                tenure->has_claimed = true;
                tenure->failures = 0;
                tenure->yields_until = 0;
                tenure->not_before = now + REPEAT_SECONDS * USEC_PER_SEC;
                return;
        }
        tenure->not_before =
                now + (RETRY_SECONDS * USEC_PER_SEC << min_of(tenure->failures, (unsigned)RETRY_DOUBLINGS));
        tenure->needs_claim = true;
        tenure->failures++;
        /* After an earlier success the provider most likely still sends visitors here. */
        if (tenure->failures >= YIELD_FAILURES && !tenure->has_claimed)
                tenure->yields_until = now + YIELD_SECONDS * USEC_PER_SEC;
}

int tenure_weight(const Tenure *tenure, bool entrance_answers, bool has_majority, Usec now) {
        if (!entrance_answers)
                return TENURE_UNFIT;
        return (has_majority ? WEIGHT_MAJORITY : 0) + (now >= tenure->yields_until ? WEIGHT_CAN_CLAIM : 0);
}
