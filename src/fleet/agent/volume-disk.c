/*
 * Keeps a volume's generation with its data, so that the two appear and vanish together.
 *
 * A path gets an extended attribute. A file inside would stop programs that want an empty directory, such as
 * PostgreSQL's initdb. A file beside it would be on the wrong disk if the path is a mount point.
 *
 * A named volume gets a file beside _data, where the container engine sees it, and the attribute as well if the file
 * system has them: somebody may mount a disk on _data.
 */
#include "fleet/agent/volume-disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/siphash.h"
#include "base/volume-files.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"
#include "os/folder.h"

#define WITH_ATTRIBUTE " attribute"
#define INCOMING_ATTRIBUTE "trusted.faering.incoming"
#define INCOMING_WHOLE " whole"

enum { MARK_TEXT_MAX = 64, EMPTY_FOLDERS_MAX = 32 };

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

/* Appends the subdirectories. 1: there is something else, or there are too many. */
static int list_folders(const char *path, StringList *folders, Error *error) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        const struct dirent *entry;
        struct stat status;
        int r = 0;

        if (!folder)
                return error_set_errno(error, -errno, "cannot read %s", path);
        while (r == 0 && (entry = readdir(folder))) {
                if (str_equals(entry->d_name, ".") || str_equals(entry->d_name, "..") ||
                    str_equals(entry->d_name, "lost+found"))
                        continue;
                if (folders->length == EMPTY_FOLDERS_MAX ||
                    fstatat(dirfd(folder), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(status.st_mode))
                        r = 1;
                else if (string_list_take(folders, str_printf("%s/%s", path, entry->d_name)) < 0)
                        r = out_of_memory(error);
        }
        return r;
}

/* A few empty directories are not data: a volume may lie inside another, and people prepare places. */
static int read_content(const char *path, VolumeContent *ret, Error *error) {
        _cleanup_string_list_ StringList folders = {0};
        struct stat status;
        int r;

        if (stat(path, &status) < 0) {
                *ret = VOLUME_NOTHING;
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot look at %s", path);
        }
        r = S_ISREG(status.st_mode) ? status.st_size > 0 : list_folders(path, &folders, error);
        if (r < 0)
                return r;
        for (size_t i = 0; r == 0 && i < folders.length; i++) /* what vanishes or is closed to us is in use */
                r = list_folders(folders.items[i], &folders, NULL);
        *ret = r == 0 ? VOLUME_EMPTY : VOLUME_DATA;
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

static int local_look(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        const LocalVolumes *volumes = container_of(disk, LocalVolumes, base);
        _cleanup_free_ char *files = local_volumes_files(volumes, name), *memory = memory_path(volumes, name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        VolumeFinding found = {0};
        int r = files ? read_text(memory, &text, error) : out_of_memory(error);

        if (r < 0)
                return r;
        found.seen = parse_generation(buffer_string(&text));
        r = read_content(files, &found.content, error);
        if (r < 0)
                return r;
        if (found.content != VOLUME_NOTHING) {
                r = read_attribute(files, &found.mark, error);
                if (r < 0)
                        return r;
                r = volume_is_path(name) ? 0 : look_beside(volumes, name, &found, error);
                if (r < 0)
                        return r;
                read_incoming(files, &found);
        }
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

static int mark_path(const char *path, uint64_t generation, Error *error) {
        int r = generation > 0 && access(path, F_OK) < 0 ? file_make_folder(path, 0755, error) : 0;

        if (r < 0)
                return r;
        r = write_attribute(path, generation);
        if (r == -EOPNOTSUPP)
                return error_set(error, r,
                                 "the file system of %s has no extended attributes, which fleet needs to recognize the "
                                 "data. Use another file system, or a named volume",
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

int local_volumes_expect(const LocalVolumes *volumes, const char *name, uint64_t generation, bool whole, Error *error) {
        _cleanup_free_ char *files = local_volumes_files(volumes, name);
        char text[MARK_TEXT_MAX];
        int r = files ? 0 : out_of_memory(error);

        if (r >= 0 && access(files, F_OK) < 0)
                r = volume_is_path(name) ? file_make_folder(files, 0755, error)
                                         : make_named(volumes, name, files, error);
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
        int r = folder && path && text ? file_make_folder(folder, 0700, error) : out_of_memory(error);

        if (r < 0)
                return r;
        r = file_replace(path, 0600, slice_from(text), true, error);
        return r < 0 ? r : file_sync_names(folder, error);
}

void local_volumes_init(LocalVolumes *volumes, const char *state_dir, const char *volumes_dir) {
        static const VolumeDiskOps ops = {.look = local_look, .mark = local_mark, .remember = local_remember};

        *volumes = (LocalVolumes){.base.ops = &ops, .state_dir = state_dir, .volumes_dir = volumes_dir};
}
