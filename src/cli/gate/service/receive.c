/* The archive is first copied to the disk. Only so can a sender's silence be told from a decompressor that wants more. */
#include "cli/gate/service/receive.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>

#include "base/deploy-keys.h"
#include "data/copier/archive.h"
#include "os/caller-link.h"
#include "os/file.h"
#include "os/folder.h"

#define EXAMPLE "\"git archive HEAD | ssh " DEPLOY_KEY_USER "@MACHINE deploy %s\""
#define MEBIBYTE ((uint64_t)1 << 20)

static_assert((int)ARCHIVE_START >= (int)COMMIT_ARCHIVE_START, "the start of an archive must have its commit");

enum { PIECE = 1 << 16, MSEC_PER_SEC = 1000 };

static int fail_without_archive(const Receiving *receiving, Error *error) {
        return error_set(error, -ENODATA, "deploy needs the project as a tar archive on standard input, as in " EXAMPLE,
                         receiving->application);
}

/* `total` includes the piece. */
static int add_to_spool(const Receiving *receiving, Slice piece, uint64_t total, Error *error) {
        int r;

        if (total > receiving->mebibytes_max * MEBIBYTE)
                return -EFBIG;
        if (folder_find_room(receiving->path) < piece.length)
                return -ENOSPC;
        r = file_write_all(receiving->spool, piece);
        return r < 0 ? error_set_errno(error, r, "cannot store the archive") : 0;
}

static int copy_from_link(const Receiving *receiving, Error *error) {
        uint64_t total = 0;

        if (ftruncate(receiving->spool, 0) < 0 || lseek(receiving->spool, 0, SEEK_SET) < 0)
                return error_set_errno(error, -errno, "cannot store the archive");
        for (Slice piece = caller_link_read(); piece.length > 0; piece = caller_link_read()) {
                const int r = add_to_spool(receiving, piece, total += piece.length, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int copy_to_spool(const Receiving *receiving, Error *error) {
        struct pollfd input = {.fd = receiving->input, .events = POLLIN};
        char piece[PIECE];

        for (uint64_t total = 0;;) {
                const bool is_silent = poll(&input, 1, (int)receiving->silence_seconds * MSEC_PER_SEC) == 0;
                const ssize_t length = is_silent ? 0 : read(input.fd, piece, sizeof(piece));
                int r;

                if (length < 0)
                        return error_set_errno(error, -errno, "cannot read the archive");
                if (length == 0 && total == 0)
                        return fail_without_archive(receiving, error);
                if (is_silent)
                        return error_set(error, -ETIMEDOUT,
                                         "the archive has not ended, and nothing more has arrived for %u s",
                                         receiving->silence_seconds);
                if (length == 0)
                        return 0;
                total += (uint64_t)length;
                r = add_to_spool(receiving, (Slice){piece, (size_t)length}, total, error);
                if (r < 0)
                        return r;
        }
}

static int receive(const Receiving *receiving, Buffer *header, Error *error) {
        static const char zip_mark[] = {'P', 'K', 3, 4};
        const ArchiveUnpack unpack = {.path = receiving->path,
                                      .room = folder_find_room,
                                      .is_project = true,
                                      .may_have_apple_doubles = receiving->input >= 0,
                                      .bytes_max = receiving->mebibytes_max * MEBIBYTE,
                                      .entries_max = receiving->entries_max,
                                      .claims = receiving->claims,
                                      .start = header};
        char start[sizeof(zip_mark)] = "";
        uint64_t bytes;
        const int r = (receiving->input < 0 ? copy_from_link : copy_to_spool)(receiving, error);

        if (r < 0)
                return r;
        if (lseek(receiving->spool, 0, SEEK_SET) < 0 || pread(receiving->spool, start, sizeof(start), 0) < 0)
                return error_set_errno(error, -errno, "cannot read the archive");
        if (memcmp(start, zip_mark, sizeof(start)) == 0)
                return error_set(error, -EBADMSG, "this is a zip file, and deploy needs a tar archive, as in " EXAMPLE,
                                 receiving->application);
        return archive_unpack(receiving->spool, &unpack, &bytes, error);
}

int receive_project(const Receiving *receiving, Commit *ret_commit, Error *error) {
        _cleanup_buffer_ Buffer header = BUFFER_INIT;
        const int r = receive(receiving, &header, error);

        if (r >= 0) {
                *ret_commit = commit_from_archive(buffer_text(&header));
                return r;
        }
        switch (r) {
        case -EFBIG:
                return error_set(error, r,
                                 "the archive has more than %u MiB, packed or unpacked. Leave out what the deploy "
                                 "does not need",
                                 receiving->mebibytes_max);
        case -EMSGSIZE:
                return error_set(error, r,
                                 "the archive has more than %u files and folders. Leave out what the deploy does "
                                 "not need",
                                 receiving->entries_max);
        case -ENOSPC:
                return error_set(error, r,
                                 "the archive would leave too little room in /var/tmp on this machine. Use another "
                                 "voter, or ask an administrator");
        default:
                return r;
        }
}
