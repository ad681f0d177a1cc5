/* Hidden files and Python's caches are no part of an edition. tools/editions.py follows the same rules. */
#include "app/deploy/installed.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/text.h"
#include "os/file.h"
#include "os/folder.h"

#define SUFFIX ".edition"

typedef struct Installed {
        bool is_loaded;
        Edition **editions;
        size_t length, capacity;
        int r; /* of the loading, with `error` */
        Error error;
} Installed;

static Installed installed;

static int add_folder(Edition *edition, const char *top, const char *folder, Error *error);

/* `path` is relative to `top`. */
// NOLINTNEXTLINE(misc-no-recursion): edition_add() limits the length of a path
static int add_entry(Edition *edition, const char *top, const char *path, Error *error) {
        _cleanup_free_ char *whole = str_printf("%s/%s", top, path);
        _cleanup_buffer_ Buffer content = BUFFER_INIT;
        struct stat status;
        int r;

        if (!whole)
                return -ENOMEM;
        if (lstat(whole, &status) < 0)
                return error_set_errno(error, -errno, "cannot read %s", whole);
        if (S_ISDIR(status.st_mode)) {
                r = edition_add(edition, path, EDITION_FOLDER, slice_from(""), error);
                return r < 0 ? r : add_folder(edition, top, path, error);
        }
        if (!S_ISREG(status.st_mode))
                return error_set(error, -EINVAL, "%s is neither a file nor a folder", whole);
        r = file_read(whole, EDITION_BYTES_MAX, &content, error);
        if (r < 0)
                return r;
        return edition_add(edition, path, status.st_mode & S_IXUSR ? EDITION_PROGRAM : EDITION_FILE,
                           buffer_text(&content), error);
}

// NOLINTNEXTLINE(misc-no-recursion): as above
static int add_folder(Edition *edition, const char *top, const char *folder, Error *error) {
        _cleanup_free_ char *whole = str_printf("%s/%s", top, folder);
        _cleanup_string_list_ StringList names = {0};
        int r = whole ? folder_list(whole, "", &names, error) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < names.length; i++) {
                _cleanup_free_ char *path = str_printf("%s%s%s", folder, *folder ? "/" : "", names.items[i]);

                if (!path)
                        return -ENOMEM;
                if (!str_equals(names.items[i], "__pycache__"))
                        r = add_entry(edition, top, path, error);
        }
        return r;
}

static int read_number(const char *top, unsigned *ret, Error *error) {
        _cleanup_free_ char *path = str_printf("%s" SUFFIX, top);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint64_t number;
        const int r = path ? file_read(path, FILE_PIECE, &text, error) : -ENOMEM;

        if (r < 0)
                return r;
        if (str_parse_u64((Slice){text_of(&text), strcspn(text_of(&text), " \n")}, INT32_MAX - 1, &number) < 0 ||
            number == 0)
                return error_set(error, -EINVAL, "%s does not begin with the number of an edition", path);
        *ret = (unsigned)number;
        return 0;
}

static int load_one(const char *folder, const char *name, Error *error) {
        _cleanup_free_ char *top = str_printf("%s/%s", folder, name);
        _cleanup_edition_ Edition *edition = NULL;
        unsigned number = 0;
        int r = top ? read_number(top, &number, error) : -ENOMEM;

        if (r < 0)
                return r;
        edition = edition_new(name, number);
        if (!edition || array_reserve(&installed.editions, &installed.capacity, installed.length + 1) < 0)
                return -ENOMEM;
        r = add_folder(edition, top, "", error);
        if (r < 0)
                return r;
        installed.editions[installed.length++] = take_ptr(edition);
        return 0;
}

static int load_all(Error *error) {
        /* As seen from the command and from the gate when they are installed, and from the command in a build tree. */
        static const char *const places[] = {"../share/faering/examples", "../../share/faering/examples",
                                             "../../data/examples"};
        _cleanup_free_ char *folder = file_beside_program(places, ARRAY_SIZE(places));
        _cleanup_string_list_ StringList files = {0};
        int r = folder ? folder_list(folder, SUFFIX, &files, error) : 0;

        for (size_t i = 0; r >= 0 && i < files.length; i++) {
                files.items[i][strlen(files.items[i]) - strlen(SUFFIX)] = '\0';
                r = load_one(folder, files.items[i], error);
        }
        return r;
}

void installed_editions_load(void) {
        if (installed.is_loaded)
                return;
        installed.is_loaded = true;
        installed.error = (Error){.text = "out of memory"};
        installed.r = load_all(&installed.error);
}

int installed_edition(const char *name, const Edition **ret, Error *error) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        installed_editions_load();
        if (installed.r < 0)
                return error_set(error, -EIO, "%s. Install Faering again", installed.error.text);
        for (size_t i = 0; i < installed.length; i++) {
                if (str_equals(installed.editions[i]->name, name)) {
                        *ret = installed.editions[i];
                        return 0;
                }
                text_list(&names, installed.editions[i]->name);
        }
        if (installed.length == 0)
                return error_set(error, -ENOENT, "this installation lacks the projects in share/faering/examples");
        return error_set(error, -ENOENT, "Faering ships no project of that name; it has %s", text_of(&names));
}
