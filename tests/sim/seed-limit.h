#pragma once
/* Ends a simulation that loops. A simulation never waits, so only processor time counts, and a busy machine does no harm. */
#include <sys/time.h>

/* SIGPROF ends this process after that much more processor time. 0: never. */
static inline void seed_limit_set(unsigned seconds) {
        (void)setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = seconds}, NULL);
}
