/* Decides how strongly a machine competes for an address, and when it runs the script that claims it. */
#include "fleet/entrance/rules/address.h"

enum {
        WEIGHT_MAJORITY = 60,
        WEIGHT_CAN_CLAIM = 30,
        WEIGHT_ILL = 15,   /* is taken off, since a machine of an older release has to count as well */
        SETTLE_MSEC = 500, /* equal machines may take the address at once, and all but one then give it up */
        RETRY_SECONDS = 2, /* this pause doubles with each failure */
        RETRY_DOUBLINGS = 5,
        REPEAT_SECONDS = 10, /* so that a lasting dispute does not flood the provider */
        YIELD_FAILURES = 3,
        YIELD_SECONDS = 120,
};

void address_priority_observe(AddressPriority *priority, bool holds, bool is_disputed, Usec now) {
        if (holds != priority->holds)
                *priority = (AddressPriority){.holds = holds,
                                              .needs_claim = true,
                                              .not_before = now + SETTLE_MSEC * USEC_PER_MSEC,
                                              .yields_until = priority->yields_until};
        priority->needs_claim |= is_disputed;
}

bool address_priority_claim_is_due(const AddressPriority *priority, Usec now) {
        return priority->holds && priority->needs_claim && now >= priority->not_before;
}

void address_priority_begin_claim(AddressPriority *priority) {
        priority->needs_claim = false; /* a dispute during this claim asks for another */
}

void address_priority_end_claim(AddressPriority *priority, bool has_succeeded, Usec now) {
        if (has_succeeded) {
                priority->has_claimed = true;
                priority->failures = 0;
                priority->yields_until = 0;
                priority->not_before = now + REPEAT_SECONDS * USEC_PER_SEC;
                return;
        }
        priority->not_before =
                now + (RETRY_SECONDS * USEC_PER_SEC << min_of(priority->failures, (unsigned)RETRY_DOUBLINGS));
        priority->needs_claim = true;
        priority->failures++;
        /* After an earlier success the provider most likely still sends visitors here. */
        if (priority->failures >= YIELD_FAILURES && !priority->has_claimed)
                priority->yields_until = now + YIELD_SECONDS * USEC_PER_SEC;
}

int address_priority_weight(const AddressPriority *priority, bool entrance_answers, bool has_majority,
                            AddressHealth health, Usec now) {
        if (!entrance_answers)
                return ADDRESS_PRIORITY_UNFIT;
        /* A machine that loses packets misses three advertisements in a row now and then, and would take the address back. */
        if (has_majority && health == ADDRESS_RELIEVED && !priority->holds)
                return ADDRESS_PRIORITY_UNFIT;
        return (has_majority ? WEIGHT_MAJORITY : 0) + (now >= priority->yields_until ? WEIGHT_CAN_CLAIM : 0) -
               (health != ADDRESS_WELL && has_majority ? WEIGHT_ILL : 0);
}

unsigned address_priority_find_best_router(Slice packet) {
        enum { AT_ROUTER = 1, AT_PRIORITY = 2 }; /* RFC 5798, 5.1 */
        const unsigned best = ADDRESS_PRIORITY_BASE + ADDRESS_PRIORITY_PULSE + WEIGHT_MAJORITY + WEIGHT_CAN_CLAIM;

        if (packet.length <= AT_PRIORITY || (uint8_t)packet.data[AT_PRIORITY] < best)
                return 0;
        return (uint8_t)packet.data[AT_ROUTER];
}
