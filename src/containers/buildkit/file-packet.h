#pragma once
/* What clients of BuildKit send files with: messages of fsutil.types. Pure. */
#include "base/protobuf.h"

typedef enum FilePacketKind {
        FILE_PACKET_STAT = 0, /* a file; one without is the last */
        FILE_PACKET_WANT = 1, /* its contents, please */
        FILE_PACKET_DATA = 2, /* a piece of them; an empty one is the last */
        FILE_PACKET_END = 3,
        FILE_PACKET_FAILURE = 4,
} FilePacketKind;

typedef struct FileStat {
        Slice path, link; /* of the message */
        uint32_t mode;    /* as the system has it, with the type */
        uint32_t uid, gid;
        uint64_t size;
        uint32_t major, minor; /* of a device */
        Slice attributes;      /* the whole message, if its fields number 10 have extended attributes; else empty */
        int64_t modified;      /* nanoseconds since 1970 */
} FileStat;

typedef struct FilePacket {
        FilePacketKind kind;
        bool has_stat;
        FileStat stat;
        uint32_t id; /* which FILE_PACKET_STAT it was, from 0 */
        Slice data;
} FilePacket;

/* -EBADMSG */
int file_packet_read(Slice message, FilePacket *ret);

struct stat;

/* fsutil.types.Stat of a file, for field 2 of a packet. `link`: where a symbolic link leads, "" of others. It is nobody's in particular. */
void file_stat_write(Buffer *to, const char *path, const char *link, const struct stat *info);
void file_packet_write(Buffer *to, FilePacketKind kind, uint32_t id);
