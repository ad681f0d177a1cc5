#include "store/backup/contents.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "store/api/guard.h"
#include "store/tree/export.h"

#define THEN ((WallUsec)1500000000 * USEC_PER_SEC)
#define NOW ((WallUsec)1600000000 * USEC_PER_SEC)

static void set(Tree *tree, const char *path, const char *value, WallUsec expiry) {
        const Command command = {.kind = COMMAND_SET,
                                 .path = slice_from(path),
                                 .value = slice_from(value),
                                 .time = THEN,
                                 .has_expiry = expiry != 0,
                                 .expiry = expiry};

        assert_int_equal(tree_apply(tree, &command, NULL, NULL), 0);
}

static const Node *find(const Tree *tree, const char *path) {
        const Node *node;

        return tree_find(tree, slice_from(path), &node, NULL) == 0 ? node : NULL;
}

static void write_backup(Tree *tree, Buffer *bytes) {
        _cleanup_(export_freep) TreeExport *export = export_new(tree, true, THEN);
        BackupHead head = {.cluster = (char *)"a41c3f9e", .machine = (char *)"m1", .without_users = true};

        assert_int_equal(backup_head_format(&head, bytes), 0);
        assert_null(memmem(buffer_data(bytes), buffer_length(bytes), "filesKeys", strlen("filesKeys")));
        assert_int_equal(export_write(export, bytes, SIZE_MAX), 0);
}

static void read_backup(Slice bytes, size_t piece, Tree *tree) {
        _cleanup_(backup_reader_freep) BackupReader *reader = NULL;
        _cleanup_backup_head_ BackupHead head = {0};
        WallUsec time;

        assert_int_equal(backup_reader_new(NULL, &reader), 0);
        for (size_t at = 0; at < bytes.length; at += piece)
                assert_int_equal(
                        backup_reader_feed(reader, (Slice){bytes.data + at, min_of(piece, bytes.length - at)}, NULL),
                        0);
        assert_int_equal(backup_reader_finish(reader, &head, tree, &time, NULL), 0);
        assert_string_equal(head.cluster, "a41c3f9e");
        assert_string_equal(head.authority_key, "");
        assert_true(head.without_users);
        assert_int_equal(time, THEN);
}

/* What a cluster of one machine may have, and what of it a new one has. */
static const struct {
        const char *path;
        bool stays;
} keys[] = {
        {"/1/app/config", true},
        {"/1/_coreos.com/fleet/unit/4711", true},
        {"/1/_coreos.com/fleet/job/web.service/object", true},
        {"/1/_coreos.com/fleet/job/web.service/target-state", true},
        {"/1/_coreos.com/fleet/machines/1/object", false},
        {"/1/_coreos.com/fleet/states/1/web.service", false},
        {"/1/_coreos.com/fleet/schedule/1/web.service", false},
        {"/1/_coreos.com/fleet/lease/engine-leader", false},
        {"/1/_coreos.com/fleet/secrets/1", false},
        {"/1/_faering/files/shared/keys", true},
        {"/1/own/fleet/unit/4711", true},
        {"/1/own/fleet/machines/1/object", false},
        {"/1/_faering/guarded/own", true},
        {"/1/_faering/tokens/1", false},
        {"/1/_faering/workers/w1", false},
        {"/2/users/root", true},
};

static void test_a_new_cluster_has_what_belonged_to_no_machine(void **state) {
        (void)state;
        for (size_t piece = 1; piece < 100000; piece *= 100) {
                _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
                Tree tree, restored;
                uint64_t modified;

                assert_int_equal(tree_init(&tree, NULL), 0);
                assert_int_equal(tree_init(&restored, NULL), 0);
                for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                        set(&tree, keys[i].path, "/own/fleet/", 0);
                set(&tree, "/1/lease", "x", THEN + 60);
                modified = find(&tree, "/1/lease")->modified;
                write_backup(&tree, &bytes);
                read_backup(buffer_slice(&bytes), piece, &restored);
                assert_int_equal(backup_prepare(&restored, THEN, NOW, "note"), 0);
                for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                        if ((find(&restored, keys[i].path) != NULL) != keys[i].stays)
                                fail_msg("%s", keys[i].path);
                assert_int_equal(find(&restored, "/1/lease")->expiry->at, NOW + 60);
                assert_int_equal(find(&restored, "/1/lease")->modified, modified);
                assert_true(restored.index >= tree.index + BACKUP_INDEX_STEP);
                assert_true(slice_equals(value_slice(find(&restored, GUARD_MODE_PATH)->value), slice_from("closed")));
                tree_deinit(&tree);
                tree_deinit(&restored);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_new_cluster_has_what_belonged_to_no_machine),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
