#include "cli/containers/build-context.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <tar.h>

#include "base/path.h"
#include "client/docker/client.h"
#include "containers/dockerfile/dockerfile.h"
#include "containers/dockerfile/ignore.h"
#include "os/caller.h"
#include "os/confined.h"
#include "os/file.h"
#include "os/start-program.h"
#include "os/user-file.h"

enum { BLOCK = 512, TAR_MODE_AT = 100, TAR_SIZE_AT = 124, TAR_SUM_AT = 148, TAR_TYPE_AT = 156, TAR_MAGIC_AT = 257 };

#define OWN_NAME ".dockerfile"

static void end_child(pid_t child) {
        if (child > 0) {
                (void)kill(child, SIGTERM);
                (void)waitpid(child, NULL, 0);
        }
}

void build_context_deinit(BuildContext *context) {
        if (context->archive >= 0)
                (void)close(context->archive);
        end_child(context->converter);
        end_child(context->tar);
        buffer_deinit(&context->before);
        free(context->dockerfile);
}

int build_context_end(BuildContext *context, Error *error) {
        int status = 0, of_converter = 0;

        if (context->tar > 0)
                (void)waitpid(context->tar, &status, 0);
        if (context->converter > 0)
                (void)waitpid(context->converter, &of_converter, 0);
        context->tar = context->converter = 0;
        return status == 0 && of_converter == 0 ? 0
                                                : error_set(error, -EIO, "tar could not pack all files of the context");
}

/* ---- tar ---- */

/* A confined process cannot start tar, so a child of its own does that work. */
static int start_packer(const char *folder, int names, const int ends[static 2], pid_t *ret) {
        const pid_t child = fork();
        FILE *list;

        if (child < 0)
                return -errno;
        if (child > 0) {
                *ret = child;
                return 0;
        }
        (void)close(ends[0]);
        list = fdopen(names, "r");
        _exit(!list || chdir(folder) < 0 || docker_pack_names(list, ends[1]) < 0);
}

/* `names`: a file with the names of all that is wanted of `folder`, each with a zero byte behind. */
static int start_tar(BuildContext *context, const char *folder, int names, Error *error) {
        const char *const argv[] = {
                "tar", "-cf",  "-",      "--format=pax", "--owner=0", "--group=0", "--numeric-owner", "--no-recursion",
                "-C",  folder, "--null", "-T",           "-",         NULL};
        const char *const environment[] = {"LC_ALL=C", "PATH=/usr/bin:/bin", NULL};
        int ends[2], r;

        if (pipe2(ends, O_CLOEXEC) < 0)
                return error_set_errno(error, -errno, "cannot make a pipe");
        if (process_is_confined)
                r = start_packer(folder, names, ends, &context->tar);
        else
                r = start_program((char *const *)(uintptr_t)argv, (char *const *)(uintptr_t)environment, names, ends[1],
                                  &context->tar);
        (void)close(ends[1]);
        context->archive = ends[0];
        return r < 0 ? error_set_errno(error, r, "cannot run tar") : 0;
}

static int add_name(int names, const char *name, Error *error) {
        int r = file_write_all(names, (Slice){name, strlen(name) + 1});

        return r < 0 ? error_set_errno(error, r, "cannot list the context") : 0;
}

static int list_folder(const char *folder, const StringList *ignored, int names, Error *error) {
        char *const paths[] = {(char *)(uintptr_t)folder, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        size_t skip = strlen(folder) + !str_ends_with(folder, "/");
        FTSENT *found;
        int r = 0;

        if (!tree)
                return error_set_errno(error, -errno, "cannot read %s", folder);
        while (r >= 0 && (found = fts_read(tree))) {
                const char *name = found->fts_level > 0 ? found->fts_path + skip : "";

                if (found->fts_info == FTS_DP || found->fts_level == 0)
                        continue;
                if (ignore_matches(ignored, name)) {
                        if (found->fts_info == FTS_D && !ignore_may_have_exceptions(ignored, name))
                                (void)fts_set(tree, found, FTS_SKIP);
                        continue;
                }
                if (found->fts_info == FTS_DNR || found->fts_info == FTS_ERR || found->fts_info == FTS_NS)
                        r = error_set_errno(error, -found->fts_errno, "error checking context: can't stat '%s'",
                                            found->fts_path);
                else if (!S_ISSOCK(found->fts_statp->st_mode))
                        r = add_name(names, name, error);
        }
        (void)fts_close(tree);
        return r;
}

/* The builder needs the Dockerfile and the file itself, whatever it says; it drops them after. */
static int read_ignored(const char *folder, const char *dockerfile, StringList *ret, Error *error) {
        const char *const needed[] = {IGNORE_FILE, dockerfile};
        _cleanup_free_ char *path = str_printf("%s/" IGNORE_FILE, folder);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = path ? user_file_read_repeatably(path, DOCKERFILE_SIZE_MAX, &text, error) : -ENOMEM;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = ignore_parse(buffer_slice(&text), ret, error);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(needed); i++)
                if (ignore_matches(ret, needed[i]))
                        r = string_list_take(ret, str_printf("!%s", needed[i]));
        return r;
}

/* ---- other modes ---- */

static void set_checksum(char head[static BLOCK]) {
        unsigned sum = 0;

        memset(head + TAR_SUM_AT, ' ', 8); /* the sum itself counts as blanks */
        for (size_t i = 0; i < BLOCK; i++)
                sum += (unsigned char)head[i];
        (void)snprintf(head + TAR_SUM_AT, 8, "%06o", sum);
}

/* Extended headers have the mode 644, too. Theirs means nothing. */
static void convert_header(char head[static BLOCK], bool group_writes) {
        const unsigned mode = strtoul(head + TAR_MODE_AT, NULL, 8) & ALLPERMS & ~(unsigned)S_IWGRP;

        if (mode != 0644 && mode != 0755)
                return;
        (void)snprintf(head + TAR_MODE_AT, 8, "%07o", mode | (group_writes ? S_IWGRP : 0));
        set_checksum(head);
}

/* The size in the records of an extended header, each "LENGTH KEY=VALUE\n", or 0. A file of 8 GiB has it only there. */
static uint64_t find_extended_size(const char *records, size_t length) {
        for (size_t at = 0, step = 1; at < length && step > 0; at += step) {
                char *rest;

                step = strtoul(records + at, &rest, 10);
                if (str_starts_with(rest, " size="))
                        return strtoull(rest + strlen(" size="), NULL, 10);
        }
        return 0;
}

/* Copies what our own tar writes. Its option --mode would also change a private file. */
static bool convert_archive(FILE *from, FILE *to, bool group_writes) {
        uint64_t extended_size = 0;
        char head[BLOCK + 1] = "", block[BLOCK];

        while (fread(head, BLOCK, 1, from) == 1) {
                const uint64_t size = extended_size ?: strtoull(head + TAR_SIZE_AT, NULL, 8);
                _cleanup_buffer_ Buffer records = BUFFER_INIT;

                convert_header(head, group_writes);
                if (fwrite(head, BLOCK, 1, to) != 1)
                        return false;
                for (uint64_t done = 0; done < size; done += BLOCK)
                        if (fread(block, BLOCK, 1, from) != 1 || fwrite(block, BLOCK, 1, to) != 1 ||
                            (head[TAR_TYPE_AT] == 'x' && buffer_append(&records, block, BLOCK) < 0))
                                return false;
                extended_size = head[TAR_TYPE_AT] == 'x' ? find_extended_size(buffer_string(&records) ?: "", size) : 0;
        }
        return !ferror(from) && fflush(to) == 0;
}

int build_context_convert_modes(BuildContext *context, bool group_writes, Error *error) {
        _cleanup_close_ int packed = -1, converted = -1;
        int ends[2];

        if (pipe2(ends, O_CLOEXEC) < 0)
                return error_set_errno(error, -errno, "cannot make a pipe");
        packed = context->archive;
        context->archive = ends[0];
        converted = ends[1];
        context->converter = fork();
        if (context->converter == 0) {
                FILE *from = fdopen(packed, "r"), *to = fdopen(converted, "w");

                (void)close(context->archive);
                _exit(!from || !to || !convert_archive(from, to, group_writes));
        }
        return context->converter < 0 ? error_set_errno(error, -errno, "cannot start a process") : 0;
}

/* ---- the Dockerfile ---- */

static int read_all(int from, Buffer *to) {
        ssize_t n;
        void *room;

        while ((room = buffer_reserve(to, 65536)) && (n = read(from, room, 65536)) > 0)
                buffer_commit(to, (size_t)n);
        return room ? 0 : -ENOMEM;
}

/* One that is not in the context goes along under a name of its own: as the first file of the archive. */
static int bring_dockerfile(BuildContext *context, Slice text) {
        static const char zeros[BLOCK];
        char head[BLOCK] = OWN_NAME;

        (void)snprintf(head + 100, 8, "%07o", 0644);
        (void)snprintf(head + 108, 8, "%07o", 0);
        (void)snprintf(head + 116, 8, "%07o", 0);
        (void)snprintf(head + 124, 12, "%011zo", text.length);
        (void)snprintf(head + 136, 12, "%011o", 0);
        head[TAR_TYPE_AT] = REGTYPE;
        (void)snprintf(head + TAR_MAGIC_AT, 6, "ustar");
        (void)snprintf(head + TAR_MAGIC_AT + 6, 3, "00");
        set_checksum(head);
        context->dockerfile = strdup(OWN_NAME);
        (void)buffer_append(&context->before, head, sizeof(head));
        (void)buffer_append(&context->before, text.data, text.length);
        (void)buffer_append(&context->before, zeros, (BLOCK - text.length % BLOCK) % BLOCK);
        return context->dockerfile && buffer_data(&context->before) ? 0 : -ENOMEM;
}

/* `root`: the folder without links. */
static int find_dockerfile(BuildContext *context, const char *root, const char *dockerfile, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(DOCKERFILE_SIZE_MAX);
        _cleanup_free_ char *own = str_printf("%s/Dockerfile", root), *lower = str_printf("%s/dockerfile", root);
        size_t length = str_equals(root, "/") ? 0 : strlen(root);
        _cleanup_free_ char *path = NULL;
        int r;

        if (dockerfile && str_equals(dockerfile, "-")) {
                r = read_all(STDIN_FILENO, &text);
                return r < 0 ? r : bring_dockerfile(context, buffer_text(&text));
        }
        if (dockerfile && user_file_is_stream(dockerfile)) {
                r = user_file_read_repeatably(dockerfile, DOCKERFILE_SIZE_MAX, &text, error);
                return r < 0 ? r : bring_dockerfile(context, buffer_text(&text));
        }
        if (!own || !lower)
                return -ENOMEM;
        if (!dockerfile && user_file_look(own, NULL) < 0 && user_file_look(lower, NULL) == 0)
                dockerfile = lower;
        path = user_file_resolve(dockerfile ? dockerfile : own);
        if (!path)
                return error_set_errno(error, -errno,
                                       "unable to prepare context: unable to evaluate symlinks in Dockerfile path: %s",
                                       dockerfile ? dockerfile : own);
        if (strncmp(path, root, length) == 0 && path[length] == '/') {
                context->dockerfile = strdup(path + length + 1);
                return context->dockerfile ? 0 : -ENOMEM;
        }
        r = user_file_read_repeatably(path, DOCKERFILE_SIZE_MAX, &text, error);
        return r < 0 ? r : bring_dockerfile(context, buffer_text(&text));
}

/* ---- all ---- */

static bool is_wanted(const StringList *ignored, const char *name) {
        return !ignore_matches(ignored, name);
}

/* BuildKit would read this file in place of .dockerignore, so it may be all that keeps a secret out of the image. */
static void warn_of_own_rules(const char *folder, const char *dockerfile) {
        _cleanup_free_ char *path =
                dockerfile ? str_printf("%s" IGNORE_FILE, dockerfile) : str_printf("%s/Dockerfile" IGNORE_FILE, folder);

        if (path && user_file_look(path, NULL) == 0)
                (void)fprintf(stderr,
                              "warning: %s is not read. Move its rules to the file " IGNORE_FILE
                              " of the build's context\n",
                              path);
}

/* Finds the Dockerfile and the rules. *ret_folder has all that these let through. */
static int prepare_folder(BuildContext *context, const char *folder, const char *dockerfile, StringList *ignored,
                          char **ret_folder, Error *error) {
        UserFileFilter filter = {.rules = ignored, .wants = is_wanted};
        _cleanup_free_ char *root = user_file_resolve(folder);
        const char *source = caller_get() ? folder : root; /* a mirror has the files under the names that are used */
        int r;

        if (!root)
                return error_set_errno(error, -errno, "unable to prepare context: path \"%s\"", folder);
        r = find_dockerfile(context, root, dockerfile, error);
        if (r < 0)
                return r;
        r = read_ignored(source, context->dockerfile, ignored, error);
        if (r < 0)
                return r;
        r = ignore_list_skips(ignored, &filter.skips) ?: user_file_fetch(source, &filter, ret_folder, error);
        string_list_deinit(&filter.skips);
        return r;
}

int build_context_fetch(const char *folder, const char *dockerfile, Error *error) {
        _cleanup_(build_context_deinit) BuildContext context = {.archive = -1};
        _cleanup_string_list_ StringList ignored = {0};
        _cleanup_free_ char *root = NULL;

        return prepare_folder(&context, folder, dockerfile, &ignored, &root, error);
}

int build_context_open_folder(const char *folder, const char *dockerfile, BuildContext *ret, Error *error) {
        _cleanup_(build_context_deinit) BuildContext context = {.archive = -1};
        _cleanup_string_list_ StringList ignored = {0};
        _cleanup_close_ int names = memfd_create("names", MFD_CLOEXEC);
        _cleanup_free_ char *root = NULL;
        int r;

        if (names < 0)
                return -errno;
        r = prepare_folder(&context, folder, dockerfile, &ignored, &root, error);
        if (r < 0)
                return r;
        warn_of_own_rules(folder, dockerfile);
        r = list_folder(root, &ignored, names, error);
        if (r >= 0 && lseek(names, 0, SEEK_SET) < 0)
                r = -errno;
        if (r >= 0)
                r = start_tar(&context, root, names, error);
        if (r < 0)
                return r;
        *ret = context;
        context = (BuildContext){.archive = -1};
        return 0;
}

int build_context_open_packed(int archive, const char *folder, const char *dockerfile, BuildContext *ret,
                              Error *error) {
        _cleanup_(build_context_deinit) BuildContext context = {.archive = fcntl(archive, F_DUPFD_CLOEXEC, 3)};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (context.archive < 0)
                return error_set_errno(error, -errno, "cannot read the archive of %s", folder);
        if (dockerfile && !path_is_within(dockerfile, folder)) {
                r = user_file_read_repeatably(dockerfile, DOCKERFILE_SIZE_MAX, &text, error);
                if (r >= 0)
                        r = bring_dockerfile(&context, buffer_text(&text));
        } else {
                context.dockerfile = dockerfile ? str_printf(".%s", dockerfile + strlen(folder)) : strdup("Dockerfile");
                r = context.dockerfile ? 0 : -ENOMEM;
        }
        if (r < 0)
                return r;
        *ret = context;
        context = (BuildContext){.archive = -1};
        return 0;
}

/* tar, or what compresses it: gzip, bzip2, xz, zstd. */
static bool is_archive(Slice head) {
        static const Slice magics[] = {{"\x1f\x8b", 2}, {"BZh", 3}, {"\xfd\x37zXZ", 5}, {"\x28\xb5\x2f\xfd", 4}};

        for (size_t i = 0; i < ARRAY_SIZE(magics); i++)
                if (head.length > magics[i].length && memcmp(head.data, magics[i].data, magics[i].length) == 0)
                        return true;
        return head.length >= BLOCK && memcmp(head.data + TAR_MAGIC_AT, "ustar", 5) == 0;
}

int build_context_open_input(const char *dockerfile, BuildContext *ret, Error *error) {
        _cleanup_(build_context_deinit) BuildContext context = {.archive = -1};
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(DOCKERFILE_SIZE_MAX);
        char head[BLOCK];
        size_t length = 0;
        ssize_t n = 1;
        int r;

        while (length < sizeof(head) && (n = read(STDIN_FILENO, head + length, sizeof(head) - length)) > 0)
                length += (size_t)n;
        if (n < 0)
                return error_set_errno(error, -errno, "cannot read standard input");
        if (is_archive((Slice){head, length})) {
                r = buffer_append(&context.before, head, length);
                context.archive = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
                context.dockerfile = strdup(dockerfile ?: "Dockerfile");
        } else if (dockerfile) {
                return error_set(error, -EINVAL,
                                 "standard input is a Dockerfile, and --file names another: leave one of them out");
        } else {
                r = buffer_append(&text, head, length);
                if (r >= 0)
                        r = read_all(STDIN_FILENO, &text);
                if (r >= 0)
                        r = bring_dockerfile(&context, buffer_text(&text));
                context.archive = open("/dev/null", O_RDONLY | O_CLOEXEC);
        }
        if (r < 0 || context.archive < 0 || !context.dockerfile)
                return r < 0 ? r : -ENOMEM;
        *ret = context;
        context = (BuildContext){.archive = -1};
        return 0;
}
