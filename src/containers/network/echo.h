#pragma once
/* One round of ICMP echo requests to many addresses. */
#include <uv.h>

#include "base/error.h"

typedef struct Echo Echo;

/* `answered` has an element for each address. The Echo is gone after this call. */
typedef void (*EchoDone)(void *userdata, const bool *answered);

/* `addresses` are in host byte order, and are copied. `done` comes in a later turn: when all have answered, or after a second. */
int echo_start(uv_loop_t *loop, const uint32_t *addresses, size_t n_addresses, EchoDone done, void *userdata,
               Echo **ret, Error *error);

/* `done` does not come. */
void echo_cancel(Echo *echo);
