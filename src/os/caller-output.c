/* The script takes a piece with "head -c", which may read ahead. So the next piece is sent only after its answer. */
#include "os/caller-output.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "base/path.h"
#include "os/caller-files.h"
#include "os/caller-link.h"
#include "os/caller.h"
#include "os/libarchive.h"

#define TOP "top"

enum { PIECE = 16 << 20, BLOCK = 1 << 16 }; /* a round trip costs little beside a piece */

static struct {
        const char *path; /* borrowed */
        Buffer piece;
        int failure;
} output;

static int request(Slice data, const char *line, Error *error) {
        const int r = caller_link_send(data, "%s", line);

        return r < 0 ? caller_link_explain(r, &BUFFER_INIT, error) : caller_link_finish(error);
}

static int create(const char *path, Error *error) {
        _cleanup_free_ char *whole = caller_path(path), *line = whole ? str_printf("create %s", whole) : NULL;
        const int r = line ? request((Slice){0}, line, error) : -ENOMEM;

        buffer_clear(&output.piece);
        free(take_ptr(caller_get()->refused)); /* a look at the target has nothing to do with sending */
        output.path = path;
        output.failure = r;
        if (r == -EPERM)
                (void)error_set(error, r,
                                "the script writes only to what the command line names before any \"--\", and puts "
                                "no folder's contents into the home folder itself. Name a file or a new folder");
        return r < 0 ? error_prefix(error, r, "cannot write %s", path) : 0;
}

int caller_output_begin(const char *path, Error *error) {
        UserFile file;

        if (user_file_look(path, &file) == 0 && file.kind == USER_FILE_FOLDER)
                return error_set_errno(error, -EISDIR, "cannot write %s", path);
        return create(path, error);
}

static int send_piece(void) {
        char line[sizeof("data ") + U64_DIGITS];

        (void)snprintf(line, sizeof(line), "data %zu", buffer_length(&output.piece));
        caller_link_wait_patiently(true); /* the target may be a pipe */
        if (output.failure == 0 && buffer_length(&output.piece) > 0)
                output.failure = request(buffer_text(&output.piece), line, NULL);
        caller_link_wait_patiently(false);
        buffer_clear(&output.piece);
        return output.failure;
}

int caller_output_write(Slice bytes) {
        output.failure = output.failure ?: buffer_append(&output.piece, bytes.data, bytes.length);
        return buffer_length(&output.piece) >= PIECE ? send_piece() : output.failure;
}

static int end_with(const char *line, Error *error) {
        const int sent = send_piece();
        const int r = sent < 0 ? caller_link_explain(sent, &BUFFER_INIT, error) : request((Slice){0}, line, error);

        buffer_deinit(&output.piece);
        return r < 0 ? error_prefix(error, r, "cannot write %s", output.path) : 0;
}

int caller_output_keep(Error *error) {
        return end_with("keep", error);
}

/* ---- trees ---- */

typedef struct Repacking {
        int file;
        struct archive *from, *to;
        json_t *contents; /* name → [offset, size] in the file */
        Error *error;
} Repacking;

static la_ssize_t write_piece(struct archive *archive, void *userdata, const void *bytes, size_t length) {
        (void)archive;
        (void)userdata;
        return caller_output_write((Slice){bytes, length}) < 0 ? -1 : (la_ssize_t)length;
}

static int copy_content(Repacking *repacking, const json_t *content) {
        off_t offset = (off_t)json_integer_value(json_array_get(content, 0));
        char block[BLOCK];

        for (json_int_t left = json_integer_value(json_array_get(content, 1)); left > 0;) {
                const ssize_t length = pread(repacking->file, block, (size_t)min_of(left, (json_int_t)BLOCK), offset);

                if (length <= 0 || libarchive.write_data(repacking->to, block, (size_t)length) != length)
                        return -EIO;
                offset += length;
                left -= length;
        }
        return 0;
}

/* The script takes no hard links, so each gets the content of its twin. */
static int repack_entry(Repacking *repacking, struct archive_entry *entry) {
        const char *name = libarchive.entry_pathname(entry) ?: "", *twin = libarchive.entry_hardlink(entry);
        const mode_t type = twin ? AE_IFREG : libarchive.entry_filetype(entry);
        json_auto_t *content = twin ? json_incref(json_object_get(repacking->contents, twin))
                                    : json_pack("[I, I]", (json_int_t)libarchive.filter_bytes(repacking->from, 0),
                                                (json_int_t)(type == AE_IFREG ? libarchive.entry_size(entry) : 0));
        _cleanup_free_ char *renamed = str_printf(TOP "%s", path_below_top(name));

        if ((type != AE_IFREG && type != AE_IFDIR && type != AE_IFLNK) || libarchive.entry_sparse_count(entry) > 0)
                return error_set(repacking->error, -EINVAL,
                                 "%s is a device, a pipe or a sparse file, which the script does not create. With - as "
                                 "the target you get a tar archive",
                                 name);
        if (!content || !renamed ||
            (type == AE_IFREG && json_object_set_nocheck(repacking->contents, name, content) < 0))
                return error_set(repacking->error, -ENOMEM, "cannot copy %s", name);
        libarchive.entry_set_pathname(entry, renamed);
        libarchive.entry_set_hardlink(entry, NULL);
        libarchive.entry_set_filetype(entry, type);
        libarchive.entry_set_size(entry, json_integer_value(json_array_get(content, 1)));
        libarchive.entry_set_perm(entry, (libarchive.entry_perm(entry) & 0777) | (type == AE_IFDIR ? S_IRWXU : 0));
        if (libarchive.write_header(repacking->to, entry) < ARCHIVE_WARN || copy_content(repacking, content) < 0)
                return error_set(repacking->error, -EIO, "cannot send it to your computer");
        return 0;
}

static int repack(Repacking *repacking) {
        struct archive_entry *entry;
        int state;

        if (!repacking->from || !repacking->to || !repacking->contents ||
            libarchive.read_support_format_tar(repacking->from) != ARCHIVE_OK ||
            libarchive.write_set_format_gnutar(repacking->to) != ARCHIVE_OK ||
            libarchive.write_open(repacking->to, NULL, NULL, write_piece, NULL) != ARCHIVE_OK ||
            libarchive.read_open_fd(repacking->from, repacking->file, BLOCK) != ARCHIVE_OK)
                return error_set(repacking->error, -EIO, "cannot read the archive");
        while ((state = libarchive.read_next_header(repacking->from, &entry)) == ARCHIVE_OK || state == ARCHIVE_WARN) {
                const int r = repack_entry(repacking, entry);

                if (r < 0)
                        return r;
        }
        if (state != ARCHIVE_EOF)
                return error_set(repacking->error, -EBADMSG, "the archive is damaged");
        return 0;
}

int caller_output_tree(const char *path, int archive, Error *error) {
        json_auto_t *contents = json_object();
        Repacking repacking = {.file = archive, .contents = contents, .error = error};
        int r = libarchive_load(error) ?: create(path, error);

        if (r < 0)
                return r;
        repacking.from = libarchive.read_new();
        repacking.to = libarchive.write_new();
        r = repack(&repacking);
        (void)libarchive.read_free(repacking.from);
        (void)libarchive.write_free(repacking.to); /* this writes the archive's end */
        return r < 0 ? r : end_with("unpack", error);
}
