#include "store/import/etcd-data.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/protobuf.h"
#include "base/shell-word.h"
#include "os/file.h"
#include "os/folder.h"
#include "store/import/etcd-tree.h"

#define FILE_MAX ((size_t)4 << 30)

enum { WAL_FILES_MAX = 4096 };

bool etcd_data_is_there(const char *directory) {
        _cleanup_free_ char *wal = str_printf("%s/member/wal", directory),
                            *snap = str_printf("%s/member/snap", directory);

        return (wal && access(wal, F_OK) == 0) || (snap && access(snap, F_OK) == 0);
}

int etcd_data_check_free(const char *directory, Error *error) {
        _cleanup_free_ char *log = str_printf("%s/log", directory), *conf = str_printf("%s/conf", directory);

        if (!log || !conf)
                return -ENOMEM;
        if (etcd_data_is_there(directory))
                return error_set(
                        error, -EEXIST,
                        "%s has the data of an etcd, which this store cannot use in place. Import it with \"faering "
                        "store import %s --data-dir NEW\", and start with --data-dir NEW. For an empty store name "
                        "another --data-dir",
                        directory, shell_word(directory).text);
        if (access(log, F_OK) == 0 && access(conf, F_OK) == 0)
                return error_set(error, -EEXIST,
                                 "%s has the data of an etcd 0.4, which this store cannot read. Start an etcd 2 "
                                 "there once, which converts it, and then use \"faering store import\". For an empty "
                                 "store name another --data-dir",
                                 directory);
        return 0;
}

/* ---- the snapshot ---- */

typedef struct SnapshotHead {
        Slice state;
        uint64_t index, term;
} SnapshotHead;

/* A checksum and a message, which has the store's state and metadata of the log. */
static int parse_snapshot(Slice file, SnapshotHead *ret) {
        Slice message = {NULL, 0}, metadata = {"", 0};
        uint64_t checksum = 0;
        ProtoField field;
        int r;

        *ret = (SnapshotHead){0};
        while ((r = proto_next(&file, &field)) > 0) {
                if (field.number == 1)
                        checksum = field.value;
                else if (field.number == 2)
                        message = field.bytes;
        }
        if (r < 0 || !message.data || crc32c(0, message.data, message.length) != (uint32_t)checksum)
                return -EBADMSG;
        while ((r = proto_next(&message, &field)) > 0) {
                if (field.number == 1)
                        ret->state = field.bytes;
                else if (field.number == 2)
                        metadata = field.bytes;
        }
        while (r >= 0 && (r = proto_next(&metadata, &field)) > 0) {
                if (field.number == 2)
                        ret->index = field.value;
                else if (field.number == 3)
                        ret->term = field.value;
        }
        return r < 0 || !ret->state.data || ret->index == 0 ? -EBADMSG : 0;
}

/* As etcd does it: the newest one that is whole. The log behind an older one is there, too. */
static int load_snapshot(const char *folder, Tree *tree, EtcdData *data, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(folder, ".snap", &names, error);

        for (size_t i = names.length; r >= 0 && i-- > 0;) {
                _cleanup_free_ char *path = str_printf("%s/%s", folder, names.items[i]);
                _cleanup_buffer_ Buffer file = BUFFER_INIT;
                SnapshotHead head;

                r = path ? file_read(path, FILE_MAX, &file, error) : -ENOMEM;
                if (r < 0)
                        return r;
                if (parse_snapshot(buffer_slice(&file), &head) < 0)
                        continue;
                data->index = head.index;
                data->term = head.term;
                r = etcd_tree_load(head.state, tree, error);
                return r < 0 ? error_prefix(error, r, "%s", path) : 0;
        }
        return r;
}

/* ---- the log ---- */

/* The file that has the entry after `index`: the last that begins at or before it. */
static size_t first_file(const StringList *names, uint64_t index) {
        size_t first = 0;

        for (size_t i = 0; i < names->length; i++) {
                uint64_t sequence, from;

                if (etcd_wal_parse_name(names->items[i], &sequence, &from) && from <= index)
                        first = i;
        }
        return first;
}

static int apply_log(EtcdWal *wal, Tree *tree, EtcdData *data, const char *folder, Error *error) {
        if (wal->commit > wal->from + wal->length)
                return error_set(error, -EBADMSG,
                                 "%s ends at entry %" PRIu64 ", but this member had committed %" PRIu64
                                 ": files are missing or damaged. Take the data of "
                                 "another member",
                                 folder, wal->from + wal->length, wal->commit);
        for (size_t i = 0; i < wal->length && wal->entries[i].index <= wal->commit; i++) {
                int r = etcd_tree_apply(&wal->entries[i], tree);

                if (r == -EBADMSG)
                        return error_set(error, r, "%s: entry %" PRIu64 " is invalid", folder, wal->entries[i].index);
                if (r < 0)
                        return r;
                data->index = wal->entries[i].index;
                data->term = wal->entries[i].term;
        }
        return 0;
}

static int read_log(const char *folder, Tree *tree, EtcdData *data, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        _cleanup_etcd_wal_ EtcdWal wal = {.from = data->index, .commit = data->index};
        _cleanup_free_ Buffer *files = NULL;
        int r = folder_list(folder, ".wal", &names, error);

        if (r >= 0 && names.length > WAL_FILES_MAX)
                return error_set(error, -E2BIG, "%s has %zu files: more than %d", folder, names.length, WAL_FILES_MAX);
        if (r >= 0 && !(files = calloc(names.length + 1, sizeof(*files))))
                return -ENOMEM;
        for (size_t i = first_file(&names, data->index); r >= 0 && i < names.length; i++) {
                _cleanup_free_ char *path = str_printf("%s/%s", folder, names.items[i]);

                r = path ? file_read(path, FILE_MAX, &files[i], error) : -ENOMEM;
                if (r >= 0)
                        r = etcd_wal_read(&wal, path, buffer_slice(&files[i]), i + 1 == names.length, error);
        }
        if (r >= 0)
                r = apply_log(&wal, tree, data, folder, error);
        for (size_t i = 0; i < names.length; i++)
                buffer_deinit(&files[i]);
        return r;
}

/* ---- both ---- */

int etcd_data_read(const char *directory, Tree *tree, EtcdData *ret, Error *error) {
        _cleanup_free_ char *snap = str_printf("%s/member/snap", directory),
                            *wal = str_printf("%s/member/wal", directory);
        int r;

        *ret = (EtcdData){0};
        if (!snap || !wal)
                return -ENOMEM;
        if (!etcd_data_is_there(directory))
                return error_set(error, -ENOENT, "%s is not the data directory of an etcd: it has no member/wal",
                                 directory);
        r = load_snapshot(snap, tree, ret, error);
        if (r >= 0)
                r = read_log(wal, tree, ret, error);
        if (r < 0)
                return r;
        if (ret->index == 0)
                return error_set(error, -ENOENT,
                                 "%s holds nothing: this etcd has not received any data from its cluster yet",
                                 directory);
        ret->keys = tree_count_keys(tree);
        return 0;
}
