/* Which files may change without a new ctime, as this process really holds them. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "data/copier/busy.h"

enum { PAGE = 4096 };

/* Whether the file would count as settled if it had last changed so many seconds ago. */
static bool is_settled_after(const struct stat *file, Usec seconds) {
        _cleanup_busy_ Busy busy = {0};

        assert_int_equal(busy_read(&busy), 0);
        busy.at = (WallUsec)(((Usec)file->st_ctim.tv_sec + seconds) * USEC_PER_SEC) + file->st_ctim.tv_nsec / 1000;
        return busy_is_settled(&busy, file);
}

static void test_a_file_is_in_doubt_while_it_is_fresh_open_or_mapped(void **state) {
        char path[] = "/tmp/faering-busy-XXXXXX";
        const int fd = mkostemp(path, O_CLOEXEC), reader = open(path, O_RDONLY | O_CLOEXEC);
        struct stat file;
        void *mapped;

        (void)state;
        assert_int_equal(unlink(path), 0);
        assert_int_equal(ftruncate(fd, PAGE), 0);
        assert_int_equal(fstat(fd, &file), 0);
        assert_false(is_settled_after(&file, 10));

        mapped = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        assert_ptr_not_equal(mapped, MAP_FAILED);
        assert_int_equal(close(fd), 0);
        assert_false(is_settled_after(&file, 1000000));

        assert_int_equal(munmap(mapped, PAGE), 0);
        assert_false(is_settled_after(&file, 0));
        assert_true(is_settled_after(&file, 1000));
        assert_int_equal(close(reader), 0);
}

static void test_only_a_shared_and_writable_mapping_of_a_file_counts(void **state) {
        Mapping mapping = {0};

        (void)state;
        assert_false(mapping_read("7f00-7f10 rw-p 00000000 fe:01 4711 /srv/db\n", &mapping));
        assert_false(mapping_read("7f00-7f10 r--s 00000000 fe:01 4711 /srv/db\n", &mapping));
        assert_false(mapping_read("7f00-7f10 rw-s 00000000 00:00 0\n", &mapping));
        assert_true(mapping_read("7f00-7f10 rw-s 00000000 fe:01 4711        /srv/my db\n", &mapping));
        assert_int_equal(mapping.inode, 4711);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_file_is_in_doubt_while_it_is_fresh_open_or_mapped),
                cmocka_unit_test(test_only_a_shared_and_writable_mapping_of_a_file_counts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
