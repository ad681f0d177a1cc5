/*
 * A pair's data is one preallocated file, which is a plain image of XFS. DRBD's metadata is a second one. Their folder
 * gets its name only when both are complete.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "base/random.h"
#include "base/volume-files.h"
#include "fleet/pair/local/acts.h"
#include "os/disk-reserve.h"
#include "os/file.h"
#include "os/run-program.h"

#define MIB ((uint64_t)1 << 20)

#define DRAFT_SUFFIX "+new" /* no name has that sign */

/*
 * drbdmeta's "generation identifiers" are four UUIDs of 16 digits, and seven flags, with colons between them. The second
 * UUID is not 0 while the disk has writes that it has not passed on. The flags are: consistent, was up to date, Primary,
 * connected, needs a full resynchronisation, the peer is outdated, crashed as Primary.
 */
enum { IDENTIFIERS_LENGTH = 81, UUID_LENGTH = 16, UUID_MIN = 0x100 };
enum { BITMAP_UUID_AT = 17, CONSISTENT_AT = 68, UP_TO_DATE_AT = 70, PEER_OUTDATED_AT = 78 };

static const char *const file_names[] = {[PAIR_FILE_DATA] = "data", [PAIR_FILE_META] = "meta"};

/* ---- making them ---- */

static int allocate(const char *path, uint64_t size, Error *error) {
        _cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        struct stat info;
        int r;

        if (fd < 0 || fstat(fd, &info) < 0)
                return error_set_errno(error, -errno, "cannot open %s", path);
        if ((uint64_t)info.st_size >= size)
                return 0;
        r = disk_check_room(path, DISK_MARGIN_RESERVE, size - (uint64_t)info.st_size, error);
        if (r < 0)
                return r;
        if (fallocate(fd, 0, info.st_size, (off_t)size - info.st_size) < 0)
                return error_set_errno(error, -errno, "cannot give %s %" PRIu64 " MiB", path, size / MIB);
        return 0;
}

static int sync_file(const char *path, Error *error) {
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd < 0 || fsync(fd) < 0)
                return error_set_errno(error, -errno, "cannot sync %s", path);
        return 0;
}

/* `argument` and `output` may be NULL. */
static int run_drbdmeta(const PairSite *site, const char *meta, const char *command, const char *argument,
                        Buffer *output, Error *error) {
        const NumberText minor = pair_number_text(site->record.minor);
        const char *const argv[] = {"drbdmeta",      "--force", minor.text, "v08", meta,
                                    "flex-external", command,   argument,   NULL};

        if (output)
                return run_program_output(argv, slice_from(""), FILE_PIECE, output, error);
        return run_program(argv, slice_from(""), error);
}

/* The metadata says what it would after a home has gone on alone. So no machine ever needs "primary --force". */
static int make_first(const PairSite *site, const char *data, const char *meta, Error *error) {
        char identifiers[IDENTIFIERS_LENGTH + 1];
        uint64_t uuid;
        const int r = run_program((const char *const[]){"mkfs.xfs", "-q", "-K", data, NULL}, slice_from(""), error);

        if (r < 0)
                return r;
        random_secret(&uuid, sizeof(uuid));
        uuid = (uuid | UUID_MIN) & ~(uint64_t)1; /* the lowest bit stands for the role */
        (void)snprintf(identifiers, sizeof(identifiers), "%016" PRIX64 ":0:0:0:1:1:0:0:0:1:0", uuid);
        return run_drbdmeta(site, meta, "set-gi", identifiers, NULL, error);
}

static int write_since(const PairSite *site, const char *folder, Error *error) {
        const PairMember *self = pair_record_member(&site->record, site->machine);
        const PairPath path = pair_path("%s/" PAIR_SINCE_FILE, folder);
        int r;

        if (!self)
                return error_set(error, -EINVAL, "this machine is not one of its two");
        r = file_replace(path.text, 0600, slice_from(pair_number_text(self->since).text), true, error);
        return r < 0 ? r : file_sync_names(path.text, error);
}

static int fill_folder(const PairSite *site, const char *folder, bool is_first, Error *error) {
        _cleanup_free_ char *data = str_printf("%s/%s", folder, file_names[PAIR_FILE_DATA]);
        _cleanup_free_ char *meta = str_printf("%s/%s", folder, file_names[PAIR_FILE_META]);
        int r;

        if (!data || !meta)
                return error_set(error, -ENOMEM, "out of memory");
        r = allocate(data, site->record.size, error);
        if (r < 0)
                return r;
        r = allocate(meta, VOLUME_MIRROR_METADATA_SIZE, error);
        if (r < 0)
                return r;
        r = run_drbdmeta(site, meta, "create-md", NULL, NULL, error);
        if (r < 0)
                return r;
        r = is_first ? make_first(site, data, meta, error) : 0;
        if (r < 0)
                return r;
        r = sync_file(data, error);
        if (r < 0)
                return r;
        r = sync_file(meta, error);
        if (r < 0)
                return r;
        return write_since(site, folder, error);
}

static int create(const PairSite *site, bool is_first, Error *error) {
        const PairPath folder = pair_disk_path(site, "");
        _cleanup_free_ char *draft = str_printf("%s" DRAFT_SUFFIX, folder.text);
        int r;

        if (!draft)
                return error_set(error, -ENOMEM, "out of memory");
        if (access(folder.text, F_OK) == 0)
                return 0;
        r = file_remove_tree(draft, error);
        if (r < 0)
                return r;
        r = file_make_folder(draft, 0700, error);
        if (r < 0)
                return r;
        r = fill_folder(site, draft, is_first, error);
        if (r < 0) {
                (void)file_remove_tree(draft, NULL);
                return r;
        }
        if (renameat2(AT_FDCWD, draft, AT_FDCWD, folder.text, RENAME_NOREPLACE) < 0)
                return error_set_errno(error, -errno, "cannot make %s", folder.text);
        r = file_sync_names(folder.text, error);
        if (r < 0)
                return r;
        return sync_file(site->volumes_dir, error);
}

int pair_create_first(const PairSite *site, Error *error) {
        return create(site, true, error);
}

int pair_create_blank(const PairSite *site, Error *error) {
        return create(site, false, error);
}

/* ---- the metadata ---- */

static int read_identifiers(const PairSite *site, char ret[static IDENTIFIERS_LENGTH + 1], Error *error) {
        const PairPath meta = pair_disk_path(site, file_names[PAIR_FILE_META]);
        _cleanup_buffer_ Buffer output = BUFFER_INIT;
        Slice identifiers;
        int r = run_drbdmeta(site, meta.text, "apply-al", NULL, NULL, error);

        if (r < 0)
                return r;
        r = run_drbdmeta(site, meta.text, "get-gi", NULL, &output, error);
        if (r < 0)
                return r;
        identifiers = slice_trim(buffer_text(&output));
        if (identifiers.length != IDENTIFIERS_LENGTH)
                return error_set(error, -EBADMSG, "what drbdmeta says of %s is not understood", meta.text);
        memcpy(ret, identifiers.data, IDENTIFIERS_LENGTH);
        ret[IDENTIFIERS_LENGTH] = '\0';
        return 0;
}

static int write_identifiers(const PairSite *site, const char *identifiers, Error *error) {
        const PairPath meta = pair_disk_path(site, file_names[PAIR_FILE_META]);
        const int r = run_drbdmeta(site, meta.text, "set-gi", identifiers, NULL, error);

        return r < 0 ? r : sync_file(meta.text, error);
}

/* DRBD forgets that its peer is outdated as soon as it begins to talk to it. */
int pair_read_meta(const PairSite *site, Error *error) {
        char identifiers[IDENTIFIERS_LENGTH + 1] = "";
        const int r = read_identifiers(site, identifiers, error);

        if (r < 0 || strspn(identifiers + BITMAP_UUID_AT, "0") == UUID_LENGTH || identifiers[PEER_OUTDATED_AT] == '1')
                return r;
        identifiers[PEER_OUTDATED_AT] = '1';
        return write_identifiers(site, identifiers, error);
}

int pair_seize(const PairSite *site, Error *error) {
        char identifiers[IDENTIFIERS_LENGTH + 1] = "";
        int r = read_identifiers(site, identifiers, error);

        if (r < 0)
                return r;
        if (identifiers[CONSISTENT_AT] != '1')
                return error_set(error, -EUCLEAN, "its disk on this machine was in the middle of catching up");
        identifiers[UP_TO_DATE_AT] = identifiers[PEER_OUTDATED_AT] = '1';
        r = write_identifiers(site, identifiers, error);
        return r < 0 ? r : write_since(site, pair_disk_path(site, "").text, error);
}

/* ---- giving them up ---- */

/* The folder keeps its name until it takes no room, so an interrupted deletion is repeated. */
static int delete_files(const PairSite *site, Error *error) {
        const PairPath folder = pair_disk_path(site, ""), draft = pair_path("%s" DRAFT_SUFFIX, folder.text);
        int r = file_remove_tree(draft.text, error);

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(file_names); i++)
                r = file_remove_tree(pair_disk_path(site, file_names[i]).text, error);
        if (r < 0)
                return r;
        if (rename(folder.text, draft.text) < 0 && errno != ENOENT)
                return error_set_errno(error, -errno, "cannot rename %s", folder.text);
        return file_remove_tree(draft.text, error);
}

static int set_files_aside(const PairSite *site, uint64_t since, Error *error) {
        const PairPath folder = pair_disk_path(site, "");
        const PairPath aside = pair_path("%s" PAIR_ASIDE_INFIX "%" PRIu64, folder.text, since);

        if (renameat2(AT_FDCWD, folder.text, AT_FDCWD, aside.text, RENAME_NOREPLACE) < 0)
                return error_set_errno(error, -errno, "cannot rename %s", folder.text);
        (void)fprintf(stderr, "mirror %s: this machine keeps its old data in %s until you delete that\n", site->name,
                      aside.text);
        return file_sync_names(aside.text, error);
}

static int remove_last_traces(const PairSite *site, Error *error) {
        const PairPath point = pair_run_path(site, PAIR_MOUNT_POINT);
        const int r = file_remove_tree(pair_arrivals_folder(site->volumes_dir, site->name).text, error);

        if (r < 0)
                return r;
        if (pair_site_has_mounted(site, point.text))
                return error_set(error, -EBUSY, "%s is still mounted", point.text);
        return file_remove_tree(pair_run_path(site, "").text, error);
}

int pair_give_up(const PairSite *site, Error *error) {
        const PairMember *self = pair_record_member(&site->record, site->machine);
        uint64_t since = 0;
        int r = pair_read_number(pair_disk_path(site, PAIR_SINCE_FILE).text, &since, error);

        if (r < 0 || (self && since >= self->since))
                return r;
        if (since <= site->record.spared && access(pair_disk_path(site, "").text, F_OK) == 0)
                r = set_files_aside(site, since, error);
        else
                r = delete_files(site, error);
        return r < 0 || site->record.state != PAIR_ENDED ? r : remove_last_traces(site, error);
}

/* ---- loop devices ---- */

static int add_loop_device(unsigned number, Error *error) {
        _cleanup_close_ int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

        if (control < 0 || (ioctl(control, LOOP_CTL_ADD, number) < 0 && errno != EEXIST))
                return error_set_errno(error, -errno, "cannot make the loop device %u", number);
        return 0;
}

/* A discard would punch a hole into the file, and a later write could then find the disk full. */
static int forbid_discards(unsigned number, Error *error) {
        char path[64];
        int r;

        (void)snprintf(path, sizeof(path), "/sys/block/loop%u/queue/discard_max_bytes", number);
        r = file_write(path, "0");
        return r < 0 ? error_set_errno(error, r, "cannot write to %s", path) : 0;
}

/* Without direct I/O, writing the mirror's dirty pages would make further ones. */
int pair_open_loop(const PairSite *site, PairFile file, PairLoop *ret, Error *error) {
        const unsigned number = pair_loop_number(site, file);
        const PairPath path = pair_disk_path(site, file_names[file]);
        _cleanup_close_ int backing = open(path.text, O_RDWR | O_DIRECT | O_CLOEXEC), device = -1;
        struct loop_config config = {.fd = (uint32_t)backing,
                                     .block_size = PAIR_SECTOR_SIZE,
                                     .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
        PairLoop loop;
        int r;

        if (backing < 0)
                return error_set_errno(error, -errno, "cannot open %s for direct I/O", path.text);
        r = add_loop_device(number, error);
        if (r < 0)
                return r;
        (void)snprintf(loop.path, sizeof(loop.path), "/dev/loop%u", number);
        device = open(loop.path, O_RDWR | O_CLOEXEC);
        if (device < 0 || ioctl(device, LOOP_CONFIGURE, &config) < 0 ||
            ioctl(device, LOOP_GET_STATUS64, &config.info) < 0)
                return error_set_errno(error, -errno, "cannot make %s of %s", loop.path, path.text);
        if (!(config.info.lo_flags & LO_FLAGS_DIRECT_IO))
                return error_set(error, -EOPNOTSUPP, "the disk of %s has no direct I/O with sectors of %d bytes",
                                 path.text, PAIR_SECTOR_SIZE);
        r = forbid_discards(number, error);
        if (r < 0)
                return r;
        loop.fd = take_fd(device);
        *ret = loop;
        return 0;
}

int pair_enlarge(const PairSite *site, Error *error) {
        const PairPath data = pair_disk_path(site, file_names[PAIR_FILE_DATA]);
        const PairPath loop = pair_path("/dev/loop%u", pair_loop_number(site, PAIR_FILE_DATA));
        _cleanup_close_ int device = open(loop.text, O_RDWR | O_CLOEXEC);
        int r;

        if (device < 0)
                return error_set_errno(error, -errno, "cannot open %s", loop.text);
        r = allocate(data.text, site->record.size, error);
        if (r < 0)
                return r;
        r = sync_file(data.text, error);
        if (r < 0)
                return r;
        if (ioctl(device, LOOP_SET_CAPACITY, 0) < 0)
                return error_set_errno(error, -errno, "cannot enlarge %s", loop.text);
        return 0;
}
