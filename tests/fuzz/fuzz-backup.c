/*
 * A backup's bytes. An input whose first byte is odd is the file itself. Otherwise it is what a sound file has in it, for no fuzzer finds a
 * key: that is sealed, opened again, read, and made the beginning of a cluster.
 */
#include <assert.h>
#include <errno.h>

#include "store/backup/contents.h"
#include "store/backup/sealed.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { COST = 1, COST_AT = 9 };

static const Slice passphrase = {"x", 1};

static int gather(void *userdata, Slice bytes, Error *error) {
        (void)error;
        return buffer_append(userdata, bytes.data, bytes.length);
}

static int feed(void *userdata, Slice bytes, Error *error) {
        return backup_reader_feed(userdata, bytes, error);
}

static void use(BackupReader *contents) {
        _cleanup_backup_head_ BackupHead head = {0};
        WallUsec time;
        Tree tree;
        int r;

        assert(tree_init(&tree, NULL) == 0);
        r = backup_reader_finish(contents, &head, &tree, &time, NULL);
        assert(r == 0 || r == -EBADMSG);
        if (r == 0) {
                r = backup_prepare(&tree, time, 1, "note");
                assert(r == 0 || r == -EBADMSG);
        }
        tree_deinit(&tree);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        _cleanup_(backup_reader_freep) BackupReader *contents = NULL;
        _cleanup_(sealed_reader_freep) SealedReader *reader = NULL;
        _cleanup_(sealed_writer_freep) SealedWriter *writer = NULL;
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        Slice input = {(const char *)data + 1, size - 1};
        int r;

        if (size == 0)
                return 0;
        if (data[0] % 2 == 0) {
                assert(sealed_writer_new(passphrase, COST, gather, &file, &writer, NULL) == 0);
                assert(sealed_writer_add(writer, input, NULL) == 0 && sealed_writer_finish(writer, NULL) == 0);
                input = buffer_slice(&file);
        } else if (size > COST_AT + 1 && data[COST_AT + 1] > 4) {
                return 0; /* it would only take long */
        }
        assert(backup_reader_new(NULL, &contents) == 0);
        assert(sealed_reader_new(passphrase, feed, contents, &reader) == 0);
        r = sealed_reader_feed(reader, input, NULL);
        assert(r == 0 || r == -EINVAL || r == -ENOTSUP || r == -EACCES || r == -EBADMSG);
        if (r == 0 && sealed_reader_finish(reader, NULL) == 0)
                use(contents);
        return 0;
}
