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

#include "base/random.h"
#include "fleet/pair/local/acts.h"
#include "os/file.h"
#include "os/run-program.h"

#define MIB ((uint64_t)1 << 20)

enum {
        BYTES_PER_BITMAP_BYTE = 32768,
        SECTOR_SIZE = 512,
        LOOP_FIRST = 2400, /* each pair has two of its own, far from those that other programs are given */
};

/*
 * drbdmeta's "generation identifiers" are four UUIDs of 16 digits, and seven flags, with colons between them. The second
 * UUID is not 0 while the disk has writes that it has not passed on. The flags are: consistent, was up to date, Primary,
 * connected, needs a full resynchronisation, the peer is outdated, crashed as Primary.
 */
enum { IDENTIFIERS_LENGTH = 81, UUID_LENGTH = 16, BITMAP_UUID_AT = 17, PEER_OUTDATED_AT = 78, UUID_MIN = 0x100 };

static const char *const file_names[] = {[PAIR_FILE_DATA] = "data", [PAIR_FILE_META] = "meta"};

/* ---- making them ---- */

static int allocate(const char *path, uint64_t size, Error *error) {
        _cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd < 0 || fallocate(fd, 0, 0, (off_t)size) < 0)
                return error_set_errno(error, -errno, "cannot make %s with %" PRIu64 " MiB", path, size / MIB);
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

static int fill_folder(const PairSite *site, const char *folder, bool is_first, Error *error) {
        _cleanup_free_ char *data = str_printf("%s/%s", folder, file_names[PAIR_FILE_DATA]);
        _cleanup_free_ char *meta = str_printf("%s/%s", folder, file_names[PAIR_FILE_META]);
        int r;

        if (!data || !meta)
                return error_set(error, -ENOMEM, "out of memory");
        r = allocate(data, site->record.size, error);
        if (r < 0)
                return r;
        r = allocate(meta, (site->record.size / BYTES_PER_BITMAP_BYTE / MIB + 2) * MIB, error);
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
        return sync_file(folder, error);
}

static int create(const PairSite *site, bool is_first, Error *error) {
        const PairPath folder = pair_disk_path(site, "");
        _cleanup_free_ char *draft = str_printf("%s+new", folder.text); /* no name has that sign */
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

/* DRBD forgets that its peer is outdated as soon as it begins to talk to it. */
int pair_read_meta(const PairSite *site, Error *error) {
        const PairPath meta = pair_disk_path(site, file_names[PAIR_FILE_META]);
        _cleanup_buffer_ Buffer output = BUFFER_INIT;
        _cleanup_free_ char *identifiers = NULL;
        int r = run_drbdmeta(site, meta.text, "apply-al", NULL, NULL, error);

        if (r < 0)
                return r;
        r = run_drbdmeta(site, meta.text, "get-gi", NULL, &output, error);
        if (r < 0)
                return r;
        identifiers = slice_dup(slice_trim(buffer_text(&output)));
        if (!identifiers || strlen(identifiers) != IDENTIFIERS_LENGTH)
                return error_set(error, -EBADMSG, "what drbdmeta says of %s is not understood", meta.text);
        if (strspn(identifiers + BITMAP_UUID_AT, "0") == UUID_LENGTH || identifiers[PEER_OUTDATED_AT] == '1')
                return 0;
        identifiers[PEER_OUTDATED_AT] = '1';
        r = run_drbdmeta(site, meta.text, "set-gi", identifiers, NULL, error);
        return r < 0 ? r : sync_file(meta.text, error);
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
        const unsigned number = LOOP_FIRST + 2 * site->record.minor + file;
        const PairPath path = pair_disk_path(site, file_names[file]);
        _cleanup_close_ int backing = open(path.text, O_RDWR | O_DIRECT | O_CLOEXEC), device = -1;
        struct loop_config config = {.fd = (uint32_t)backing,
                                     .block_size = SECTOR_SIZE,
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
                                 path.text, SECTOR_SIZE);
        r = forbid_discards(number, error);
        if (r < 0)
                return r;
        loop.fd = take_fd(device);
        *ret = loop;
        return 0;
}
