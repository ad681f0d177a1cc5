/* The databases are made here, page by page. tests/integration/containers/test_container_docker_ranges.py reads those of a real dockerd. */
#include "containers/network/docker-ranges.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY "docker/network/v1.0/bridge/1/"
#define BRIDGE(name, address) "counter:{\"AddressIPv4\":\"" address "\",\"BridgeName\":\"" name "\"}"

enum { PAGE = 256, PAGES = 8, BRANCH = 1, LEAF = 2 };
enum { ROOT = 2, FORK, FIRST, SECOND, STALE, OLD_ROOT };

static char file[PAGES][PAGE];

static void put(char *at, uint64_t number, size_t size) {
        for (size_t i = 0; i < size; i++)
                at[i] = (char)(number >> 8 * i);
}

static void put_meta(char *page, uint64_t root, uint64_t transaction) {
        put(page + 16, 0xED0CDAED, 4);
        put(page + 24, PAGE, 4);
        put(page + 32, root, 8);
        put(page + 64, transaction, 8);
}

/* Makes a leaf with one element, and returns the place of its value. */
static char *put_leaf(char *page, bool is_bucket, Slice key, Slice value) {
        put(page + 8, LEAF, 2);
        put(page + 10, 1, 2);
        put(page + 16, is_bucket, 4);
        put(page + 20, 16, 4);
        put(page + 24, key.length, 4);
        put(page + 28, value.length, 4);
        memcpy(page + 32, key.data, key.length);
        return memcpy(page + 32 + key.length, value.data, value.length);
}

static char *put_bucket(char *page, uint64_t root) {
        static const char zeros[200];
        char *value = put_leaf(page, true, slice_from("libnetwork"), (Slice){zeros, root ? 16 : sizeof(zeros)});

        put(value, root, 8);
        return value;
}

static int make_file(void **state) {
        (void)state;
        memset(file, 0, sizeof(file));
        put_meta(file[0], OLD_ROOT, 6);
        put_meta(file[1], ROOT, 7);
        (void)put_bucket(file[ROOT], FORK);
        (void)put_bucket(file[OLD_ROOT], STALE);
        put(file[FORK] + 8, BRANCH, 2);
        put(file[FORK] + 10, 2, 2);
        put(file[FORK] + 24, FIRST, 8);
        put(file[FORK] + 40, SECOND, 8);
        (void)put_leaf(file[FIRST], false, slice_from(KEY), slice_from(BRIDGE("docker0", "172.17.0.1/16")));
        (void)put_leaf(file[SECOND], false, slice_from(KEY), slice_from(BRIDGE("br-1", "172.18.0.1/16")));
        (void)put_leaf(file[STALE], false, slice_from(KEY), slice_from(BRIDGE("br-gone", "172.19.0.1/16")));
        return 0;
}

/* `owner` NULL: no bridge has the range. */
static void expect(int result, const char *range, const char *owner) {
        _cleanup_docker_ranges_ DockerRanges ranges = {0};
        int at;

        assert_int_equal(docker_ranges_parse(&ranges, (Slice){(const char *)file, sizeof(file)}), result);
        at = docker_ranges_find(&ranges, range);
        assert_string_equal(at < 0 ? "" : ranges.owners.items[at], owner ?: "");
}

static void test_only_the_last_transaction_counts(void **state) {
        (void)state;
        expect(0, "172.17.9.0/24", "docker0");
        expect(0, "172.18.0.1/16", "br-1");
        expect(0, "172.19.0.1/16", NULL);
        put_meta(file[0], OLD_ROOT, 8);
        expect(0, "172.17.0.1/16", NULL);
        expect(0, "172.19.0.1/16", "br-gone");
}

static void test_a_small_bucket_has_its_page_within_itself(void **state) {
        (void)state;
        (void)put_leaf(put_bucket(file[ROOT], 0) + 16, false, slice_from(KEY),
                       slice_from("counter:{\"AddressIPv6\":\"fd00:1::1/64\",\"BridgeName\":\"six\"}"));
        expect(0, "fd00:1::/80", "six");
}

static void test_endpoints_are_no_networks(void **state) {
        (void)state;
        (void)put_leaf(file[SECOND], false, slice_from("docker/network/v1.0/bridge-endpoint/1/"),
                       slice_from(BRIDGE("br-1", "172.18.0.1/16")));
        expect(0, "172.18.0.1/16", NULL);
}

static void test_damage_is_reported_and_keeps_what_was_read(void **state) {
        static const struct {
                size_t page, offset;
                uint64_t number;
        } faults[] = {
                {FORK, 40, FORK},   {FORK, 40, PAGES},  {FORK, 40, UINT32_MAX}, {SECOND, 8, 4},
                {SECOND, 20, 9999}, {SECOND, 28, 9999}, {SECOND, 28, 3},        {SECOND, 28, 20},
        };

        for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
                (void)make_file(state);
                put(file[faults[i].page] + faults[i].offset, faults[i].number, 4);
                expect(-EBADMSG, "172.17.0.1/16", "docker0");
        }
        put(file[1] + 16, 0, 4);
        expect(-EBADMSG, "172.17.0.1/16", NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup(test_only_the_last_transaction_counts, make_file),
                cmocka_unit_test_setup(test_a_small_bucket_has_its_page_within_itself, make_file),
                cmocka_unit_test_setup(test_endpoints_are_no_networks, make_file),
                cmocka_unit_test(test_damage_is_reported_and_keeps_what_was_read),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
