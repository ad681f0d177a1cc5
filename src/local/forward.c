#include "local/forward.h"

#include <errno.h>

#include "local/switch.h"
#include "net/address.h"
#include "net/relay.h"

struct Forward {
        Relay *relay;
        int network;
        PlanForward plan;
};

/* The socket is made in the switch's network; after that any thread may use it from anywhere. */
static int open_socket(void *userdata, int *ret_fd) {
        return switch_socket(((const Forward *)userdata)->network, ret_fd, NULL);
}

void forward_close(Forward *forward) {
        relay_close(forward->relay);
        free(forward);
}

const PlanForward *forward_plan(const Forward *forward) {
        return &forward->plan;
}

int forward_new(uv_loop_t *loop, int network, const PlanForward *plan, Forward **ret, Error *error) {
        _cleanup_free_ Forward *forward = calloc(1, sizeof(*forward));
        RelaySettings settings = {.open = open_socket, .userdata = forward};
        int r;

        if (!forward)
                return error_set_errno(error, -ENOMEM, "cannot forward port %u", plan->host_port);
        *forward = (Forward){.network = network, .plan = *plan};
        (void)address_parse("127.0.0.1", plan->host_port, &settings.listen);
        r = address_parse(plan->address, plan->port, &settings.target);
        if (r >= 0)
                r = relay_new(loop, &settings, &forward->relay);
        if (r < 0)
                return error_set_errno(error, r, "cannot listen at 127.0.0.1:%u", plan->host_port);
        *ret = take_ptr(forward);
        return 0;
}
