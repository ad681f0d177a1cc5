/*
 * Keeps a volume's generation with its data, so that the two appear and vanish together.
 *
 * A path gets an extended attribute. A file inside would stop programs that want an empty directory, such as
 * PostgreSQL's initdb. A file beside it would be on the wrong disk if the path is a mount point.
 *
 * An editor replaces a file, and its attribute with it. So the directory of a file has the generation, too, under a name
 * of that file's own.
 *
 * A named volume gets a file beside _data, where the container engine sees it, and the attribute as well if the file
 * system has them: somebody may mount a disk on _data.
 */
#include "fleet/disk/volume-disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/siphash.h"
#include "base/volume-files.h"
#include "fleet/disk/bounded-call.h"
#include "fleet/disk/path-look.h"
#include "fleet/disk/state-disk.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"

#define WITH_ATTRIBUTE " attribute"
#define INCOMING_ATTRIBUTE "trusted.faering.incoming"
#define INCOMING_WHOLE " whole"
#define FILE_ATTRIBUTE "trusted.faering.file."

enum { MARK_TEXT_MAX = 64, SAVING_TRIES = 10, SAVING_STEP_MSEC = 10 };

static const char *const attributes[] = {VOLUME_GENERATION_ATTRIBUTES};

const char *local_volumes_folder(const LocalVolumes *volumes) {
        static const char *const places[] = {(ENGINE_RUN_DIR "/" VOLUMES_LINK), "/var/lib/faering/containers/volumes",
                                             "/var/lib/docker/volumes"};

        if (*volumes->volumes_dir)
                return volumes->volumes_dir;
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                if (access(places[i], F_OK) == 0)
                        return places[i];
        return places[1];
}

/* Something in the directory of a named volume. */
static char *beside(const LocalVolumes *volumes, const char *name, const char *file) {
        return str_printf("%s/%s/%s", local_volumes_folder(volumes), name, file);
}

char *local_volumes_files(const LocalVolumes *volumes, const char *name) {
        return volume_is_path(name) ? strdup(name) : beside(volumes, name, "_data");
}

/* A path may be longer than a file's name, hence the digest. */
static char *memory_path(const LocalVolumes *volumes, const char *name) {
        return str_printf("%s/volumes/%016" PRIx64, volumes->state_dir, siphash24(name, strlen(name), (SipKey){0}));
}

static int out_of_memory(Error *error) {
        (void)error_set(error, -ENOMEM, "out of memory");
        return -ENOMEM;
}

/* The number at the start. What is damaged counts as no mark, which makes units wait. */
static uint64_t parse_generation(const char *text) {
        uint64_t generation;

        return str_parse_u64((Slice){text, strcspn(text, " \n")}, VOLUME_GENERATION_MAX, &generation) < 0 ? 0
                                                                                                          : generation;
}

/* 0 removes it. Returns the error of the last attempt. */
static int write_attribute(const char *path, uint64_t generation) {
        char text[MARK_TEXT_MAX];
        int r = 0;

        (void)snprintf(text, sizeof(text), "%" PRIu64, generation);
        for (size_t i = 0; i < ARRAY_SIZE(attributes); i++) {
                if (generation > 0 && setxattr(path, attributes[i], text, strlen(text), 0) == 0)
                        return 0;
                if (generation > 0 ||
                    (getxattr(path, attributes[i], NULL, 0) >= 0 && removexattr(path, attributes[i]) < 0))
                        r = -errno;
        }
        return r;
}

/* ---- the second mark of a file ---- */

typedef struct FileMark {
        char folder[PATH_MAX];
        char attribute[MARK_TEXT_MAX];
} FileMark;

/* The mark goes by the path as it is written, since an editor may also put a file in the place of a link. */
static FileMark file_mark_of(const char *path) {
        const char *name = strrchr(path, '/') + 1;
        FileMark mark;

        (void)snprintf(mark.folder, sizeof(mark.folder), "%.*s", (int)(name - path), path);
        (void)snprintf(mark.attribute, sizeof(mark.attribute), FILE_ATTRIBUTE "%016" PRIx64,
                       siphash24(name, strlen(name), (SipKey){0}));
        return mark;
}

static uint64_t read_file_mark(const char *path) {
        const FileMark mark = file_mark_of(path);
        char text[MARK_TEXT_MAX] = "";

        return getxattr(mark.folder, mark.attribute, text, sizeof(text) - 1) < 0 ? 0 : parse_generation(text);
}

/* 0 removes it. Without it the file has only its own mark, which is safe. */
static void write_file_mark(const char *path, uint64_t generation) {
        const FileMark mark = file_mark_of(path);
        char text[MARK_TEXT_MAX];

        (void)snprintf(text, sizeof(text), "%" PRIu64, generation);
        if (generation == 0)
                (void)removexattr(mark.folder, mark.attribute);
        else
                (void)setxattr(mark.folder, mark.attribute, text, strlen(text), 0);
}

/* A directory says nothing about a file of another disk, which is mounted in it or linked to. */
static bool is_file_of_its_folder(const char *path) {
        const FileMark mark = file_mark_of(path);
        struct statx file, folder;

        return statx(AT_FDCWD, path, 0, STATX_TYPE | STATX_MNT_ID, &file) == 0 && S_ISREG(file.stx_mode) &&
               statx(AT_FDCWD, mark.folder, 0, STATX_MNT_ID, &folder) == 0 && file.stx_mnt_id == folder.stx_mnt_id;
}

/* Some editors rename the old file before they write the new one. */
static void wait_while_saved(const char *path) {
        const FileMark mark = file_mark_of(path);
        struct stat folder;

        if (read_file_mark(path) == 0 || stat(mark.folder, &folder) < 0 || folder.st_mtime < time(NULL) - 1)
                return;
        for (int i = 0; i < SAVING_TRIES && access(path, F_OK) < 0; i++)
                (void)usleep(SAVING_STEP_MSEC * 1000);
}

/* ---- looking ---- */

/* A file that is not there gives an empty text. */
static int read_text(const char *path, Buffer *text, Error *error) {
        Error why = ERROR_NONE;
        int r = path ? file_read(path, FILE_PIECE, text, &why) : out_of_memory(&why);

        if (r < 0 && r != -ENOENT)
                return error_set(error, r, "%s", why.text);
        return buffer_string(text) ? 0 : out_of_memory(error);
}

static int read_attribute(const char *path, uint64_t *ret, Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(attributes); i++) {
                char text[MARK_TEXT_MAX] = "";

                if (getxattr(path, attributes[i], text, sizeof(text) - 1) >= 0) {
                        *ret = parse_generation(text);
                        return 0;
                }
                if (errno != ENODATA && errno != EOPNOTSUPP && errno != ERANGE)
                        return error_set_errno(error, -errno, "cannot read the attributes of %s", path);
        }
        *ret = 0;
        return 0;
}

/* `found` has what _data says. With driver options, the engine mounts the real files over that while they are used. */
static int look_beside(const LocalVolumes *volumes, const char *name, VolumeFinding *found, Error *error) {
        _cleanup_free_ char *mark = beside(volumes, name, VOLUME_GENERATION_FILE);
        _cleanup_free_ char *options = beside(volumes, name, "options.json");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint64_t generation;
        int r = options ? read_text(mark, &text, error) : out_of_memory(error);

        if (r < 0)
                return r;
        generation = parse_generation(buffer_string(&text));
        if (access(options, F_OK) == 0)
                found->content = VOLUME_DATA;
        else if (strstr(buffer_string(&text), WITH_ATTRIBUTE) && found->mark != generation)
                generation = 0;
        found->mark = generation;
        return 0;
}

/* An attribute that cannot be read is none: no data is marked or deleted because it is missing. */
static void read_incoming(const char *path, VolumeFinding *found) {
        char text[MARK_TEXT_MAX] = "";

        if (found->mark > 0 || getxattr(path, INCOMING_ATTRIBUTE, text, sizeof(text) - 1) < 0)
                return;
        found->incoming = parse_generation(text);
        found->whole = strstr(text, INCOMING_WHOLE);
}

/* Each of a file's two marks restores the other. 0.3.0 and the container engine know only the file's own. */
static void join_marks(const char *path, VolumeFinding *found) {
        const uint64_t second = read_file_mark(path);

        if (found->incoming > 0 || found->mark == second || !is_file_of_its_folder(path))
                return;
        if (found->mark > second) {
                write_file_mark(path, found->mark);
        } else if (found->mark == 0) {
                found->mark = second;
                (void)write_attribute(path, second);
        }
}

static int look_at_files(const char *files, VolumeFinding *found, Error *error) {
        const int r = path_read_content(files, &found->content, error);

        if (r < 0 || found->content == VOLUME_NOTHING)
                return r;
        return read_attribute(files, &found->mark, error);
}

typedef struct PathLook {
        int r;
        VolumeFinding found;
        Error error;
} PathLook;

static void look_at_path(const char *path, void *result) {
        PathLook *look = result;

        wait_while_saved(path);
        look->r = look_at_files(path, &look->found, &look->error);
        if (look->r < 0 || look->found.content == VOLUME_NOTHING)
                return;
        read_incoming(path, &look->found);
        join_marks(path, &look->found);
}

static int look_for_path(const LocalVolumes *volumes, const char *path, VolumeFinding *ret, Error *error) {
        PathLook look = {0};
        int r = 0;

        if (volumes->must_not_hang && path_may_hang(path))
                r = bounded_call(look_at_path, path, &look, sizeof(look));
        else
                look_at_path(path, &look);
        if (r < 0)
                return error_set(error, r, "the network share with %s does not answer", path);
        *ret = look.found;
        return look.r < 0 ? error_set(error, look.r, "%s", look.error.text) : 0;
}

static bool is_mount_point(const char *path) {
        struct statx info;

        return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &info) == 0 && info.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

bool local_volumes_is_mirrored(const LocalVolumes *volumes, const char *name) {
        _cleanup_free_ char *note = volume_is_path(name) ? NULL : beside(volumes, name, VOLUME_MIRROR_FILE);

        return note && access(note, F_OK) == 0;
}

bool local_volumes_has_own_disk(const LocalVolumes *volumes, const char *name) {
        _cleanup_free_ char *files = local_volumes_files(volumes, name);

        return files && is_mount_point(files) && !local_volumes_is_mirrored(volumes, name);
}

/* A daemon asks about a mirrored volume only if the store lacks its mirror. The files may be frozen. */
static int look_for_name(const LocalVolumes *volumes, const char *name, VolumeFinding *found, Error *error) {
        _cleanup_free_ char *files = local_volumes_files(volumes, name);
        const bool is_mirrored = local_volumes_is_mirrored(volumes, name);
        int r;

        if (!files)
                return out_of_memory(error);
        if (is_mirrored && volumes->must_not_hang)
                return error_set(error, -EXDEV,
                                 "its files are in a mirror that the store does not list for it; docs/mirror.md shows "
                                 "how to read them");
        if (is_mirrored && !is_mount_point(files))
                return 0;
        r = look_at_files(files, found, error);
        if (r < 0 || found->content == VOLUME_NOTHING)
                return r;
        r = look_beside(volumes, name, found, error);
        if (r < 0)
                return r;
        read_incoming(files, found);
        return 0;
}

static int local_look(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        const LocalVolumes *volumes = container_of(disk, LocalVolumes, base);
        _cleanup_free_ char *memory = memory_path(volumes, name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        VolumeFinding found = {0};
        int r = read_text(memory, &text, error);

        if (r < 0)
                return r;
        r = volume_is_path(name) ? look_for_path(volumes, name, &found, error)
                                 : look_for_name(volumes, name, &found, error);
        if (r < 0)
                return r;
        found.seen = parse_generation(buffer_string(&text));
        *ret = found;
        return 0;
}

/* ---- marking ---- */

/* The path and every directory above it: any of them may be new. */
static int sync_upwards(const char *path, Error *error) {
        _cleanup_free_ char *at = strdup(path);

        if (!at)
                return out_of_memory(error);
        for (char *slash = at + strlen(at); slash; slash = strrchr(at, '/')) {
                _cleanup_close_ int fd = -1;

                *slash = '\0';
                fd = open(*at ? at : "/", O_RDONLY | O_CLOEXEC);
                if (fd >= 0 && fsync(fd) < 0 && errno != EINVAL && errno != EROFS)
                        return error_set_errno(error, -errno, "cannot sync %s", at);
        }
        return 0;
}

static int mark_path(const char *path, uint64_t generation, Error *error) {
        int r = generation > 0 && access(path, F_OK) < 0 ? file_make_folder(path, 0755, error) : 0;

        if (r < 0)
                return r;
        if (generation == 0 || is_file_of_its_folder(path))
                write_file_mark(path, generation);
        r = write_attribute(path, generation);
        if (r == -EOPNOTSUPP)
                return error_set(
                        error, r,
                        "the file system of %s has no extended attributes, which fleet needs to recognize the "
                        "data. Use another file system, or a named volume. A share of all machines needs no Volume=, "
                        "and belongs under \"x-faering: shared:\"",
                        path);
        return r < 0 ? error_set_errno(error, r, "cannot set an extended attribute on %s", path) : 0;
}

/* As the engine would make it, but with a note that its first user may still give it labels and options. */
static int make_named(const LocalVolumes *volumes, const char *name, const char *files, Error *error) {
        _cleanup_free_ char *folder = beside(volumes, name, "."), *unused = beside(volumes, name, VOLUME_UNUSED_FILE);
        int r = folder && unused ? file_make_folder(local_volumes_folder(volumes), 0700, error) : out_of_memory(error);

        if (r < 0)
                return r;
        *strrchr(folder, '/') = '\0';
        r = file_make_folder(folder, 0755, error);
        if (r < 0)
                return r;
        r = file_replace(unused, 0600, slice_from(""), true, error);
        return r < 0 ? r : file_make_folder(files, 0755, error);
}

static int mark_named(const LocalVolumes *volumes, const char *name, const char *files, uint64_t generation,
                      Error *error) {
        _cleanup_free_ char *mark = beside(volumes, name, VOLUME_GENERATION_FILE);
        char text[MARK_TEXT_MAX];
        int r;

        if (!mark)
                return out_of_memory(error);
        if (generation == 0) {
                (void)write_attribute(files, 0); /* without the file it means nothing */
                return file_remove_tree(mark, error);
        }
        r = access(files, F_OK) < 0 ? make_named(volumes, name, files, error) : 0;
        if (r < 0)
                return r;
        (void)snprintf(text, sizeof(text), "%" PRIu64 "%s\n", generation,
                       write_attribute(files, generation) == 0 ? WITH_ATTRIBUTE : "");
        return file_replace(mark, 0600, slice_from(text), true, error);
}

static int local_mark(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const LocalVolumes *volumes = container_of(disk, LocalVolumes, base);
        _cleanup_free_ char *files = local_volumes_files(volumes, name);
        int r;

        if (!files)
                return out_of_memory(error);
        r = volume_is_path(name) ? mark_path(name, generation, error)
                                 : mark_named(volumes, name, files, generation, error);
        if (r < 0)
                return r;
        if (generation > 0)
                (void)removexattr(files, INCOMING_ATTRIBUTE); /* beside a mark it means nothing */
        return sync_upwards(files, error);
}

int local_volumes_make(const LocalVolumes *volumes, const char *name, Error *error) {
        _cleanup_free_ char *files = local_volumes_files(volumes, name);

        if (!files)
                return out_of_memory(error);
        if (access(files, F_OK) == 0)
                return 0;
        return volume_is_path(name) ? file_make_folder(files, 0755, error) : make_named(volumes, name, files, error);
}

int local_volumes_expect(const LocalVolumes *volumes, const char *name, uint64_t generation, bool whole, Error *error) {
        _cleanup_free_ char *files = local_volumes_files(volumes, name);
        char text[MARK_TEXT_MAX];
        const int r = files ? local_volumes_make(volumes, name, error) : out_of_memory(error);

        if (r < 0)
                return r;
        (void)snprintf(text, sizeof(text), "%" PRIu64 "%s", generation, whole ? INCOMING_WHOLE : "");
        if (setxattr(files, INCOMING_ATTRIBUTE, text, strlen(text), 0) < 0)
                return error_set_errno(error, -errno, "cannot set an extended attribute on %s", files);
        return sync_upwards(files, error);
}

void local_volumes_expect_nothing(const char *files) {
        (void)removexattr(files, INCOMING_ATTRIBUTE);
}

bool local_volumes_has_driver(const LocalVolumes *volumes, const char *name) {
        _cleanup_free_ char *options = volume_is_path(name) ? NULL : beside(volumes, name, "options.json");

        return options && access(options, F_OK) == 0;
}

static int local_remember(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const LocalVolumes *volumes = container_of(disk, LocalVolumes, base);
        _cleanup_free_ char *folder = str_printf("%s/volumes", volumes->state_dir), *path = memory_path(volumes, name);
        _cleanup_free_ char *text = str_printf("%" PRIu64 " %s\n", generation, name);
        int r = folder && path && text ? state_disk_check(error) : out_of_memory(error);

        if (r < 0)
                return r;
        r = file_make_folder(folder, 0700, error);
        if (r < 0)
                return r;
        r = file_replace(path, 0600, slice_from(text), true, error);
        return r < 0 ? r : file_sync_names(folder, error);
}

void local_volumes_init(LocalVolumes *volumes, const char *state_dir, const char *volumes_dir) {
        static const VolumeDiskOps ops = {.look = local_look, .mark = local_mark, .remember = local_remember};

        *volumes = (LocalVolumes){.base.ops = &ops, .state_dir = state_dir, .volumes_dir = volumes_dir};
}
