/* Archives against GNU tar, in both directions. Shell scripts make the files and compare them. */
#include "data/copier/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <cmocka.h>

#include "os/file.h"

#define SAME(a, b)                                                                                                     \
        "list() { cd $1; find . -printf '%p %y %m %U %G %T@ %n %l\\n' -type f -printf '%p %s\\n' | sort; }; "          \
        "[ \"$(list " a ")\" = \"$(list " b ")\" ] && diff -r --no-dereference -x fifo " a " " b

/* user::rwx user:4242:r-x group::r-- mask::r-x other::--- */
static const char acl[] = "\2\0\0\0"
                          "\1\0\7\0\377\377\377\377"
                          "\2\0\5\0\222\20\0\0"
                          "\4\0\4\0\377\377\377\377"
                          "\20\0\5\0\377\377\377\377"
                          "\40\0\0\0\377\377\377\377";

static char folder[64];
static Error error;
static bool must_be_file;
static uint64_t room = UINT64_MAX;

static uint64_t find_room(const char *path) {
        (void)path;
        return room;
}

static void sh(const char *script) {
        _cleanup_free_ char *line = str_printf("set -e; %s", script);

        if (system(line) != 0) /* NOLINT(cert-env33-c) */
                fail_msg("%s", script);
}

static int enter(void **state) {
        (void)state;
        (void)snprintf(folder, sizeof(folder), "/tmp/faering-archive-XXXXXX");
        return mkdtemp(folder) ? chdir(folder) : -1;
}

static int leave(void **state) {
        (void)state;
        return chdir("/") < 0 ? -1 : file_remove_tree(folder, NULL);
}

static int pack(const char *path, const char *to) {
        _cleanup_close_ int fd = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        return archive_pack(path, "app.db", file_write_all, fd, &error);
}

/* Into "out". */
static int try_unpack(const char *archive) {
        _cleanup_close_ int fd = open(archive, O_RDONLY | O_CLOEXEC);
        uint64_t bytes;

        assert_int_equal(file_remove_tree("out", NULL), 0);
        return archive_unpack(
                fd,
                &(ArchiveUnpack){.path = "out", .file_name = "app.db", .must_be_file = must_be_file, .room = find_room},
                &bytes, &error);
}

static void unpack(const char *archive) {
        if (try_unpack(archive) < 0)
                fail_msg("%s: %s", archive, error.text);
}

static void refuse(const char *archive, const char *text) {
        if (try_unpack(archive) >= 0 || !strstr(error.text, text))
                fail_msg("%s: wanted \"%s\", got \"%s\"", archive, text, error.text);
        error = ERROR_NONE;
}

static void make_tree(void) {
        sh("mkdir -p in/sub/empty; cd in; seq 100000 >numbers; ln numbers sub/again; ln -s /nowhere link; mkfifo fifo\n"
           "echo a >\"$(printf 'e\\314\\201')\"; echo b >\"$(printf '\\303\\251')\"; echo c >\"sub/$(printf '%0200d' "
           "0)\"\n"
           "truncate -s 64M hole holes; echo data | dd of=holes bs=1M seek=7 conv=notrunc status=none; touch empty\n"
           "[ $(id -u) != 0 ] || chown -h 3000000:70 . numbers link; chmod 4711 numbers; chmod 2750 .");
        if (setxattr("in/empty", "user.note", "a\0=\n", 4, 0) < 0 ||
            setxattr("in/sub", "system.posix_acl_default", acl, sizeof(acl) - 1, 0) < 0)
                skip(); /* not on this file system */
        assert_int_equal(setxattr("in/holes", "system.posix_acl_access", acl, sizeof(acl) - 1, 0), 0);
        assert_int_equal(setxattr("in", "user.faering.generation", "7", 1, 0), 0);
}

static void assert_tree(void) {
        char value[sizeof(acl)];

        sh(SAME("in", "out") "; [ $(du -sk out | cut -f1) -lt 2000 ]");
        assert_int_equal(getxattr("out/empty", "user.note", value, sizeof(value)), 4);
        assert_memory_equal(value, "a\0=\n", 4);
        assert_int_equal(getxattr("out/sub", "system.posix_acl_default", value, sizeof(value)), sizeof(acl) - 1);
        assert_memory_equal(value, acl, sizeof(acl) - 1);
        assert_int_equal(getxattr("out/holes", "system.posix_acl_access", value, sizeof(value)), sizeof(acl) - 1);
        assert_memory_equal(value, acl, sizeof(acl) - 1);
        assert_int_equal(getxattr("out", "user.faering.generation", value, sizeof(value)), -1);
}

static void test_gnu_tar_and_we_read_ours(void **state) {
        (void)state;
        make_tree();
        assert_int_equal(pack("in", "a.tar"), 0);
        sh("mkdir out; tar -C out -xpf a.tar --xattrs --acls 2>said; cat said; [ ! -s said ]; [ $(wc -c <a.tar) -lt "
           "2000000 ]");
        assert_tree();
        sh("echo d >\"in/$(printf 'not\\377utf8')\"");
        assert_int_equal(pack("in", "a.tar"), 0);
        unpack("a.tar");
        assert_tree();
}

static void test_we_read_gnu_tars(void **state) {
        (void)state;
        make_tree();
        sh("tar -C in -cSf a.tar --posix --xattrs --acls .; tar -C in -cSf b.tar --posix --xattrs "
           "--xattrs-include='user.*' --acls .");
        unpack("a.tar");
        assert_tree();
        unpack("b.tar");
        assert_tree();
        sh("rm in/hole; find in -exec touch -hd @1000000000 {} +; tar -C in -cSf a.tar .; gzip -k a.tar");
        unpack("a.tar");
        sh(SAME("in", "out"));
        unpack("a.tar.gz");
        sh(SAME("in", "out"));
        sh("tar -C in -cf a.tar sub/again ./sub/again; echo new >in/empty; tar -C in -rf a.tar empty empty");
        unpack("a.tar");
        sh("cmp in/numbers out/sub/again; cmp in/empty out/empty; [ $(stat -c %a out/sub) = 755 ]");
}

static void test_compressed_archives_are_checked_to_their_last_byte(void **state) {
        static const char *const programs[] = {"gzip", "bzip2", "xz", "zstd"};

        (void)state;
        sh("mkdir in; head -c 300000 /dev/urandom >in/file; tar -C in -cf a.tar .");
        for (size_t i = 0; i < ARRAY_SIZE(programs); i++) {
                _cleanup_free_ char *script = str_printf("rm -f z; %s <a.tar >z 2>/dev/null || rm z", programs[i]);

                sh(script);
                if (access("z", F_OK) < 0)
                        continue;
                unpack("z");
                sh("cmp in/file out/file; head -c -3 z >cut; printf 1234 | dd of=z bs=1 seek=100000 conv=notrunc "
                   "status=none");
                refuse("cut", "incomplete");
                refuse("z", "damaged");
        }
}

static void test_a_single_file_is_a_volume_too(void **state) {
        (void)state;
        sh("seq 10 >file; chmod 640 file");
        assert_int_equal(pack("file", "a.tar"), 0);
        unpack("a.tar");
        sh("[ \"$(tar -tf a.tar)\" = app.db ]; cmp file out; [ $(stat -c %a out) = 640 ]; tar -cf a.tar file");
        unpack("a.tar");
        sh("cmp file out/file; mkdir in; cp file in/app.db");
        assert_int_equal(pack("in", "a.tar"), 0);
        unpack("a.tar");
        sh("cmp file out/app.db; tar -cf b.tar in/app.db");
        must_be_file = true;
        refuse("a.tar", "the volume is a file");
        unpack("b.tar");
        sh("cmp file out");
        must_be_file = false;
}

static void test_an_archive_that_is_cut_anywhere_is_refused(void **state) {
        struct stat info;

        (void)state;
        sh("mkdir in; seq 300 >in/a; seq 3 >in/b; tar -C in -b1 --posix -cf a.tar .; cat a.tar a.tar >two; seq 1000 "
           ">text\n"
           "tar -cf none -T /dev/null");
        refuse("two", "data follows its end mark");
        refuse("text", "not a tar archive");
        refuse("none", "no entries");
        assert_int_equal(stat("a.tar", &info), 0);
        for (off_t length = info.st_size - 768; length >= 512; length -= 256) {
                assert_int_equal(truncate("a.tar", length), 0);
                refuse("a.tar", "incomplete");
        }
        assert_int_equal(truncate("a.tar", 0), 0);
        refuse("a.tar", "no bytes");
}

static void test_nothing_is_written_outside(void **state) {
        (void)state;
        sh("mkdir in beside; echo kept >beside/file; cd in; echo new >file; ln file hard; ln -s $PWD/../beside link; "
           "mkdir dir\n"
           "tar -Pcf ../dots --transform s,^,../beside/, file\n"
           "tar -Pcf ../through --transform 's,^file,link/file,' link file\n"
           "tar -Pcf ../hard --transform 's,^file,link/file,RS' link file hard\n"
           "tar -Pcf ../swap --transform 's,^dir,link,' dir link\n"
           "ln -sfn $PWD/../beside/file link; tar -Pcf ../over --transform 's,^file,link,S' link file\n"
           "tar -Pcf ../absolute $(dirname $PWD)/beside/file");
        refuse("dots", "could lead outside");
        refuse("through", "below a symbolic link");
        refuse("hard", "below a symbolic link");
        refuse("swap", "would replace a directory");
        unpack("over");
        sh("[ ! -L out/link ]");
        unpack("absolute");
        sh("[ -f out$PWD/beside/file ]; [ \"$(ls beside; cat beside/file; stat -c %h beside/file)\" = \"$(printf "
           "'file\\nkept\\n1')\" ]");
}

static void test_the_reserve_stays_free(void **state) {
        (void)state;
        sh("touch file; tar -cf a.tar file");
        room = 1000;
        refuse("a.tar", "would fill the disk");
        room = UINT64_MAX;
}

static void test_a_failed_pack_has_no_end_mark(void **state) {
        int ends[2];

        (void)state;
        assert_int_equal(pack("absent", "a.tar"), -ENOENT);
        refuse("a.tar", "no bytes");
        sh("mkdir in; seq 100000 >in/file");
        (void)signal(SIGPIPE, SIG_IGN);
        assert_int_equal(pipe(ends), 0);
        (void)close(ends[0]);
        assert_int_equal(archive_pack("in", "", file_write_all, ends[1], &error), -EPIPE);
        (void)close(ends[1]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_gnu_tar_and_we_read_ours, enter, leave),
                cmocka_unit_test_setup_teardown(test_we_read_gnu_tars, enter, leave),
                cmocka_unit_test_setup_teardown(test_compressed_archives_are_checked_to_their_last_byte, enter, leave),
                cmocka_unit_test_setup_teardown(test_a_single_file_is_a_volume_too, enter, leave),
                cmocka_unit_test_setup_teardown(test_an_archive_that_is_cut_anywhere_is_refused, enter, leave),
                cmocka_unit_test_setup_teardown(test_nothing_is_written_outside, enter, leave),
                cmocka_unit_test_setup_teardown(test_the_reserve_stays_free, enter, leave),
                cmocka_unit_test_setup_teardown(test_a_failed_pack_has_no_end_mark, enter, leave),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
