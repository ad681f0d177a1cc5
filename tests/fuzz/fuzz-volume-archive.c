/*
 * The archive of "volume import": it is unpacked or refused, nothing of it gets beside its folder, and what was unpacked
 * can be packed. An input that begins with 'A' is the archive; any other has the lines of archives.h.
 */
#include "archives.h"
#include "data/copier/archive.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static uint64_t find_room(const char *path) {
        (void)path;
        return UINT64_MAX;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_close_ int archive = memfd_create("volume", MFD_CLOEXEC);
        char folder[] = "/dev/shm/fuzz-volume-XXXXXX", root[sizeof(folder) + 8];
        Error error = ERROR_NONE;
        uint64_t size;

        if (length == 0 || !can_unpack())
                return 0;
        assert(archive >= 0 && mkdtemp(folder));
        (void)snprintf(root, sizeof(root), "%s/root", folder);
        if (bytes[0] == 'A')
                (void)!write(archive, bytes + 1, length - 1);
        else
                write_archive(archive, (Slice){(const char *)bytes, length});
        (void)lseek(archive, 0, SEEK_SET);
        if (archive_unpack(archive, &(ArchiveUnpack){.path = root, .file_name = "a", .room = find_room}, &size,
                           &error) < 0)
                assert(*error.text);
        else if (bytes[0] != 'A') /* a header can claim a hole of any size */
                assert(archive_pack(root, "a", file_write_all, archive, &error) == 0);
        assert(file_remove_tree(root, NULL) == 0);
        assert(rmdir(folder) == 0); /* nothing else is in it */
        return 0;
}
