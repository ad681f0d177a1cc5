/*
 * The archive of a deploy key: it is unpacked or refused with a reason, nothing of it gets beside its folder, and what was
 * unpacked is plain and within the limits. An input that begins with 'A' is the archive; any other has the lines of archives.h.
 */
#include <ftw.h>
#include <sys/xattr.h>

#include "archives.h"
#include "cli/gate/service/receive.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

enum { MEBIBYTES_MAX = 1, ENTRIES_MAX = 40, OPEN_FOLDERS = 16 };

static uint64_t entries, file_bytes;

static int check_entry(const char *path, const struct stat *info, int kind, struct FTW *place) {
        (void)kind;
        assert(info->st_uid == geteuid());
        assert(S_ISLNK(info->st_mode) || S_ISREG(info->st_mode) || S_ISDIR(info->st_mode));
        assert(S_ISLNK(info->st_mode) || ((info->st_mode & ALLPERMS & ~0755U) == 0 && (info->st_mode & S_IRUSR)));
        assert(lgetxattr(path, "trusted.overlay.opaque", NULL, 0) < 0);
        entries += place->level > 0;
        file_bytes += S_ISREG(info->st_mode) ? (uint64_t)info->st_size : 0;
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_close_ int input = memfd_create("input", MFD_CLOEXEC), spool = memfd_create("spool", MFD_CLOEXEC);
        char folder[] = "/dev/shm/fuzz-deploy-XXXXXX", project[sizeof(folder) + sizeof("/project")];
        const Receiving receiving = {.input = input,
                                     .spool = spool,
                                     .path = project,
                                     .application = "shop",
                                     .mebibytes_max = MEBIBYTES_MAX,
                                     .entries_max = ENTRIES_MAX,
                                     .silence_seconds = 1};
        Error error = ERROR_NONE;
        Commit commit;

        if (length == 0)
                return 0;
        assert(input >= 0 && spool >= 0 && mkdtemp(folder));
        (void)snprintf(project, sizeof(project), "%s/project", folder);
        assert(mkdir(project, 0755) == 0);
        if (bytes[0] == 'A')
                (void)!write(input, bytes + 1, length - 1);
        else
                write_archive(input, (Slice){(const char *)bytes, length});
        (void)lseek(input, 0, SEEK_SET);
        if (receive_project(&receiving, &commit, &error) < 0) {
                assert(*error.text);
        } else {
                assert(!commit.id[strspn(commit.id, "0123456789abcdef")] && commit.time >= 0);
                entries = file_bytes = 0;
                assert(nftw(project, check_entry, OPEN_FOLDERS, FTW_PHYS) == 0);
                assert(entries <= ENTRIES_MAX && file_bytes <= (uint64_t)MEBIBYTES_MAX << 20);
        }
        assert(file_remove_tree(project, NULL) == 0);
        assert(rmdir(folder) == 0); /* nothing else is in it */
        return 0;
}
