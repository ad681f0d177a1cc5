/* faering-waiter: executed by "faering containers run --from" for the time in which it only waits. See waiter.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "app/runner/waiter.h"

int main(int argc, char **argv) {
        Waiter waiter;
        int r;

        (void)argc;
        if (!waiter_receive(&waiter)) {
                (void)fputs("faering-waiter: only the unit of an application starts this program\n", stderr);
                return EXIT_FAILURE;
        }
        (void)prctl(PR_SET_NAME, "faering-waiter");
        waiter_wait(&waiter);
        r = waiter_pass(&waiter, waiter.client, argv);
        (void)fprintf(stderr, "faering-waiter: cannot execute faering again: %s\n", strerror(-r));
        return EXIT_FAILURE;
}
