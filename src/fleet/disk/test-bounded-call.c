/* A call that hangs holds up neither its caller nor calls about other paths. */
#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/str.h"
#include "fleet/disk/bounded-call.h"

static sem_t server;
static atomic_int hung;

static void measure(const char *path, void *result) {
        if (str_equals(path, "/hangs")) {
                hung++;
                (void)sem_wait(&server);
        }
        *(size_t *)result = strlen(path);
}

static size_t await(const char *path) {
        size_t length = 0;

        while (bounded_call(measure, path, &length, sizeof(length)) == -EAGAIN)
                (void)usleep(1000);
        return length;
}

static void test_a_call_that_hangs_is_made_once_and_heard_later(void **state) {
        size_t length = 0;

        (void)state;
        assert_int_equal(sem_init(&server, 0, 0), 0);
        for (int i = 0; i < 3; i++)
                assert_int_equal(bounded_call(measure, "/hangs", &length, sizeof(length)), -EAGAIN);
        assert_int_equal(await("/a"), 2);
        assert_true(hung <= 1);
        assert_int_equal(sem_post(&server), 0);
        assert_int_equal(await("/hangs"), 6);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_call_that_hangs_is_made_once_and_heard_later)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
