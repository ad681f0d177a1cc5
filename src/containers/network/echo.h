#pragma once
/* One round of ICMP echo requests to many addresses, which also finds out whether packets of a full size get there and back. */
#include <uv.h>

#include "base/error.h"

typedef struct Echo Echo;

typedef struct EchoResult {
        bool has_answered;
        unsigned
                largest; /* of the packets that came back, if they are all smaller than the full size; 0: that is not known */
} EchoResult;

/* `results` has an element for each address. The Echo is gone after this call. */
typedef void (*EchoDone)(void *userdata, const EchoResult *results);

/* `addresses` are in host byte order, and are copied. `done` comes in a later turn: when all have answered in full size, or after a second. */
int echo_start(uv_loop_t *loop, const uint32_t *addresses, size_t n_addresses, unsigned full_size, EchoDone done,
               void *userdata, Echo **ret, Error *error);

/* `done` does not come. */
void echo_cancel(Echo *echo);
