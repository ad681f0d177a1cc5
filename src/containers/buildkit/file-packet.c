#include "containers/buildkit/file-packet.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/* Modes travel as Go has them: the rights as everywhere, and these bits. */
typedef struct ModeBit {
        unsigned bit;
        mode_t mode;
} ModeBit;

static const ModeBit types[] = {{31, S_IFDIR},  {27, S_IFLNK}, {25, S_IFIFO},
                                {24, S_IFSOCK}, {21, S_IFCHR}, {26, S_IFBLK}},
                     rights[] = {{23, S_ISUID}, {22, S_ISGID}, {20, S_ISVTX}};

static mode_t read_mode(uint64_t go) {
        mode_t mode = go & 0777;

        for (size_t i = 0; i < ARRAY_SIZE(rights); i++)
                if (go >> rights[i].bit & 1)
                        mode |= rights[i].mode;
        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (go >> types[i].bit & 1)
                        return mode | types[i].mode;
        return mode | S_IFREG;
}

/* A character device has the bit of devices, too. */
static uint64_t format_mode(mode_t mode) {
        uint64_t go = (mode & 0777) | (S_ISCHR(mode) ? UINT64_C(1) << 26 : 0);

        for (size_t i = 0; i < ARRAY_SIZE(rights); i++)
                if (mode & rights[i].mode)
                        go |= UINT64_C(1) << rights[i].bit;
        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if ((mode & S_IFMT) == types[i].mode)
                        go |= UINT64_C(1) << types[i].bit;
        return go;
}

static int read_stat(Slice message, FileStat *ret) {
        const Slice whole = message;
        ProtoField field;
        int r;

        *ret = (FileStat){.path = {"", 0}, .link = {"", 0}, .attributes = {"", 0}, .mode = S_IFREG};
        while ((r = proto_next(&message, &field)) > 0) {
                if (field.is_bytes != (field.number == 1 || field.number == 7 || field.number == 10))
                        continue;
                switch (field.number) {
                case 1:
                        if (field.bytes.length > 0 && field.bytes.data[0] == '/')
                                return -EBADMSG; /* paths are relative to the context */
                        ret->path = field.bytes;
                        break;
                case 2:
                        ret->mode = read_mode(field.value);
                        break;
                case 3:
                        ret->uid = (uint32_t)field.value;
                        break;
                case 4:
                        ret->gid = (uint32_t)field.value;
                        break;
                case 5:
                        ret->size = field.value;
                        break;
                case 6:
                        ret->modified = (int64_t)field.value;
                        break;
                case 7:
                        ret->link = field.bytes;
                        break;
                case 8:
                        ret->major = (uint32_t)field.value;
                        break;
                case 9:
                        ret->minor = (uint32_t)field.value;
                        break;
                case 10:
                        ret->attributes = whole;
                        break;
                default:
                        break;
                }
        }
        return r;
}

int file_packet_read(Slice message, FilePacket *ret) {
        FilePacket packet = {.data = {"", 0}};
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0) {
                if (field.number == 1 && !field.is_bytes && field.value <= FILE_PACKET_FAILURE) {
                        packet.kind = (FilePacketKind)field.value;
                } else if (field.number == 2 && field.is_bytes) {
                        packet.has_stat = true;
                        r = read_stat(field.bytes, &packet.stat);
                        if (r < 0)
                                return r;
                } else if (field.number == 3 && !field.is_bytes) {
                        packet.id = (uint32_t)field.value;
                } else if (field.number == 4 && field.is_bytes) {
                        packet.data = field.bytes;
                } else {
                        return -EBADMSG;
                }
        }
        if (r >= 0)
                *ret = packet;
        return r;
}

void file_packet_write(Buffer *to, FilePacketKind kind, uint32_t id) {
        proto_add_number(to, 1, kind);
        proto_add_number(to, 3, id);
}

void file_stat_write(Buffer *to, const char *path, const char *link, const struct stat *info) {
        proto_add_text(to, 1, path);
        proto_add_number(to, 2, format_mode(info->st_mode));
        proto_add_number(to, 5, S_ISREG(info->st_mode) ? (uint64_t)info->st_size : 0);
        proto_add_number(to, 6, (uint64_t)info->st_mtim.tv_sec * 1000000000 + (uint64_t)info->st_mtim.tv_nsec);
        proto_add_text(to, 7, link);
        proto_add_number(to, 8, S_ISCHR(info->st_mode) || S_ISBLK(info->st_mode) ? major(info->st_rdev) : 0);
        proto_add_number(to, 9, S_ISCHR(info->st_mode) || S_ISBLK(info->st_mode) ? minor(info->st_rdev) : 0);
}
