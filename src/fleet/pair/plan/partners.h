#pragma once
/* Which machines can be a group's partner, and which of them is best. Pure. */
#include "fleet/registry/copies.h"
#include "fleet/registry/pairs.h"

/* All is borrowed. */
typedef struct PartnerSearch {
        const Registry *registry;
        const Picture *picture;
        const CopyGroup *group; /* it may be without volumes */
        uint64_t size;
        const char *home;
        const char *former; /* the partner that is to be replaced; "": none */
} PartnerSearch;

/* Whether the group could run on the machine, and go on there. -EAGAIN with a sentence that names it; -ENOMEM. */
int partner_check_fit(const PartnerSearch *search, const char *machine, Error *why);

/* Borrows the ID from the mirror. -EAGAIN with what is wrong with each machine; -ENOMEM. */
int partner_choose(const PartnerSearch *search, const char **ret, Error *why);
