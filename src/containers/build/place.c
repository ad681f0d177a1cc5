#include "containers/build/place.h"

#include <errno.h>
#include <fcntl.h>

#include "containers/build/tree-copy.h"
#include "containers/runtime/files-view.h"
#include "containers/runtime/tree-archive.h"
#include "containers/runtime/user.h"

typedef struct Work {
        const Placing *placing;
        const Step *step;
        char *root; /* of the image */
        uid_t uid;  /* of --chown, or root */
        gid_t gid;
} Work;

static void work_deinit(Work *work) {
        free(work->root);
}

/* ---- the owner ---- */

static int look_up(const Work *work, const char *name, ImageUser *ret, Error *error) {
        _cleanup_close_ int root = open(work->root, O_PATH | O_DIRECTORY | O_CLOEXEC);
        const StringList none = {0};

        if (root < 0)
                return error_set_errno(error, -errno, "cannot open %s", work->root);
        return image_user_find(root, name, &none, ret, error);
}

/* 1: the image knows the name. If not, BuildKit goes on without it. */
static int look_up_known(const Work *work, const char *name, const char *instead, ImageUser *ret, Error *error) {
        Error reason = ERROR_NONE;
        int r = look_up(work, name, ret, &reason);

        if (r == -EINVAL && work->step->rules == BUILD_BUILDKIT)
                return string_list_take(work->placing->warnings,
                                        str_printf("%s; as in Docker, %s stands for it", reason.text, instead));
        return r < 0 ? error_set(error, r, "%s", reason.text) : 1;
}

/* Without a group, a number is the group's, too. A name is the group's for the classic builder; BuildKit takes the user's group. */
static int find_owner(Work *work, Error *error) {
        const char *owner = work->step->owner, *colon = strchr(owner, ':');
        _cleanup_free_ char *name = slice_dup((Slice){owner, strcspn(owner, ":")}), *group = NULL;
        _cleanup_free_ ImageUser *user = calloc(1, sizeof(*user));
        uint64_t number;
        int r = name && user ? look_up_known(work, name, "root", user, error) : -ENOMEM;

        if (r > 0) {
                work->uid = user->uid;
                work->gid = str_parse_u64(slice_from(name), UINT32_MAX, &number) >= 0 ? (gid_t)number : user->gid;
        }
        if (r < 0 || (!colon && work->step->rules == BUILD_BUILDKIT))
                return min_of(r, 0);
        group = str_printf("0:%s", colon ? colon + 1 : name);
        r = group ? look_up_known(work, group, "the user's group", user, error) : -ENOMEM;
        if (r > 0)
                work->gid = user->gid;
        return min_of(r, 0);
}

/* ---- folders ---- */

static bool is_folder(const char *path) {
        struct stat info;

        return lstat(path, &info) >= 0 && S_ISDIR(info.st_mode);
}

/* Who gets a new folder. */
typedef enum Heir {
        HEIR_OWNER, /* that of --chown, or root */
        HEIR_ROOT,
        HEIR_NONE, /* root, with the group of the folder above if that passes its group on */
} Heir;

/* Makes the first `length` bytes of `path`, and the folders above. BuildKit has one rule for all; `classic` is the other builder's. */
static int make_folders(const Work *work, const char *path, size_t length, Heir classic, Error *error) {
        const Heir heir = work->step->rules == BUILD_CLASSIC ? classic : work->step->owner ? HEIR_OWNER : HEIR_NONE;
        const uid_t uid = heir == HEIR_OWNER ? work->uid : 0;
        const gid_t gid = heir == HEIR_OWNER ? work->gid : 0;
        const size_t root = strlen(work->root);

        for (size_t end = root + 1; end <= length; end++) {
                _cleanup_free_ char *folder = NULL;

                if (end < length && path[end] != '/')
                        continue;
                folder = slice_dup((Slice){path, end});
                if (!folder)
                        return -ENOMEM;
                if (is_folder(folder))
                        continue;
                if (mkdir(folder, 0755) < 0 || (heir != HEIR_NONE && chown(folder, uid, gid) < 0))
                        return errno == EEXIST ? error_set(error, -ENOTDIR, "%s is not a folder", folder + root)
                                               : error_set_errno(error, -errno, "cannot make %s", folder + root);
        }
        return 0;
}

static size_t length_above(const char *path) {
        return (size_t)(strrchr(path, '/') - path);
}

/* ---- one source ---- */

typedef struct Unpacking {
        const char *path;
        int archive;
} Unpacking;

static int unpack(void *userdata, Error *error) {
        const Unpacking *unpacking = userdata;

        return tree_unpack(&(TreeUnpack){.path = unpacking->path}, unpacking->archive, error);
}

static int place_archive(const Work *work, const Source *source, const char *target, Error *error) {
        const Step *step = work->step;
        _cleanup_close_ int archive = open(source->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        const char *path = target + strlen(work->root);
        Unpacking unpacking = {.path = path[0] ? path : "/", .archive = archive};
        int r;

        if (archive < 0)
                return error_set_errno(error, -errno, "cannot read %s", source->name);
        r = make_folders(work, target, strlen(target), HEIR_ROOT, error);
        if (r < 0)
                return r;
        if ((step->owner || step->mode || step->excludes.length > 0) &&
            string_list_take(work->placing->warnings,
                             str_printf("%s is unpacked as it is: as in Docker 26, --chown, --chmod and --exclude do "
                                        "not apply to the files in an archive",
                                        source->name)) < 0)
                return -ENOMEM;
        return files_view_run(&(FilesView){.root = work->root}, unpack, &unpacking, error);
}

/* Files of an image keep their owners, and all others are root's. */
static bool keeps_owner(const Work *work, const Source *source) {
        return !work->step->owner && !source->outside && work->placing->sources->lower;
}

static int copy_to(const Work *work, const Source *source, const char *target, Error *error) {
        const Step *step = work->step;
        const TreeCopy copy = {.from = source->path,
                               .to = target,
                               .pattern = source->pattern,
                               .excludes = &step->excludes,
                               .root_length = strlen(work->root),
                               .rules = step->rules,
                               .gives = !keeps_owner(work, source),
                               .uid = work->uid,
                               .gid = work->gid,
                               .mode = step->mode};

        return tree_copy(&copy, error);
}

/* The classic builder gives the target itself to the owner, and not the folders above it. */
static int place_folder(const Work *work, const Source *source, const char *target, Error *error) {
        int r = make_folders(work, target, length_above(target), HEIR_ROOT, error);

        if (r < 0)
                return r;
        r = make_folders(work, target, strlen(target), HEIR_OWNER, error);
        return r < 0 ? r : copy_to(work, source, target, error);
}

/* A file takes the target's own name, unless that is a folder. */
static int place_file(const Work *work, const Source *source, const char *target, Error *error) {
        const bool goes_inside = str_ends_with(work->step->target, "/") || is_folder(target);
        _cleanup_free_ char *path = goes_inside ? str_printf("%s/%s", target, source->name) : strdup(target);
        int r;

        if (!path)
                return -ENOMEM;
        if (goes_inside && !source->name[0])
                return error_set(error, -EINVAL, "cannot determine filename for source");
        r = make_folders(work, path, length_above(path), keeps_owner(work, source) ? HEIR_NONE : HEIR_OWNER, error);
        return r < 0 ? r : copy_to(work, source, path, error);
}

/* The target is followed again for each source: the one before may have changed the way to it. NULL: only the folder is made. */
static int place_one(const Work *work, const Source *source, Error *error) {
        _cleanup_free_ char *target = NULL;
        int r = tree_follow(work->root, work->step->target, &target, error);

        if (r < 0)
                return r;
        if (!source)
                return make_folders(work, target, strlen(target), HEIR_ROOT, error);
        switch (source->kind) {
        case SOURCE_ARCHIVE:
                return place_archive(work, source, target, error);
        case SOURCE_FOLDER:
                return place_folder(work, source, target, error);
        default:
                return place_file(work, source, target, error);
        }
}

/* ---- all ---- */

static int place_all(Work *work, Error *error) {
        const Sources *sources = work->placing->sources;
        int r = work->step->owner ? find_owner(work, error) : 0;

        if (r < 0 || !sources)
                return r < 0 ? r : place_one(work, NULL, error);
        if (sources->length > 1 && work->step->rules == BUILD_CLASSIC && !work->step->ends_with_slash)
                return error_set(
                        error, -EINVAL,
                        "When using %s with more than one source file, the destination must be a directory and end "
                        "with a /",
                        instruction_name(work->step->kind));
        for (size_t i = 0; r >= 0 && i < sources->length; i++)
                r = place_one(work, &sources->items[i], error);
        return r;
}

int place_sources(const Placing *placing, int layer, Error *error) {
        _cleanup_(work_deinit) Work work = {.placing = placing, .step = placing->step};
        _cleanup_free_ char *upper = str_printf("%s/upper", placing->folder);
        int r = upper ? tree_mount(placing->folder, placing->lower, &work.root, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = place_all(&work, error);
        return r < 0 ? r : tree_pack(&(TreePack){.path = upper, .name = "", .is_layer = true}, layer, error);
}
