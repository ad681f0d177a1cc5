/* cp: files between this machine and a container, which travel as an archive. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/path.h"
#include "cli/containers/containers.h"
#include "os/caller-output.h"
#include "os/caller.h"
#include "os/libarchive.h"
#include "os/user-file.h"

enum { BLOCK = 65536 };

/* "CONTAINER:PATH"; a path of this machine with a colon begins with '/' or '.'. */
typedef struct Place {
        char *container; /* NULL: this machine */
        const char *path;
} Place;

static int parse_place(const char *text, Place *ret) {
        const char *colon = strchr(text, ':');

        *ret = (Place){.path = text};
        if (text[0] == '/' || text[0] == '.' || !colon)
                return 0;
        ret->container = slice_dup((Slice){text, (size_t)(colon - text)});
        ret->path = colon + 1;
        return ret->container ? 0 : -ENOMEM;
}

/* "/." at the end: what is in the folder, not the folder itself. */
static bool means_contents(const char *path) {
        size_t length = strlen(path);

        return str_equals(path, ".") || (length >= 2 && str_equals(path + length - 2, "/."));
}

static bool ends_with_slash(const char *path) {
        return path[0] && path[strlen(path) - 1] == '/';
}

/* The last name of a path, and the folder that it lies in; the caller frees both. */
static int split_path(const char *path, char **ret_folder, char **ret_name) {
        _cleanup_free_ char *one = strdup(path), *other = strdup(path);

        *ret_folder = one ? strdup(dirname(one)) : NULL;
        *ret_name = other ? strdup(basename(other)) : NULL;
        return *ret_folder && *ret_name ? 0 : -ENOMEM;
}

static char *archive_action(const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_string(&text, "/archive?noOverwriteDirNonDir=true&path=");
        (void)url_encode(&text, URL_SEGMENT, slice_from(path[0] ? path : "/"));
        return buffer_steal_string(&text, NULL);
}

/* A file without a name for what is under way. */
static int open_temporary(const ContainersGroup *group) {
        const char *folder = getenv("TMPDIR") ?: "/tmp";
        int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

        if (fd < 0)
                cli_complain(group->program, "cannot make a temporary file in %s: %s", folder, strerror(errno));
        return fd;
}

/* "top/a/b" becomes "NAME/a/b"; without a name "./a/b". NULL without memory. */
static char *rename_top(const char *path, const char *name) {
        return str_printf("%s%s", name ?: ".", path_below_top(path));
}

/* libarchive warns of names that are not in the locale's character set, and passes their bytes on unchanged. */
static int ignore_warning(int r) {
        return r == ARCHIVE_WARN ? ARCHIVE_OK : r;
}

/* ---- paths in a container ---- */

#define GO_MODE_DIRECTORY (INT64_C(1) << 31)

typedef struct PathStatus {
        bool done, exists, is_folder;
        char link[PATH_MAX]; /* where a symbolic link finally leads; else "" */
} PathStatus;

static void on_status_head(HttpCall *call) {
        const Slice header = http_call_header(call, "X-Docker-Container-Path-Stat");
        PathStatus *status = http_call_userdata(call);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *found = NULL;

        if (!header.data || decode_base64(&text, BASE64_STANDARD, header) < 0)
                return;
        found = json_loads(buffer_string(&text) ?: "", 0, NULL);
        status->exists = true;
        status->is_folder = json_int(found, "mode") & GO_MODE_DIRECTORY;
        (void)snprintf(status->link, sizeof(status->link), "%s", json_text(found, "linkTarget"));
}

static void on_status_done(HttpCall *call, int r, const Error *error) {
        (void)r;
        (void)error; /* the copy itself reports it */
        ((PathStatus *)http_call_userdata(call))->done = true;
}

static PathStatus look_at(ContainersGroup *group, const char *container, const char *path) {
        static const HttpCallOps ops = {.head = on_status_head, .done = on_status_done};
        _cleanup_free_ char *action = archive_action(path),
                            *target = action ? docker_target("containers", container, action) : NULL;
        const HttpCallSpec spec = {.url = &group->docker->endpoint, .method = "HEAD", .target = target};
        PathStatus status = {0};

        if (target && http_client_call(group->docker->http, &spec, &ops, &status, NULL) >= 0)
                while (!status.done)
                        (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        return status;
}

/* The path, or with `follow` where it leads. The caller frees; NULL without memory. */
static char *resolve(ContainersGroup *group, const Place *place, bool follow, PathStatus *ret) {
        char *path;

        *ret = look_at(group, place->container, place->path);
        if (!follow || !ret->link[0])
                return strdup(place->path);
        path = strdup(ret->link);
        if (path)
                *ret = look_at(group, place->container, path);
        return path;
}

/* ---- out of a container ---- */

static int copy_data(struct archive *from, struct archive *to) {
        const void *block;
        size_t size;
        la_int64_t offset;
        int r;

        while ((r = libarchive.read_data_block(from, &block, &size, &offset)) == ARCHIVE_OK)
                if (libarchive.write_data_block(to, block, size, offset) < 0)
                        return ARCHIVE_FATAL;
        return r == ARCHIVE_EOF ? ARCHIVE_OK : r;
}

/* Below the working folder, out of which no link leads. `name`: what the topmost entry is called there; NULL: its contents come alone. */
static int unpack(const ContainersGroup *group, int file, const char *name, bool keep_owner) {
        struct archive *from, *to;
        struct archive_entry *entry;
        int r, code = CLI_OK;
        Error error;

        if (libarchive_load(&error) < 0)
                return cli_fail(group->program, "%s", error.text);
        from = libarchive.read_new();
        to = libarchive.write_disk_new();
        r = from && to ? ARCHIVE_OK : ARCHIVE_FATAL;
        if (r == ARCHIVE_OK) {
                (void)libarchive.read_support_format_tar(from);
                (void)libarchive.write_disk_set_options(
                        to, ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_UNLINK |
                                    ARCHIVE_EXTRACT_SECURE_SYMLINKS | ARCHIVE_EXTRACT_SECURE_NODOTDOT |
                                    ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS | (keep_owner ? ARCHIVE_EXTRACT_OWNER : 0));
                r = libarchive.read_open_fd(from, file, BLOCK);
        }
        while (r == ARCHIVE_OK && (r = ignore_warning(libarchive.read_next_header(from, &entry))) == ARCHIVE_OK) {
                _cleanup_free_ char *path = rename_top(libarchive.entry_pathname(entry), name),
                                    *link = libarchive.entry_hardlink(entry)
                                                    ? rename_top(libarchive.entry_hardlink(entry), name)
                                                    : NULL;

                libarchive.entry_set_pathname(entry, path ?: "");
                if (link)
                        libarchive.entry_set_hardlink(entry, link);
                r = libarchive.write_header(to, entry);
                if (r == ARCHIVE_OK && libarchive.entry_size(entry) > 0)
                        r = copy_data(from, to);
                if (r == ARCHIVE_OK)
                        r = libarchive.write_finish_entry(to);
        }
        if (r != ARCHIVE_EOF) {
                const char *text = to && libarchive.error_string(to) ? libarchive.error_string(to)
                                   : from                            ? libarchive.error_string(from)
                                                                     : NULL;

                cli_complain(group->program, "cannot copy: %s", text ?: "out of memory");
                code = CLI_FAILED;
        }
        (void)libarchive.read_free(from);
        (void)libarchive.write_free(to);
        return code;
}

static int enter(const ContainersGroup *group, const char *folder) {
        if (chdir(folder) >= 0)
                return CLI_OK;
        return cli_fail(group->program, "cannot copy to %s: %s", folder, strerror(errno));
}

/* `name` is as for unpack(). */
static int put_into(const ContainersGroup *group, int file, const char *folder, const char *name, bool keep_owner) {
        _cleanup_free_ char *path = NULL;
        Error error = {.text = "out of memory"};

        if (!caller_get())
                return enter(group, folder) ?: unpack(group, file, name, keep_owner);
        path = name ? str_printf("%s/%s", folder, name) : strdup(folder);
        if (!path || caller_output_tree(path, file, &error) < 0)
                return cli_fail(group->program, "%s", error.text);
        return CLI_OK;
}

static int place_here(const ContainersGroup *group, int file, const char *source, bool is_folder, const char *target,
                      bool keep_owner) {
        _cleanup_free_ char *folder = NULL, *name = NULL, *source_folder = NULL, *source_name = NULL;
        const bool contents = means_contents(source);
        UserFile there;
        const bool exists = user_file_look(target, &there) == 0;

        if (split_path(target, &folder, &name) < 0 || split_path(source, &source_folder, &source_name) < 0)
                return CLI_FAILED;
        if (exists && there.kind == USER_FILE_FOLDER)
                return put_into(group, file, target, contents ? NULL : source_name, keep_owner);
        if (is_folder && exists)
                return cli_fail(group->program, "cannot copy directory");
        if (ends_with_slash(target) && !is_folder)
                return cli_fail(group->program, "invalid output path: directory \"%s\" does not exist", target);
        return put_into(group, file, folder, name, keep_owner);
}

static int copy_out(ContainersGroup *group, const Place *from, const char *to, bool follow, bool keep_owner) {
        PathStatus status;
        _cleanup_free_ char *path = resolve(group, from, follow, &status), *action = path ? archive_action(path) : NULL,
                            *target = NULL;
        int file, code;

        target = action ? docker_target("containers", from->container, action) : NULL;
        if (!target)
                return CLI_FAILED;
        if (str_equals(to, "-"))
                return containers_download(group, target, NULL);
        if (keep_owner && caller_get())
                return cli_fail(group->program, "the script gives all files to you, so --archive cannot keep their "
                                                "owners. With - as the target you get a tar archive that has them");
        file = open_temporary(group);
        if (file < 0)
                return CLI_FAILED;
        code = containers_download_to(group, target, file);
        if (code == CLI_OK && lseek(file, 0, SEEK_SET) >= 0)
                code = place_here(group, file, from->path, status.is_folder, to, keep_owner);
        (void)close(file);
        return code;
}

/* ---- into a container ---- */

static int send_to(ContainersGroup *group, const Place *to, const char *folder, bool to_user, int file) {
        _cleanup_free_ char *action = archive_action(folder), *path = NULL, *target = NULL;

        path = action ? docker_target("containers", to->container, action) : NULL;
        target = path ? str_printf("%s&copyUIDGID=%d", path, to_user) : NULL;
        return target ? docker_upload(group->docker, "PUT", target, file) : CLI_FAILED;
}

/* The script sends what a link leads to, and never the link. */
static int fetch_source(const ContainersGroup *group, const char *from, bool follow, char **ret) {
        Error error = ERROR_NONE;
        UserFile file;

        if (caller_get() && !follow && user_file_look(from, &file) == 0 && file.is_link)
                return cli_fail(group->program, "%s is a symbolic link: add -L to copy what it leads to", from);
        return user_file_fetch(from, NULL, ret, &error) < 0 ? cli_fail(group->program, "%s", error.text) : CLI_OK;
}

static int copy_in(ContainersGroup *group, const char *from, const Place *to, bool follow, bool to_user) {
        PathStatus status;
        _cleanup_free_ char *path = resolve(group, to, true, &status);
        const bool into = status.is_folder;
        _cleanup_free_ char *folder = NULL, *name = NULL, *source_folder = NULL, *source_name = NULL, *local = NULL;
        struct stat info;
        int file, code;

        if (str_equals(from, "-"))
                return send_to(group, to, to->path, to_user, STDIN_FILENO);
        if (!path || split_path(path, &folder, &name) < 0 || split_path(from, &source_folder, &source_name) < 0)
                return CLI_FAILED;
        if (fetch_source(group, from, follow, &local) != 0)
                return CLI_FAILED;
        if ((follow ? stat(local, &info) : lstat(local, &info)) < 0)
                return cli_fail(group->program, "%s: %s", from, strerror(errno));
        if (!into &&
            ((ends_with_slash(to->path) && !S_ISDIR(info.st_mode)) || (S_ISDIR(info.st_mode) && status.exists)))
                return cli_fail(group->program, "%s is not a folder of %s", to->path, to->container);
        file = open_temporary(group);
        if (file < 0)
                return CLI_FAILED;
        code = docker_pack(group->docker, local,
                           !into                  ? name
                           : means_contents(from) ? NULL
                                                  : source_name,
                           follow, file);
        if (code == CLI_OK && lseek(file, 0, SEEK_SET) >= 0)
                code = send_to(group, to, into ? to->path : folder, to_user, file);
        (void)close(file);
        return code;
}

/* ---- the verb ---- */

int containers_verb_cp(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool keep_owner = false, follow = false, quiet = false;
        const Option options[] = {
                {"archive", 'a', OPTION_SWITCH, NULL, NULL,
                 "keep owners; a container that names a user gets the files as that user's", &keep_owner, NULL},
                {"follow-link", 'L', OPTION_SWITCH, NULL, NULL, "copy what a symbolic link leads to", &follow, NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, NULL, &quiet, NULL},
                {0},
        };
        Place from = {0}, to = {0};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (parse_place(call->arguments.items[0], &from) < 0 || parse_place(call->arguments.items[1], &to) < 0 ||
            !from.container == !to.container) {
                cli_complain(group->program, "cp needs a source and a target, one of them as CONTAINER:PATH");
                code = CONTAINERS_BAD_ARGUMENTS;
        } else {
                code = from.container ? copy_out(group, &from, to.path, follow, keep_owner)
                                      : copy_in(group, from.path, &to, follow, keep_owner);
        }
        free(from.container);
        free(to.container);
        return code;
}
