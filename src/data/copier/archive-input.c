/*
 * Reads a tar archive and proves that it is whole, which libarchive alone does not: it takes an input that ends between
 * two entries for complete, stops before a compressor's checksum, and never compares that of gzip. So the bytes pass
 * zlib if they are gzip, then libarchive's other filters, and then its tar reader.
 */
#include <errno.h>
#include <zlib.h>

#include "base/str.h"
#include "data/copier/archive-internal.h"
#include "data/copier/archive.h"

enum { BLOCK = 128 * 1024, TAR_BLOCK = 512 };

struct ArchiveInput {
        gzFile file; /* passes on what is not gzip */
        Archive *plain, *tar;
        uint64_t length_max;
        int64_t length;  /* of the plain archive so far */
        int64_t content; /* where only zeros have followed since */
        bool ended;      /* there are no more plain bytes */
        bool begun;      /* an entry has been read */
        int failure;     /* the first, whose text is in `error` */
        Error *error;
        char start[ARCHIVE_START];
        char block[BLOCK];
};

static int fail(ArchiveInput *input, const char *text, const char *detail) {
        if (input->failure == 0)
                input->failure = error_set(input->error, -EBADMSG, "%s%s%s", text, detail ? ": " : "", detail ?: "");
        return input->failure;
}

static int fail_incomplete(ArchiveInput *input) {
        return fail(input, "the archive is incomplete: it ends too early", NULL);
}

static int fail_damaged(ArchiveInput *input, Archive *archive) {
        return fail(input, "the archive is damaged or incomplete", archive_error_string(archive));
}

static la_ssize_t read_file(Archive *archive, void *userdata, const void **ret) {
        ArchiveInput *input = userdata;
        int n = gzread(input->file, input->block, sizeof(input->block)), code = Z_OK;
        const char *text = n <= 0 ? gzerror(input->file, &code) : NULL;

        (void)archive;
        *ret = input->block;
        if (code == Z_OK)
                return n;
        if (code == Z_BUF_ERROR)
                (void)fail_incomplete(input);
        else /* zlib's text begins with the name of the descriptor */
                (void)fail(input, code == Z_ERRNO ? "cannot read the archive" : "the archive is damaged",
                           strstr(text, ": ") ? strstr(text, ": ") + 2 : text);
        return -1;
}

static la_ssize_t read_plain(Archive *archive, void *userdata, const void **ret) {
        ArchiveInput *input = userdata;
        la_int64_t offset;
        size_t length = 0, used;
        int r = input->ended ? ARCHIVE_EOF : archive_read_data_block(input->plain, ret, &length, &offset);

        (void)archive;
        input->ended = r == ARCHIVE_EOF;
        if (input->ended)
                return 0;
        if (r != ARCHIVE_OK) {
                (void)fail_damaged(input, input->plain);
                return -1;
        }
        for (used = length; used > 0 && ((const char *)*ret)[used - 1] == '\0';)
                used--;
        if (used > 0)
                input->content = input->length + (int64_t)used;
        if (length > 0 && input->length < ARCHIVE_START)
                memcpy(input->start + input->length, *ret, min_of(length, (size_t)(ARCHIVE_START - input->length)));
        input->length += (int64_t)length;
        if ((uint64_t)input->length <= input->length_max)
                return (la_ssize_t)length;
        input->failure = error_set(input->error, -EFBIG, "the archive is too large");
        return -1;
}

static int fail_foreign(ArchiveInput *input) {
        return fail(input, "this is not a tar archive (plain, gzip, bzip2, xz or zstd), or it is damaged", NULL);
}

int archive_input_open(int fd, uint64_t length_max, ArchiveInput **ret, Error *error) {
        _cleanup_(archive_input_freep) ArchiveInput *input = calloc(1, sizeof(*input));
        _cleanup_close_ int copy = dup(fd);
        ArchiveEntry *entry;
        int r;

        if (!input || copy < 0)
                return error_set_errno(error, -errno, "cannot read the archive");
        input->error = error;
        input->length_max = length_max;
        input->plain = archive_read_new();
        input->tar = archive_read_new();
        if (!input->plain || !input->tar || !(input->file = gzdopen(copy, "r")))
                return error_set_errno(error, -ENOMEM, "cannot read the archive");
        (void)take_fd(copy);
        (void)gzbuffer(input->file, BLOCK / 2);
        (void)archive_read_support_filter_bzip2(input->plain);
        (void)archive_read_support_filter_xz(input->plain);
        (void)archive_read_support_filter_zstd(input->plain);
        (void)archive_read_support_format_raw(input->plain);
        (void)archive_read_support_format_empty(input->plain);
        (void)archive_read_support_format_tar(input->tar);
        r = archive_read_open(input->plain, input, NULL, read_file, NULL);
        if (r == ARCHIVE_OK)
                r = archive_read_next_header(input->plain, &entry);
        if (r == ARCHIVE_EOF)
                return fail(input, "the archive has no bytes", NULL);
        if (r != ARCHIVE_OK)
                return fail_damaged(input, input->plain);
        if (archive_read_open(input->tar, input, NULL, read_plain, NULL) != ARCHIVE_OK)
                return fail_foreign(input);
        *ret = take_ptr(input);
        return 0;
}

ArchiveInput *archive_input_free(ArchiveInput *input) {
        if (!input)
                return NULL;
        (void)archive_read_free(input->tar);
        (void)archive_read_free(input->plain);
        (void)gzclose(input->file);
        free(input);
        return NULL;
}

Slice archive_input_start(const ArchiveInput *input) {
        return (Slice){input->start, (size_t)min_of(input->length, (int64_t)ARCHIVE_START)};
}

static int check_end(ArchiveInput *input) {
        const int64_t mark = archive_read_header_position(input->tar);
        const void *bytes;

        while (!input->ended)
                if (read_plain(NULL, input, &bytes) < 0)
                        return input->failure;
        if (input->length < mark + TAR_BLOCK)
                return fail_incomplete(input);
        if (input->content > mark)
                return fail(input, "the archive is damaged, or is more than one: data follows its end mark", NULL);
        if (!input->begun)
                return fail(input, "the archive has no entries", NULL);
        return input->failure;
}

int archive_input_next(ArchiveInput *input, ArchiveEntry **ret) {
        int r = archive_read_next_header(input->tar, ret);

        if (r == ARCHIVE_EOF)
                return check_end(input);
        /* In the C locale it warns of names beyond ASCII and keeps their bytes. In others it would normalize them. */
        if (r == ARCHIVE_OK || (r == ARCHIVE_WARN && archive_errno(input->tar) == EILSEQ)) {
                input->begun = true;
                return 1;
        }
        return input->ended ? fail_incomplete(input) : fail_damaged(input, input->tar);
}

int archive_input_read(ArchiveInput *input, const void **ret_bytes, size_t *ret_length, int64_t *ret_offset) {
        int r = archive_read_data_block(input->tar, ret_bytes, ret_length, ret_offset);

        if (r == ARCHIVE_OK || r == ARCHIVE_EOF)
                return r == ARCHIVE_OK;
        return input->ended ? fail_incomplete(input) : fail_damaged(input, input->tar);
}
