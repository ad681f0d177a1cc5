#include "containers/build/sources.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/xattr.h>

#include "base/array.h"
#include "containers/build/tree.h"
#include "containers/dockerfile/glob.h"
#include "containers/dockerfile/path.h"
#include "containers/image/download.h"
#include "containers/runtime/tree-archive.h"
#include "os/file.h"

#define SUM_ATTRIBUTE "trusted.faering.sum"

enum { BLOCK = 65536, TEXT_MODE = 0644 };

static void source_deinit(Source *source) {
        free(source->path);
        free(source->name);
        free(source->pattern);
}

void sources_deinit(Sources *sources) {
        for (size_t i = 0; i < sources->length; i++)
                source_deinit(&sources->items[i]);
        free(sources->items);
        free(sources->folder);
        free(sources->root);
        free(sources->lower);
}

/* Takes the source. */
static int add(Sources *sources, Source *source) {
        if (!source->path || !source->name ||
            array_reserve(&sources->items, &sources->capacity, sources->length + 1) < 0)
                return -ENOMEM;
        sources->items[sources->length++] = *source;
        *source = (Source){0};
        return 0;
}

/* ---- sums ---- */

static int sum_contents(const char *path, char ret[static DIGEST_TEXT_MAX], Error *error) {
        _cleanup_digester_ Digester digester = {0};
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        char block[BLOCK];
        ssize_t n;

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        if (digester_init(&digester) < 0)
                return -ENOMEM;
        while ((n = read(fd, block, sizeof(block))) > 0)
                digester_add(&digester, block, (size_t)n);
        if (n < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        digester_end(&digester, ret);
        return 0;
}

static int sum_file(const char *path, bool remembers, char ret[static DIGEST_TEXT_MAX], Error *error) {
        int r;

        if (remembers && lgetxattr(path, SUM_ATTRIBUTE, ret, DIGEST_TEXT_MAX) == DIGEST_TEXT_MAX)
                return 0;
        r = sum_contents(path, ret, error);
        if (r >= 0 && remembers)
                (void)lsetxattr(path, SUM_ATTRIBUTE, ret, DIGEST_TEXT_MAX, 0); /* or it is read again next time */
        return r;
}

typedef struct Summing {
        const Sources *sources;
        Digester digester;
} Summing;

/* Times do not count: a fresh clone has others. Owners count only where they are kept. */
static int sum_entry(void *userdata, const TreeEntry *entry, Error *error) {
        Summing *summing = userdata;
        const Sources *sources = summing->sources;
        const struct stat *info = entry->info;
        char more[PATH_MAX], facts[160], sum[DIGEST_TEXT_MAX] = "";
        ssize_t n;
        int r;

        if (entry->is_left || (S_ISDIR(info->st_mode) && !entry->below[0]))
                return 0;
        r = sources->progress(sources->userdata, 0, 0);
        if (r >= 0 && S_ISREG(info->st_mode))
                r = sum_file(entry->path, sources->remembers, sum, error);
        if (r < 0)
                return r;
        n = S_ISLNK(info->st_mode) ? readlink(entry->path, more, sizeof(more))
                                   : lgetxattr(entry->path, "security.capability", more, sizeof(more));
        n = max_of(n, (ssize_t)0);
        (void)snprintf(facts, sizeof(facts), "%o %u %u %jx %zd %.*s", info->st_mode, sources->lower ? info->st_uid : 0,
                       sources->lower ? info->st_gid : 0, (uintmax_t)info->st_rdev, n, DIGEST_LENGTH, sum);
        digester_add(&summing->digester, entry->below, strlen(entry->below) + 1);
        digester_add(&summing->digester, facts, strlen(facts) + 1);
        digester_add(&summing->digester, more, (size_t)n);
        return 0;
}

static int sum_items(Sources *sources, Error *error) {
        Summing summing = {.sources = sources};
        char digest[DIGEST_TEXT_MAX];
        int r = digester_init(&summing.digester);

        for (size_t i = 0; r >= 0 && i < sources->length; i++) {
                const Source *item = &sources->items[i];
                const char *name = item->kind == SOURCE_FOLDER ? "/" : item->name;
                const TreeWalk walk = {.top = item->path,
                                       .pattern = item->pattern,
                                       .excludes = &sources->step->excludes,
                                       .visit = sum_entry,
                                       .userdata = &summing};

                digester_add(&summing.digester, name, strlen(name) + 1);
                r = tree_walk(&walk, error);
        }
        if (r >= 0) {
                digester_end(&summing.digester, digest);
                (void)snprintf(sources->sum, sizeof(sources->sum), "%s:%s",
                               sources->length != 1                      ? "multi"
                               : sources->items[0].kind == SOURCE_FOLDER ? "dir"
                                                                         : "file",
                               digest_hex(digest));
        }
        digester_deinit(&summing.digester);
        return r;
}

/* ---- in the root ---- */

static int refuse_missing(const Sources *sources, const char *path, Error *error) {
        if (sources->step->rules == BUILD_BUILDKIT)
                return error_set(error, -ENOENT, "\"%s\": not found%s", path,
                                 sources->lower ? "" : " in the build context, or excluded by .dockerignore");
        return error_set(
                error, -ENOENT, "%sstat %s: file does not exist",
                sources->lower ? "" : "file not found in build context or excluded by .dockerignore: ", path + 1);
}

/* `path` is clean and absolute, and may be a link. `pattern`: see Source. */
static int add_path(Sources *sources, const char *path, const char *pattern, Error *error) {
        _cleanup_(source_deinit)
                Source source = {.name = strdup(strrchr(path, '/') + 1), .pattern = pattern ? strdup(pattern) : NULL};
        struct stat info;
        int r = tree_follow(sources->root, path, &source.path, error);

        if (r < 0 || (pattern && !source.pattern))
                return r < 0 ? r : -ENOMEM;
        if (lstat(source.path, &info) < 0)
                return errno == ENOENT || errno == ENOTDIR ? refuse_missing(sources, path, error)
                                                           : error_set_errno(error, -errno, "cannot read %s", path);
        if (S_ISDIR(info.st_mode))
                source.kind = SOURCE_FOLDER;
        else if (sources->step->unpacks_files && S_ISREG(info.st_mode) && tree_is_archive(source.path))
                source.kind = SOURCE_ARCHIVE;
        return add(sources, &source);
}

/* BuildKit follows links in the folders before the first wildcard. The classic builder follows none. */
static int add_matches(Sources *sources, const char *path, const char *pattern, Error *error) {
        const size_t wildcard = sources->step->rules == BUILD_BUILDKIT ? strcspn(path, "*?[") : 1;
        const size_t plain = (size_t)((const char *)memrchr(path, '/', wildcard) - path);
        _cleanup_free_ char *folder = slice_dup((Slice){path, plain}), *top = NULL;
        _cleanup_string_list_ StringList matches = {0};
        int r = folder ? tree_follow(sources->root, folder, &top, error) : -ENOMEM;

        if (r < 0)
                return r;
        if (access(top, F_OK) < 0)
                return refuse_missing(sources, folder, error);
        r = tree_match(top, path + plain + 1, &matches, error);
        for (size_t i = 0; r >= 0 && i < matches.length; i++) {
                _cleanup_free_ char *match = str_printf("%s%s", folder, matches.items[i]);

                r = match ? add_path(sources, match, pattern, error) : -ENOMEM;
        }
        return r;
}

/* The classic builder matches a pattern as it is written, so "a/" matches nothing. */
static int add_written(Sources *sources, const char *written, const char *pattern, Error *error) {
        _cleanup_free_ char *path = path_resolve("", written);

        if (!path)
                return -ENOMEM;
        if (sources->step->kind == INSTRUCTION_RUN || !glob_is_pattern(path))
                return add_path(sources, path, pattern, error);
        if (sources->step->rules == BUILD_CLASSIC && str_ends_with(written, "/"))
                return 0;
        return add_matches(sources, path, pattern, error);
}

/* A copy follows no link below its folder, so it would not find what lies behind one. */
static int check_way(const Sources *sources, const char *folder, const char *below, Error *error) {
        _cleanup_free_ char *top = NULL, *plain = NULL, *above = NULL, *followed = NULL;
        struct stat info;
        int r = tree_follow(sources->root, folder, &top, error);

        if (r < 0)
                return r;
        plain = str_printf("%s%s", top, below);
        above = plain ? slice_dup((Slice){plain, (size_t)(strrchr(plain, '/') - plain)}) : NULL;
        r = above ? tree_follow(sources->root, above + strlen(sources->root), &followed, error) : -ENOMEM;
        if (r < 0)
                return r;
        if (!str_equals(followed, above))
                return error_set(error, -ENOENT, "--parents cannot copy %s, because it lies behind a link", below + 1);
        return lstat(plain, &info) < 0 ? refuse_missing(sources, plain + strlen(sources->root), error) : 0;
}

/* With --parents, "a/./b/c" means "b/c" of the folder "a". Without the dot, the folder is the root. */
static int add_with_parents(Sources *sources, const char *written, Error *error) {
        const char *dot = strstr(written, "/./");
        _cleanup_free_ char *folder = slice_dup((Slice){written, dot ? (size_t)(dot - written) : 0});
        _cleanup_free_ char *pattern = path_resolve("", dot ? dot + 3 : written);
        int r;

        if (!folder || !pattern)
                return -ENOMEM;
        r = glob_is_pattern(written) ? 0 : check_way(sources, folder, pattern, error);
        return r < 0 ? r : add_written(sources, folder, pattern[1] ? pattern + 1 : NULL, error);
}

static bool leads_out(const char *path) {
        Slice rest = slice_from(path), part;
        int depth = 0;

        while (depth >= 0 && slice_split(&rest, '/', &part))
                depth += slice_equals(part, slice_from("..")) ? -1
                                                              : part.length > 0 && !slice_equals(part, slice_from("."));
        return depth < 0;
}

/* ---- outside ---- */

static int add_url(Sources *sources, const char *url, Error *error) {
        const Step *step = sources->step;
        _cleanup_(source_deinit) Source source = {.outside = true};
        char sum[DIGEST_TEXT_MAX];
        int r = download_file(url, sources->folder, sources->blocklist, sources->progress, sources->userdata,
                              &source.name, &source.path, error);

        if (r < 0)
                return r;
        r = step->checksum ? sum_contents(source.path, sum, error) : 0;
        if (r < 0)
                return r;
        if (step->checksum && !str_equals(sum, step->checksum))
                return error_set(error, -EBADMSG, "digest mismatch %s: %s", sum, step->checksum);
        if (step->rules == BUILD_BUILDKIT) {
                free(source.name);
                source.name = build_url_name(url);
        }
        if (step->unpacks_urls && tree_is_archive(source.path))
                source.kind = SOURCE_ARCHIVE;
        return add(sources, &source);
}

static int add_document(Sources *sources, const char *name, const char *text, Error *error) {
        _cleanup_(source_deinit) Source source = {.path = str_printf("%s/text-%zu", sources->folder, sources->length),
                                                  .name = strdup(strrchr(name, '/') ? strrchr(name, '/') + 1 : name),
                                                  .outside = true};
        int r = source.path ? file_replace(source.path, TEXT_MODE, slice_from(text), false, error) : -ENOMEM;

        if (r < 0)
                return r;
        if (str_equals(source.name ?: "", ".") || str_equals(source.name ?: "", ".."))
                return error_set(error, -EINVAL, "a here-document cannot be called %s", name);
        return add(sources, &source);
}

/* ---- all ---- */

int sources_mount(Sources *sources, Error *error) {
        if (!sources->lower)
                return 0;
        free(take_ptr(sources->root));
        return tree_mount(sources->folder, sources->lower, &sources->root, error);
}

static int add_one(Sources *sources, const char *written, Error *error) {
        const Step *step = sources->step;

        if (step->kind == INSTRUCTION_ADD && build_is_url(written))
                return add_url(sources, written, error);
        if (step->rules == BUILD_CLASSIC && !sources->lower && leads_out(written))
                return error_set(error, -EINVAL, "forbidden path outside the build context: %s ()", written);
        return step->parents ? add_with_parents(sources, written, error) : add_written(sources, written, NULL, error);
}

int sources_find(Sources *sources, Error *error) {
        const Step *step = sources->step;
        int r = sources_mount(sources, error);

        for (size_t i = 0; r >= 0 && i < sources->input->paths.length; i++)
                r = add_one(sources, sources->input->paths.items[i], error);
        for (size_t i = 0; r >= 0 && step->kind != INSTRUCTION_RUN && i < step->documents.length; i += 2)
                r = add_document(sources, step->documents.items[i], step->documents.items[i + 1], error);
        if (r < 0)
                return r;
        if (sources->length == 0 && step->rules == BUILD_CLASSIC)
                return error_set(error, -ENOENT, "no source files were specified");
        return sum_items(sources, error);
}
