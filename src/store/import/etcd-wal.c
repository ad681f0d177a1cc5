#include "store/import/etcd-wal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/protobuf.h"
#include "base/wire.h"

/* Types of records. */
enum { WAL_METADATA = 1, WAL_ENTRY, WAL_STATE, WAL_CHECKSUM, WAL_SNAPSHOT };

enum { FRAME_BYTES = 8, SECTOR_BYTES = 512, ENTRY_NORMAL = 0 };

#define LENGTH_MASK (((uint64_t)1 << 56) - 1)
#define PADDED ((uint64_t)1 << 63)

void etcd_wal_deinit(EtcdWal *wal) {
        free(wal->entries);
        *wal = (EtcdWal){0};
}

bool etcd_wal_parse_name(const char *name, uint64_t *ret_sequence, uint64_t *ret_index) {
        int end = 0;

        return sscanf(name, "%16" SCNx64 "-%16" SCNx64 ".wal%n", ret_sequence, ret_index, &end) == 2 && end > 0 &&
               name[end] == '\0';
}

static int read_numbers(Slice message, uint64_t *numbers, size_t count) {
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0)
                if (field.number <= count && !field.is_bytes)
                        numbers[field.number - 1] = field.value;
        return r;
}

/* A later entry of the same index takes the place of an earlier one and of all behind it. */
static int read_entry(EtcdWal *wal, Slice message) {
        EtcdEntry entry = {.data = {"", 0}};
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0) {
                if (field.number == 1)
                        entry.changes_members = field.value != ENTRY_NORMAL;
                else if (field.number == 2)
                        entry.term = field.value;
                else if (field.number == 3)
                        entry.index = field.value;
                else if (field.number == 4 && field.is_bytes)
                        entry.data = field.bytes;
        }
        if (r < 0)
                return r;
        if (entry.index <= wal->from)
                return 0;
        if (entry.index > wal->from + wal->length + 1)
                return -EBADMSG; /* something is missing between */
        wal->length = (size_t)(entry.index - wal->from - 1);
        if (array_reserve(&wal->entries, &wal->capacity, wal->length + 1) < 0)
                return -ENOMEM;
        wal->entries[wal->length++] = entry;
        return 0;
}

static int read_record(EtcdWal *wal, Slice record) {
        uint64_t type = 0, checksum = 0, state[3] = {0}, identity[2] = {0};
        Slice data = {"", 0};
        ProtoField field;
        int r;

        while ((r = proto_next(&record, &field)) > 0) {
                if (field.number == 1)
                        type = field.value;
                else if (field.number == 2)
                        checksum = field.value;
                else if (field.number == 3 && field.is_bytes)
                        data = field.bytes;
        }
        if (r < 0)
                return r;
        if (type == WAL_CHECKSUM) { /* each file begins with that of the one before */
                if (wal->begun && wal->checksum != (uint32_t)checksum)
                        return -EBADMSG;
                wal->begun = true;
                wal->checksum = (uint32_t)checksum;
                return 0;
        }
        wal->checksum = crc32c(wal->checksum, data.data, data.length);
        if (wal->checksum != (uint32_t)checksum)
                return -EBADMSG;
        switch (type) {
        case WAL_ENTRY:
                return read_entry(wal, data);
        case WAL_STATE:
                r = read_numbers(data, state, ARRAY_SIZE(state));
                wal->commit = max_of(wal->commit, state[2]);
                return r;
        case WAL_METADATA:
                r = read_numbers(data, identity, ARRAY_SIZE(identity));
                wal->member = identity[0];
                return r;
        default:
                return 0;
        }
}

/* Whether a record was being written when the power went: a sector of it is still the zeros of the room that was made beforehand. Otherwise it
 * is damage, and what follows it may have been acknowledged. */
static bool is_torn(Slice file, size_t at, size_t length) {
        static const char zeros[SECTOR_BYTES];

        if (length > file.length - at)
                return true;
        for (size_t from = at, to; from < at + length; from = to) {
                to = min_of((from / SECTOR_BYTES + 1) * SECTOR_BYTES, at + length);
                if (memcmp(file.data + from, zeros, to - from) == 0)
                        return true;
        }
        return false;
}

int etcd_wal_read(EtcdWal *wal, const char *name, Slice file, bool is_last, Error *error) {
        WireReader reader = wire_reader(file);

        while (reader.rest.length >= FRAME_BYTES) {
                size_t at = file.length - reader.rest.length;
                uint64_t frame = wire_get_u64(&reader), length = frame & LENGTH_MASK,
                         padding = frame & PADDED ? frame >> 56 & 7 : 0;
                int r;

                if (frame == 0) /* room that was made beforehand */
                        return 0;
                if (length + padding > reader.rest.length)
                        r = -ENODATA;
                else
                        r = read_record(wal, (Slice){reader.rest.data, (size_t)length});
                if (r == -ENOMEM)
                        return r;
                if (r < 0 && is_last && is_torn(file, at + FRAME_BYTES, (size_t)length))
                        return 0; /* nobody was told that it was done */
                if (r < 0)
                        return error_set(error, -EBADMSG, "%s is damaged at byte %zu. Take the data of another member",
                                         name, at);
                (void)wire_get_raw(&reader, (size_t)(length + padding));
        }
        return 0;
}
