/* Which files of a client's list have to be fetched, and what a list cannot do to the engine's disk. */
#include "containers/buildkit/mirror-update.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>
#include <sys/stat.h>

#include "os/file.h"

typedef struct Listed {
        const char *path; /* NULL: the list ends */
        uint32_t mode;
        const char *link;
        int64_t modified;
} Listed;

#define FILE_AT(path, time) {path, S_IFREG | 0644, "", time}
#define FOLDER(path) {path, S_IFDIR | 0755, "", 1}

static char root[] = "/tmp/faering-test-XXXXXX";

static int make_root(void **state) {
        (void)state;
        return mkdtemp(root) ? chdir(root) : -1;
}

static int remove_root(void **state) {
        (void)state;
        return file_remove_tree(root, NULL);
}

/* `wanted`: the paths that must be asked for; NULL: the list is refused. Those that `arrive` are then written. */
static void update(const Listed *listed, const char *wanted, bool arrive) {
        _cleanup_(file_list_deinit) FileList list = {0};
        _cleanup_buffer_ Buffer asked = BUFFER_INIT;

        for (; listed->path; listed++)
                assert_int_equal(file_list_add(&list, &(FileStat){.path = slice_from(listed->path),
                                                                  .link = slice_from(listed->link),
                                                                  .attributes = {"", 0},
                                                                  .mode = listed->mode,
                                                                  .size = 1,
                                                                  .modified = listed->modified}),
                                 0);
        assert_int_equal(mirror_update(root, &list, NULL), wanted ? 0 : -EBADMSG);
        for (size_t i = 0; i < list.length; i++) {
                const ListedFile *file = &list.items[i];
                _cleanup_close_ int fd = file->wanted && arrive ? mirror_open_file(root, file) : -1;

                if (file->wanted)
                        (void)buffer_printf(&asked, "%s ", file->stat.path.data);
                if (file->wanted && arrive)
                        assert_true(write(fd, "x", 1) == 1 && mirror_end_file(fd, file) == 0);
        }
        assert_string_equal(buffer_string(&asked), wanted ?: "");
}

static void test_only_changed_files_are_wanted(void **state) {
        const Listed first[] = {FOLDER("d"), FILE_AT("d/a", 5), FILE_AT("d/b", 5), FILE_AT("gone", -5), {0}};
        const Listed second[] = {FOLDER("d"), FILE_AT("d/a", 5), FILE_AT("d/b", 6), {0}};

        (void)state;
        update(first, "d/a d/b gone ", true);
        update(first, "", true);
        update(second, "d/b ", false);
        assert_int_equal(access("gone", F_OK), -1);
        update(second, "d/b ", true); /* the transfer before was cut off */
        update((const Listed[]){FILE_AT("d", 1), {0}}, "d ", true);
        update(second, "d/a d/b ", true);
}

static void test_two_names_of_a_file_can_part(void **state) {
        const Listed joined[] = {FILE_AT("a", 5), {"b", S_IFREG | 0644, "a", 5}, {0}};
        struct stat info;

        (void)state;
        update(joined, "a ", true);
        update(joined, "", true);
        assert_true(stat("b", &info) == 0 && info.st_nlink == 2);
        update((const Listed[]){FILE_AT("a", 5), FILE_AT("b", 5), {0}}, "b ", true);
}

static void test_no_path_leads_out(void **state) {
        const Listed lists[][3] = {{FILE_AT("../x", 1)},
                                   {FOLDER(".."), FILE_AT("../x", 1)},
                                   {{"l", S_IFLNK | 0777, "/tmp", 1}, FILE_AT("l/x", 1)},
                                   {{"h", S_IFREG | 0644, "/etc/passwd", 1}},
                                   {FOLDER("twice"), {"twice", S_IFLNK | 0777, "/tmp", 1}}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                update(lists[i], NULL, false);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_changed_files_are_wanted),
                                           cmocka_unit_test(test_two_names_of_a_file_can_part),
                                           cmocka_unit_test(test_no_path_leads_out)};

        return cmocka_run_group_tests(tests, make_root, remove_root);
}
