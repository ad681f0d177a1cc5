/* Second names for the files of large images; see large.h. Each step leaves a valid store if the power fails. */
#include "containers/image/large.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "os/file.h"
#include "os/folder.h"

/* The limits of release 0.2.0. They never change. */
enum { OLD_LAYERS_MAX = 64, OLD_LIST_MAX = 4096, OLD_STRING_MAX = 65536, OLD_VALUES_MAX = 65536 };
#define OLD_LAYER_SIZE_MAX (UINT64_C(64) << 30)

static const char *const folders[] = {"sha256", "layers"};

static bool is_long(const char *string) {
        return string && strlen(string) > OLD_STRING_MAX;
}

static bool is_large_list(const StringList *list) {
        for (size_t i = 0; i < list->length; i++)
                if (is_long(list->items[i]))
                        return true;
        return list->length > OLD_LIST_MAX;
}

bool large_is_needed(const Manifest *manifest, const ImageConfig *config) {
        const char *const strings[] = {config->architecture, config->os, config->user, config->directory,
                                       config->stop_signal};
        const StringList *const lists[] = {&config->entrypoint, &config->command, &config->environment,
                                           &config->ports,      &config->volumes, &config->labels};
        bool large = manifest->layer_count > OLD_LAYERS_MAX || config->json_values > OLD_VALUES_MAX;

        for (size_t i = 0; i < manifest->layer_count; i++)
                large |= manifest->layers[i].size > OLD_LAYER_SIZE_MAX;
        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                large |= is_long(strings[i]);
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                large |= is_large_list(lists[i]);
        return large;
}

/* The link is made at the folder's new place, and the two are exchanged: the usual name is valid at every moment. */
static int protect_one(const char *directory, const char *name, Error *error) {
        _cleanup_free_ char *usual = str_printf("%s/%s", directory, name),
                            *safe = str_printf("%s/" LARGE_FOLDER "/%s", directory, name),
                            *target = str_printf("../" LARGE_FOLDER "/%s", name);
        struct stat status;

        if (!usual || !safe || !target)
                return error_set_errno(error, -ENOMEM, "cannot keep the image");
        if (lstat(safe, &status) >= 0 && !S_ISLNK(status.st_mode))
                return 0;
        (void)unlink(safe); /* the link of an attempt that was cut off */
        if (lstat(usual, &status) < 0)
                return error_set_errno(error, -errno, "cannot look at %s", usual);
        if (!S_ISDIR(status.st_mode))
                return link(usual, safe) < 0 ? error_set_errno(error, -errno, "cannot make the link %s", safe) : 0;
        if (symlink(target, safe) < 0 || renameat2(AT_FDCWD, usual, AT_FDCWD, safe, RENAME_EXCHANGE) < 0)
                return error_set_errno(error, -errno, "cannot move %s to %s", usual, safe);
        return 0;
}

static int sync_folder(const char *directory, const char *name, Error *error) {
        _cleanup_free_ char *inside = str_printf("%s/%s/.", directory, name);

        return inside ? file_sync_names(inside, error) : error_set_errno(error, -ENOMEM, "cannot keep the image");
}

int large_protect(const char *directory, const StringList *names, Error *error) {
        static const char *const changed[] = {".", LARGE_FOLDER, LARGE_FOLDER "/sha256", LARGE_FOLDER "/layers",
                                              "layers"};
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
                _cleanup_free_ char *path = str_printf("%s/" LARGE_FOLDER "/%s", directory, folders[i]);

                r = path ? file_make_folder(path, 0700, error)
                         : error_set_errno(error, -ENOMEM, "cannot keep the image");
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < names->length; i++) {
                r = protect_one(directory, names->items[i], error);
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < ARRAY_SIZE(changed); i++) {
                r = sync_folder(directory, changed[i], error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* A name that exists stays: release 0.2.0 may have fetched the same layer again. */
static int restore_one(const char *directory, const char *folder, const char *name, Error *error) {
        _cleanup_free_ char *usual = str_printf("%s/%s/%s", directory, folder, name),
                            *safe = str_printf("%s/" LARGE_FOLDER "/%s/%s", directory, folder, name),
                            *target = str_printf("../" LARGE_FOLDER "/%s/%s", folder, name);
        struct stat status;

        if (!usual || !safe || !target)
                return error_set_errno(error, -ENOMEM, "cannot open the images");
        if (lstat(usual, &status) >= 0)
                return 0;
        if (lstat(safe, &status) < 0)
                return error_set_errno(error, -errno, "cannot look at %s", safe);
        if (S_ISLNK(status.st_mode))
                return 0;
        if ((S_ISDIR(status.st_mode) ? symlink(target, usual) : link(safe, usual)) < 0)
                return error_set_errno(error, -errno, "cannot make the link %s", usual);
        return 0;
}

int large_restore(const char *directory, Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
                _cleanup_free_ char *path = str_printf("%s/" LARGE_FOLDER "/%s", directory, folders[i]);
                _cleanup_(closedirp) DIR *folder = path ? opendir(path) : NULL;
                const struct dirent *entry;

                if (!folder && errno != ENOENT)
                        return error_set_errno(error, -errno, "cannot read %s", path ?: directory);
                while (folder && (entry = readdir(folder))) {
                        int r = entry->d_name[0] == '.' ? 0 : restore_one(directory, folders[i], entry->d_name, error);

                        if (r < 0)
                                return r;
                }
        }
        return 0;
}
