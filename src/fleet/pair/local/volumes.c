/*
 * Makes this machine's volumes follow the record. A mirrored volume has a note, and a _data that is empty and immutable:
 * a program that gets there in spite of all cannot begin new data. On the home, its directory in the mirror is bound over
 * that. Each step can be repeated, and only pair_sweep() deletes data.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include "base/text.h"
#include "base/volume-files.h"
#include "fleet/disk/volume-disk.h"
#include "fleet/pair/local/acts.h"
#include "os/file.h"
#include "os/folder.h"

#define PLAIN_PREFIX "plain."  /* beside _data */
#define LINKS_FOLDER "volumes" /* in the file system */

static int look_in(const PairSite *site, const char *folder, const char *name, VolumeFinding *ret, Error *error) {
        LocalVolumes volumes;

        local_volumes_init(&volumes, site->state_dir, folder);
        return volumes.base.ops->look(&volumes.base, name, ret, error);
}

static int mark_in(const PairSite *site, const char *folder, const char *name, uint64_t generation, Error *error) {
        LocalVolumes volumes;

        local_volumes_init(&volumes, site->state_dir, folder);
        return volumes.base.ops->mark(&volumes.base, name, generation, error);
}

static int set_immutable(const char *path, bool is_immutable, Error *error) {
        _cleanup_close_ int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        int flags;

        if (fd < 0 && errno == ENOENT && !is_immutable)
                return 0;
        if (fd < 0 || ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0)
                return error_set_errno(error, -errno, "cannot read the flags of %s", path);
        if ((bool)(flags & FS_IMMUTABLE_FL) == is_immutable)
                return 0;
        flags ^= FS_IMMUTABLE_FL;
        if (ioctl(fd, FS_IOC_SETFLAGS, &flags) < 0 || fsync(fd) < 0)
                return error_set_errno(error, -errno, "cannot change the flags of %s", path);
        return 0;
}

static int unbind(const char *files, Error *error) {
        while (umount2(files, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
                continue;
        return errno == EINVAL || errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot unmount %s", files);
}

static PairPath plain_path(const PairSite *site, const char *name, uint64_t mark) {
        return pair_path("%s/%s/" PLAIN_PREFIX "%" PRIu64, site->volumes_dir, name, mark);
}

/* Makes way for data of that generation. A restored record may not know of later data. */
static int set_plain_data_aside(const PairSite *site, const char *name, uint64_t generation, Error *error) {
        const PairPath files = pair_volume_path(site, name, "_data");
        VolumeFinding found;
        int r;

        if (!folder_has_entries(files.text))
                return 0;
        r = look_in(site, site->volumes_dir, name, &found, error);
        if (r < 0)
                return r;
        if (found.mark > generation)
                return error_set(error, -EEXIST, "%s has later data than the mirror", files.text);
        if (renameat2(AT_FDCWD, files.text, AT_FDCWD, plain_path(site, name, found.mark).text, RENAME_NOREPLACE) < 0)
                return error_set_errno(error, -errno, "cannot set the files of %s aside", files.text);
        return file_sync_names(files.text, error);
}

/* ---- volumes of the record ---- */

static int prepare_mount_point(const PairSite *site, const PairVolume *volume, Error *error) {
        const PairPath files = pair_volume_path(site, volume->name, "_data");
        const PairPath note = pair_volume_path(site, volume->name, VOLUME_MIRROR_FILE);
        LocalVolumes volumes;
        int r;

        if (pair_site_has_mounted(site, files.text))
                return 0;
        r = set_plain_data_aside(site, volume->name, volume->folder, error);
        if (r < 0)
                return r;
        local_volumes_init(&volumes, site->state_dir, site->volumes_dir);
        r = local_volumes_make(&volumes, volume->name, error);
        if (r < 0)
                return r;
        r = file_replace(note.text, 0600, slice_from(site->name), true, error);
        if (r < 0)
                return r;
        return set_immutable(files.text, true, error);
}

static PairPath link_path(const PairSite *site, const char *name) {
        return pair_path("%s/" LINKS_FOLDER "/%s", pair_run_path(site, PAIR_MOUNT_POINT).text, name);
}

/* The folder that was shown last; 0: none. */
static uint64_t read_link(const PairSite *site, const char *name) {
        char target[PATH_MAX] = "";

        if (readlink(link_path(site, name).text, target, sizeof(target) - 1) < 0 || !str_starts_with(target, "../"))
                return 0;
        return strtoull(target + strlen("../"), NULL, 10);
}

static int write_link(const PairSite *site, const char *name, uint64_t folder, Error *error) {
        const PairPath link = link_path(site, name), draft = pair_path("%s+new", link.text);
        const int r = file_make_folder(link_path(site, "").text, 0755, error);

        if (r < 0 || read_link(site, name) == folder)
                return r;
        (void)unlink(draft.text);
        if (symlink(pair_path("../%" PRIu64 "/%s/_data", folder, name).text, draft.text) < 0 ||
            rename(draft.text, link.text) < 0)
                return error_set_errno(error, -errno, "cannot make %s", link.text);
        return file_sync_names(link.text, error);
}

static int bind_unless_bound(const PairSite *site, const char *inner, const char *files, Error *error) {
        struct stat wanted, shown;
        int r;

        if (stat(inner, &wanted) == 0 && stat(files, &shown) == 0 && wanted.st_dev == shown.st_dev &&
            wanted.st_ino == shown.st_ino)
                return 0;
        r = unbind(files, error);
        return r < 0 ? r : pair_bind(site, inner, files, error);
}

/* The link knows of a rewind that a restored record has forgotten. fleet does not look at the mark, but faering-copy does. */
static int show_volume(const PairSite *site, const PairVolume *volume, Error *error) {
        const uint64_t number = max_of(volume->folder, read_link(site, volume->name));
        const PairPath inner = pair_path("%s/%s/_data", pair_inner_folder(site->name, number).text, volume->name);
        int r;

        if (access(inner.text, F_OK) < 0)
                return error_set_errno(error, -errno, "cannot find the data of volume %s in it", volume->name);
        r = write_link(site, volume->name, number, error);
        if (r < 0)
                return r;
        r = bind_unless_bound(site, inner.text, pair_volume_path(site, volume->name, "_data").text, error);
        if (r < 0)
                return r;
        return mark_in(site, site->volumes_dir, volume->name, pair_volume_generation(&site->record, volume), error);
}

/* ---- volumes that have left ---- */

static bool has_own_note(const PairSite *site, const char *name) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file_read(pair_volume_path(site, name, VOLUME_MIRROR_FILE).text, FILE_PIECE, &text, NULL) >= 0 &&
               str_equals(text_of(&text), site->name);
}

/* Its labels stay for data that is about to arrive. */
static int remove_unless_needed(const PairSite *site, const char *name, Error *error) {
        const PairPath folder = pair_volume_path(site, name, "");
        const PairPath arrival = pair_path("%s/%s", pair_arrivals_folder(site->volumes_dir, site->name).text, name);
        _cleanup_string_list_ StringList entries = {0};
        const int r = folder_list(folder.text, "", &entries, error);

        if (r < 0 || access(arrival.text, F_OK) == 0)
                return r;
        for (size_t i = 0; i < entries.length; i++)
                if (str_starts_with(entries.items[i], PLAIN_PREFIX))
                        return 0;
        return rmdir(pair_volume_path(site, name, "_data").text) < 0 ? 0 : file_remove_tree(folder.text, error);
}

static int release_volume(const PairSite *site, const char *name, Error *error) {
        const PairPath files = pair_volume_path(site, name, "_data");
        const PairPath note = pair_volume_path(site, name, VOLUME_MIRROR_FILE);
        int r = unbind(files.text, error);

        if (r < 0)
                return r;
        r = set_immutable(files.text, false, error);
        if (r < 0)
                return r;
        r = mark_in(site, site->volumes_dir, name, 0, error);
        if (r < 0)
                return r;
        r = file_remove_tree(note.text, error);
        if (r < 0)
                return r;
        r = file_sync_names(note.text, error);
        return r < 0 ? r : remove_unless_needed(site, name, error);
}

static int release_strays(const PairSite *site, Error *error) {
        const bool is_member = pair_record_member(&site->record, site->machine);
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(site->volumes_dir, "", &names, error);

        for (size_t i = 0; r >= 0 && i < names.length; i++)
                if (!(is_member && pair_volumes_find(&site->record.volumes, names.items[i])) &&
                    has_own_note(site, names.items[i]))
                        r = release_volume(site, names.items[i], error);
        return r;
}

/* It keeps the attribute of its transfer, by which fleet then marks it like any volume that has arrived. */
static int place_arrival(const PairSite *site, const char *name, Error *error) {
        const PairPath folder = pair_arrivals_folder(site->volumes_dir, site->name);
        const PairPath arrived = pair_path("%s/%s/_data", folder.text, name);
        const PairPath files = pair_volume_path(site, name, "_data");
        VolumeFinding found;
        int r = look_in(site, folder.text, name, &found, error);

        if (r < 0 || !found.whole || found.incoming > site->record.switched ||
            pair_volumes_find(&site->record.volumes, name))
                return r;
        r = set_plain_data_aside(site, name, found.incoming, error);
        if (r < 0)
                return r;
        r = file_make_folder(pair_volume_path(site, name, "").text, 0755, error);
        if (r < 0)
                return r;
        if (rename(arrived.text, files.text) < 0)
                return error_set_errno(error, -errno, "cannot rename %s", arrived.text);
        r = file_sync_names(files.text, error);
        return r < 0 ? r : file_sync_names(arrived.text, error);
}

static int place_arrivals(const PairSite *site, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(pair_arrivals_folder(site->volumes_dir, site->name).text, "", &names, error);

        for (size_t i = 0; r >= 0 && i < names.length; i++)
                r = place_arrival(site, names.items[i], error);
        return r;
}

/* ---- the acts ---- */

int pair_arrange_with(const PairSite *site, bool is_mounted, Error *error) {
        const PairRecord *record = &site->record;
        int r = release_strays(site, error);

        if (r < 0)
                return r;
        r = place_arrivals(site, error);
        for (size_t i = 0; r >= 0 && pair_record_member(record, site->machine) && i < record->volumes.length; i++) {
                r = prepare_mount_point(site, &record->volumes.items[i], error);
                if (r >= 0 && is_mounted)
                        r = show_volume(site, &record->volumes.items[i], error);
        }
        return r < 0 ? r : pair_note_number(site, PAIR_SWITCHED_FILE, record->switched + 1, error);
}

static bool is_mounted(const PairSite *site) {
        return access(pair_run_path(site, PAIR_MOUNTED_FILE).text, F_OK) == 0;
}

int pair_arrange(const PairSite *site, Error *error) {
        return pair_arrange_with(site, is_mounted(site), error);
}

static int delete_inner(const PairSite *site, uint64_t number, const char *name, Error *error) {
        const PairPath folder = pair_inner_folder(site->name, number);
        const int r = file_remove_tree(pair_path("%s/%s", folder.text, name).text, error);

        if (r < 0)
                return r;
        if (read_link(site, name) == number)
                (void)unlink(link_path(site, name).text);
        (void)rmdir(folder.text); /* it may have other volumes */
        return 0;
}

/* A transfer that a takeover has interrupted leaves such data behind. It has never been shown, or it would have a mark. */
static int delete_unfinished(const PairSite *site, uint64_t number, Error *error) {
        const PairPath folder = pair_inner_folder(site->name, number);
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(folder.text, "", &names, error);

        for (size_t i = 0; r >= 0 && i < names.length; i++) {
                const PairVolume *volume = pair_volumes_find(&site->record.volumes, names.items[i]);
                VolumeFinding found;

                if ((volume && volume->folder == number) || read_link(site, names.items[i]) == number)
                        continue;
                r = look_in(site, folder.text, names.items[i], &found, error);
                if (r >= 0 && found.incoming > 0)
                        r = delete_inner(site, number, names.items[i], error);
        }
        return r;
}

static int sweep_file_system(const PairSite *site, Error *error) {
        const PairVolumes *obsolete = &site->record.obsolete;
        _cleanup_string_list_ StringList folders = {0};
        int r = folder_list(pair_run_path(site, PAIR_MOUNT_POINT).text, "", &folders, error);

        for (size_t i = 0; r >= 0 && i < obsolete->length; i++)
                r = delete_inner(site, obsolete->items[i].folder, obsolete->items[i].name, error);
        for (size_t i = 0; r >= 0 && i < folders.length; i++) {
                uint64_t number;

                if (str_parse_u64(slice_from(folders.items[i]), site->record.swept, &number) >= 0)
                        r = delete_unfinished(site, number, error);
        }
        return r;
}

static int delete_plain_data(const PairSite *site, const PairVolumes *volumes, Error *error) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < volumes->length; i++)
                if (volumes->items[i].replaced > 0)
                        r = file_remove_tree(plain_path(site, volumes->items[i].name, volumes->items[i].replaced).text,
                                             error);
        return r;
}

/* The folder of a removed volume has stayed for its plain data. One with a mark or a note has got new data since. */
static int remove_emptied_folders(const PairSite *site, Error *error) {
        const PairVolumes *obsolete = &site->record.obsolete;

        for (size_t i = 0; i < obsolete->length; i++) {
                const char *name = obsolete->items[i].name;
                VolumeFinding found;
                int r;

                if (obsolete->items[i].replaced == 0 ||
                    access(pair_volume_path(site, name, VOLUME_MIRROR_FILE).text, F_OK) == 0)
                        continue;
                r = look_in(site, site->volumes_dir, name, &found, error);
                if (r >= 0 && found.content == VOLUME_EMPTY && found.mark == 0 && found.incoming == 0)
                        r = remove_unless_needed(site, name, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int pair_sweep(const PairSite *site, Error *error) {
        const PairRecord *record = &site->record;
        int r;

        if (record->swept != record->switched)
                return 0;
        r = delete_plain_data(site, &record->volumes, error);
        if (r < 0)
                return r;
        r = delete_plain_data(site, &record->obsolete, error);
        if (r < 0)
                return r;
        r = remove_emptied_folders(site, error);
        if (r < 0)
                return r;
        r = is_mounted(site) ? sweep_file_system(site, error) : 0;
        return r < 0 ? r : pair_note_number(site, PAIR_SWEPT_FILE, record->swept + 1, error);
}
