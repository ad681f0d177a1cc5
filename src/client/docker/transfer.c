/* Sends images and archives on their way: pulls, pushes and uploads. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/unit-clients.h"
#include "client/docker/credentials.h"
#include "client/docker/lines.h"
#include "os/confined.h"
#include "os/libarchive.h"

enum { BLOCK = 65536, DESCRIPTION_MAX = 1 << 20 };

const char *docker_find_version(const char *name) {
        const char *at = strchr(name, '@'), *colon = strrchr(name, ':');

        if (at)
                return at;
        return colon && !strchr(colon, '/') ? colon : NULL;
}

/* A deploy replaces the two standard streams by ones that have no descriptor. */
static int descriptor_of(FILE *out) {
        if (out == stdout)
                return STDOUT_FILENO;
        return out == stderr ? STDERR_FILENO : fileno(out);
}

int docker_run_job(DockerClient *client, const char *target, const char *image, bool quiet, FILE *out) {
        Lines lines = {
                .client = client, .out = out, .quiet = quiet, .terminal = isatty(descriptor_of(out)), .file = -1};
        _cleanup_free_ char *credentials = credentials_header(image);
        int code = credentials ? lines_post(&lines, target, credentials) : UI_FAILED;

        lines_deinit(&lines);
        return code;
}

static void write_pull_target(const char *name, const char *platform, bool all_tags, Buffer *target) {
        const char *version = docker_find_version(name);

        (void)buffer_append_string(target, "/images/create?fromImage=");
        (void)url_encode(target, URL_SEGMENT, (Slice){name, version ? (size_t)(version - name) : strlen(name)});
        docker_add_query(target, "tag", version ? version + 1 : all_tags ? NULL : "latest");
        docker_add_query(target, "platform", platform);
}

static int run_pull(DockerClient *client, Buffer *target, const char *name, bool quiet, FILE *out) {
        const int code =
                buffer_string(target) ? docker_run_job(client, buffer_string(target), name, quiet, out) : UI_FAILED;

        if (code != 0 && docker_in_unit()) /* fleet reads the unit's log, and tries again */
                ui_complain(client->ui, UNIT_CLIENT_PULL_FAILED);
        return code;
}

int docker_pull(DockerClient *client, const char *name, const char *platform, bool all_tags, bool quiet, FILE *out) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        write_pull_target(name, platform, all_tags, &target);
        docker_add_query(&target, "lend", client->lends ? "1" : NULL);
        return run_pull(client, &target, name, quiet, out);
}

/* The tag keeps the image from being pruned, and lets a later deploy collect it. */
int docker_find_kept(DockerClient *client, const DockerKeptImage *image, bool *ret) {
        _cleanup_free_ char *action = str_printf("/tag?repo=%s", image->tag);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!action)
                return ui_fail(client->ui, "out of memory");
        if (docker_ask_about(client, "GET", "images", image->use, "/json", NULL, &answer) != 0)
                return UI_FAILED;
        *ret = answer.status == 200;
        if (!*ret || !*image->tag || json_has_text(json_object_get(answer.json, "RepoTags"), image->tag))
                return 0;
        return docker_ask_about(client, "POST", "images", image->use, action, NULL, &answer);
}

int docker_pull_kept(DockerClient *client, const DockerKeptImage *image, bool quiet, FILE *out) {
        const bool is_pinned = *image->tag && !str_equals(image->use, image->tag);
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        bool is_there;
        int code;

        write_pull_target(image->use, *image->platform ? image->platform : NULL, false, &target);
        docker_add_query(&target, "lend", *image->tag ? "1" : NULL);
        docker_add_query(&target, "pin", is_pinned ? image->tag : NULL);
        docker_add_query(&target, "spare", image->is_spare ? "1" : NULL);
        code = run_pull(client, &target, image->use, quiet, out);
        if (code != 0 || !is_pinned)
                return code;
        return docker_find_kept(client, image, &is_there); /* an engine that ignores "pin" has not given the tag */
}

int docker_look_up(DockerClient *client, const char *name, char **ret_digest, Error *error) {
        _cleanup_free_ char *target = docker_target("distribution", name, "/json?only=digest"),
                            *headers = credentials_header(name);
        const HttpCallSpec spec = {.url = &client->endpoint,
                                   .method = "GET",
                                   .target = target,
                                   .headers = headers,
                                   .body_limit = DESCRIPTION_MAX};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = target && headers ? json_call(&client->loop, client->http, &spec, &answer, error) : -ENOMEM;
        const char *digest = json_text(json_object_get(answer.json, "Descriptor"), "digest");

        if (r < 0)
                return r;
        if (answer.status != 200 || !*digest)
                return error_set(error, -EIO, "%s",
                                 *json_text(answer.json, "message") ? json_text(answer.json, "message")
                                                                    : "the container engine cannot be asked");
        *ret_digest = strdup(digest);
        return *ret_digest ? 0 : -ENOMEM;
}

int docker_upload(DockerClient *client, const char *method, const char *target, int file) {
        Lines lines = {.client = client, .out = stdout, .method = method, .file = file};
        int code = lines_post(&lines, target, "Content-Type: application/x-tar\r\n");

        lines_deinit(&lines);
        return code;
}

static int add_file(struct archive *to, const struct archive_entry *entry) {
        char block[BLOCK];
        int fd = open(libarchive.entry_sourcepath((struct archive_entry *)(uintptr_t)entry), O_RDONLY | O_CLOEXEC);
        ssize_t n = fd < 0 ? -1 : 0;

        while (n >= 0 && (n = read(fd, block, sizeof(block))) > 0)
                if (libarchive.write_data(to, block, (size_t)n) < 0)
                        n = -1;
        if (fd >= 0)
                (void)close(fd);
        return n < 0 ? ARCHIVE_FATAL : ARCHIVE_OK;
}

static int add_entry(struct archive *to, struct archive_entry *entry) {
        int r;

        if (process_is_confined) {
                libarchive.entry_set_uid(entry, 0);
                libarchive.entry_set_gid(entry, 0);
        }
        r = libarchive.write_header(to, entry);
        /* It warns of a name that is not in the locale's character set, and passes its bytes on. */
        if (r != ARCHIVE_OK && r != ARCHIVE_WARN)
                return r;
        return libarchive.entry_size(entry) > 0 ? add_file(to, entry) : ARCHIVE_OK;
}

static int pack(const DockerClient *client, const char *path, const char *name, bool follow, int file) {
        struct archive *from = libarchive.read_disk_new(), *to = libarchive.write_new();
        _cleanup_free_ char *plain = strdup(path);
        struct archive_entry *entry = libarchive.entry_new();
        size_t length;
        int r, code = 0;

        while (plain && (length = strlen(plain)) > 1 && plain[length - 1] == '/')
                plain[length - 1] = '\0';
        length = plain ? strlen(plain) : 0;
        (void)libarchive.write_set_format_pax_restricted(to);
        (void)libarchive.read_disk_set_standard_lookup(from);
        if (follow)
                (void)libarchive.read_disk_set_symlink_hybrid(from); /* the one that was named, not those within */
        r = plain && entry ? libarchive.write_open_fd(to, file) : ARCHIVE_FATAL;
        if (r == ARCHIVE_OK)
                r = libarchive.read_disk_open(from, plain);
        while (r == ARCHIVE_OK &&
               (r = libarchive.read_next_header2(from, libarchive.entry_clear(entry))) == ARCHIVE_OK) {
                const char *full = libarchive.entry_sourcepath(entry) ?: libarchive.entry_pathname(entry);
                _cleanup_free_ char *inside = str_printf("%s%s", name ?: ".", full + min_of(length, strlen(full)));

                (void)libarchive.read_disk_descend(from);
                libarchive.entry_copy_sourcepath(entry, libarchive.entry_pathname(entry));
                libarchive.entry_set_pathname(entry, inside ?: "");
                if (libarchive.entry_filetype(entry) == AE_IFSOCK)
                        continue;
                r = add_entry(to, entry);
        }
        if (r != ARCHIVE_EOF) {
                ui_complain(client->ui, "cannot read %s: %s", path, libarchive.error_string(from) ?: strerror(errno));
                code = UI_FAILED;
        }
        libarchive.entry_free(entry);
        (void)libarchive.read_free(from);
        (void)libarchive.write_free(to);
        return code;
}

int docker_pack(const DockerClient *client, const char *path, const char *name, bool follow, int file) {
        Error error;

        return libarchive_load(&error) < 0 ? ui_fail(client->ui, "%s", error.text)
                                           : pack(client, path, name, follow, file);
}

int docker_pack_names(FILE *names, int file) {
        struct archive *from = libarchive.read_disk_new(), *to = libarchive.write_new();
        struct archive_entry *entry = libarchive.entry_new();
        _cleanup_free_ char *name = NULL;
        size_t size = 0;
        bool is_whole = from && to && entry && libarchive.write_set_format_pax_restricted(to) == ARCHIVE_OK &&
                        libarchive.write_open_fd(to, file) == ARCHIVE_OK;

        while (is_whole && getdelim(&name, &size, '\0', names) > 0) {
                libarchive.entry_set_pathname(libarchive.entry_clear(entry), name);
                libarchive.entry_copy_sourcepath(entry, name);
                is_whole = libarchive.read_disk_entry_from_file(from, entry, -1, NULL) >= ARCHIVE_WARN &&
                           add_entry(to, entry) == ARCHIVE_OK;
        }
        libarchive.entry_free(entry);
        (void)libarchive.read_free(from);
        return libarchive.write_free(to) == ARCHIVE_OK && is_whole && feof(names) ? 0 : -EIO;
}
