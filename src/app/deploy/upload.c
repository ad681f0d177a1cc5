/* The engine takes an archive only for a container, so one is created around the volume. The archive is never stored. */
#include "app/deploy/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <openssl/evp.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "app/deploy/images.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "client/fleet/names.h"
#include "os/user-file.h"

/* So many bytes are told apart by their content. For the rest, size and time must do. */
#define CONTENT_MAX ((uint64_t)256 << 20)

static int by_name(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

static int hash_entry(EVP_MD_CTX *hash, const FTSENT *entry, size_t root, uint64_t *total) {
        const struct stat *status = entry->fts_statp;
        const uint64_t size = entry->fts_info == FTS_F ? (uint64_t)status->st_size : 0;
        const bool by_time = size > 0 && (*total += size) > CONTENT_MAX;
        const uint64_t facts[] = {status->st_mode & (S_IFMT | S_IXUSR), size, by_time ? (uint64_t)status->st_mtime : 0};
        _cleanup_close_ int fd = size > 0 && !by_time ? open(entry->fts_path, O_RDONLY | O_CLOEXEC) : -1;
        char piece[1 << 16];
        ssize_t length = size > 0 && !by_time && fd < 0 ? -1 : 0;

        (void)EVP_DigestUpdate(hash, entry->fts_path + root, entry->fts_pathlen - root + 1);
        (void)EVP_DigestUpdate(hash, facts, sizeof(facts));
        if (S_ISLNK(status->st_mode) && (length = readlink(entry->fts_path, piece, sizeof(piece))) > 0)
                (void)EVP_DigestUpdate(hash, piece, (size_t)length);
        while (fd >= 0 && (length = read(fd, piece, sizeof(piece))) > 0)
                (void)EVP_DigestUpdate(hash, piece, (size_t)length);
        return length < 0 ? -errno : 0;
}

/* A digest of only those entries that are not as usual. */
typedef struct Exceptions {
        EVP_MD_CTX *hash;
        bool has_any;
} Exceptions;

typedef struct Hashes {
        EVP_MD_CTX *content;
        Exceptions rights, modes, chosen;
        bool is_mirror;
        Owner checkout;
} Hashes;

static void hashes_deinit(Hashes *hashes) {
        EVP_MD_CTX_free(hashes->content);
        EVP_MD_CTX_free(hashes->rights.hash);
        EVP_MD_CTX_free(hashes->modes.hash);
        EVP_MD_CTX_free(hashes->chosen.hash);
}

static bool begin_hash(EVP_MD_CTX **ret) {
        *ret = EVP_MD_CTX_new();
        return *ret && EVP_DigestInit(*ret, EVP_sha256()) == 1;
}

static void add_exception(Exceptions *exceptions, Slice path, uint64_t uid, uint64_t gid, uint64_t mode) {
        const uint64_t facts[] = {uid, gid, mode};

        exceptions->has_any = true;
        (void)EVP_DigestUpdate(exceptions->hash, path.data, path.length + 1);
        (void)EVP_DigestUpdate(exceptions->hash, facts, sizeof(facts));
}

/* A plain file of root is what a push brings, and so does not count. Nor does what every user may read and nobody writes to. */
static void hash_rights(Hashes *hashes, const FTSENT *entry, size_t root) {
        const struct stat *status = entry->fts_statp;
        const mode_t mode = status->st_mode & 07777, plain = S_ISDIR(status->st_mode) || (mode & S_IXUSR) ? 0755 : 0644;
        const Slice path = {entry->fts_path + root, entry->fts_pathlen - root};

        if (S_ISLNK(status->st_mode) || (hashes->is_mirror && (mode & plain) == plain))
                return;
        if (status->st_uid != 0 || status->st_gid != 0 || mode != plain)
                add_exception(&hashes->rights, path, status->st_uid, status->st_gid, mode);
        if (!app_modes_are_alike(mode, plain))
                add_exception(&hashes->modes, path, 0, 0, mode & ~(mode_t)APP_UMASK_BITS);
        if (status->st_uid != hashes->checkout.uid || status->st_gid != hashes->checkout.gid)
                add_exception(&hashes->chosen, path, status->st_uid, status->st_gid, 0);
}

static int hash_tree(Hashes *hashes, const char *path, Error *error) {
        FTS *walk = fts_open((char *[]){(char *)(uintptr_t)path, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR,
                             by_name);
        const FTSENT *entry;
        uint64_t total = 0;
        int r = walk ? 0 : -ENOMEM;

        while (r == 0 && (entry = fts_read(walk))) {
                const size_t root = min_of(strlen(path), (size_t)entry->fts_pathlen);

                if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) {
                        r = -entry->fts_errno;
                } else if (entry->fts_info != FTS_DP) {
                        hash_rights(hashes, entry, root);
                        r = hash_entry(hashes->content, entry, root, &total);
                }
                if (r < 0)
                        (void)error_set_errno(error, r, "cannot read %s", entry->fts_path);
        }
        if (walk)
                (void)fts_close(walk);
        return r;
}

/* Without exceptions, this is the digest of `base` alone. */
static int end_hash(const Exceptions *exceptions, const unsigned char base[static EVP_MAX_MD_SIZE],
                    char ret[static APP_DIGEST_TEXT]) {
        unsigned char bytes[EVP_MAX_MD_SIZE];

        memcpy(bytes, base, sizeof(bytes));
        if (exceptions->has_any) {
                (void)EVP_DigestUpdate(exceptions->hash, bytes, sizeof(bytes));
                (void)EVP_DigestFinal(exceptions->hash, bytes, NULL);
        }
        return app_digest((Slice){(const char *)bytes, sizeof(bytes)}, ret);
}

static int put_name(json_t *upload, const char *key, const char *app, const Exceptions *exceptions,
                    const unsigned char content[static EVP_MAX_MD_SIZE]) {
        char digest[APP_DIGEST_TEXT];

        if (end_hash(exceptions, content, digest) < 0)
                return -ENOMEM;
        return json_object_set_new(upload, key, json_sprintf("%s.incoming.%s", app, digest)) < 0 ? -ENOMEM : 0;
}

int app_name_upload(const char *app, json_t *upload, Owner checkout, Error *error) {
        _cleanup_(hashes_deinit) Hashes hashes = {.is_mirror = json_flag(upload, "mirror"), .checkout = checkout};
        const char *to = json_text(upload, "to");
        unsigned char bytes[EVP_MAX_MD_SIZE] = {0};
        char chosen[APP_DIGEST_TEXT] = "";
        _cleanup_free_ char *source = NULL;
        int r;

        if (!begin_hash(&hashes.content) || !begin_hash(&hashes.rights.hash) || !begin_hash(&hashes.modes.hash) ||
            !begin_hash(&hashes.chosen.hash))
                return -ENOMEM;
        (void)EVP_DigestUpdate(hashes.content, to, strlen(to) + 1);
        r = user_file_fetch(json_text(upload, "source"), NULL, &source, error) ?: hash_tree(&hashes, source, error);
        if (r < 0)
                return r;
        if ((hashes.chosen.has_any && end_hash(&hashes.chosen, bytes, chosen) < 0) ||
            json_object_set_new(upload, "chosen", json_string(chosen)) < 0)
                return -ENOMEM;
        (void)EVP_DigestFinal(hashes.content, bytes, NULL);
        return put_name(upload, "byContent", app, &(Exceptions){0}, bytes)
                       ?: put_name(upload, "byModes", app, &hashes.modes, bytes)
                       ?: put_name(upload, "byRights", app, &hashes.rights, bytes);
}

/* A child packs into a pipe while this process sends. */
static int send_packed(DockerClient *engine, const char *target, const char *source, const char *name) {
        int ends[2], status = 1, code;
        pid_t child;

        engine->ui->flush();
        if (pipe2(ends, O_CLOEXEC) < 0)
                return UI_FAILED;
        child = fork();
        if (child == 0) {
                (void)close(ends[0]);
                _exit(docker_pack(engine, source, name, true, ends[1]));
        }
        (void)close(ends[1]);
        code = child < 0 ? UI_FAILED : docker_upload(engine, "PUT", target, ends[0]);
        (void)close(ends[0]);
        if (child > 0)
                (void)waitpid(child, &status, 0);
        return code ?: status == 0 ? 0 : UI_FAILED;
}

/*
 * Copies `source` into a volume of that engine, as `name`; NULL: what is in the folder goes to the top of the volume.
 * `image` is one of a version, and is needed for a container that never runs. 0 or UI_FAILED.
 */
static int app_copy_to_volume(App *app, DockerClient *engine, const ServiceImage *image, const char *volume,
                              const char *source, const char *name) {
        json_auto_t *body =
                json_pack("{s:s, s:[s], s:{s:s}, s:{s:s, s:[{s:s, s:s, s:s, s:{s:b, s:{s:s}}}]}}", "Image", image->use,
                          "Cmd", "true", "Labels", APPLICATION_LABEL, app->name, "HostConfig", "NetworkMode", "none",
                          "Mounts", "Type", "volume", "Source", volume, "Target", "/.upload", "VolumeOptions", "NoCopy",
                          true, "Labels", APPLICATION_LABEL, app->name);
        _cleanup_json_answer_ JsonAnswer created = {0}, answer = {0};
        _cleanup_free_ char *target = NULL;
        int code = body ? app_provide_image(engine, image) : app_out_of_memory(app);

        code = code ?: docker_request(engine, "POST", "/containers/create", body, &created);
        if (code != 0)
                return code;
        target = docker_target("containers", json_text(created.json, "Id"), "/archive?path=/.upload");
        code = target ? send_packed(engine, target, source, name) : app_out_of_memory(app);
        return docker_ask_about(engine, "DELETE", "containers", json_text(created.json, "Id"), "?v=1", NULL, &answer)
                       ?: code;
}

/* The file "complete" comes last, so an upload that was interrupted is never used. */
static int send_one(App *app, DockerClient *engine, const ServiceImage *image, const json_t *upload) {
        const char *volume = json_text(upload, "incoming");
        char mark[] = "/tmp/faering-XXXXXX";
        _cleanup_close_ int empty = -1;
        _cleanup_free_ char *source = NULL;
        Error error = ERROR_NONE;
        int code;

        if (user_file_fetch(json_text(upload, "source"), NULL, &source, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        code = app_copy_to_volume(app, engine, image, volume, source, "files");
        if (code != 0)
                return code;
        empty = mkostemp(mark, O_CLOEXEC);
        if (empty < 0)
                return ui_fail(app->ui, "cannot create a file in /tmp: %s", strerror(errno));
        code = app_copy_to_volume(app, engine, image, volume, mark, "complete");
        (void)unlink(mark);
        return code;
}

/* A read-only upload stays for a rollback, and must keep the owners with which another source has sent it. */
static bool is_kept(DockerClient *engine, const json_t *upload) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return json_flag(upload, "isRunning") && json_flag(upload, "mirror") &&
               docker_ask_about(engine, "GET", "volumes", json_text(upload, "incoming"), "", NULL, &answer) == 0 &&
               answer.status == 200;
}

int app_upload(App *app, const char *machine, const Service *service, const json_t *work, json_t *sent) {
        _cleanup_docker_ DockerClient *engine = NULL;
        json_t *upload;
        size_t i;

        json_array_foreach (json_object_get(work, "uploads"), i, upload) {
                int code;

                if (json_has_text(sent, json_text(upload, "incoming")))
                        continue;
                code = engine ? 0 : app_engine_open(app, machine, &engine);
                if (code != 0)
                        return code;
                if (is_kept(engine, upload))
                        continue;
                ui_say(app->ui, "  sending %s to %s\n", json_text(upload, "source"), fleet_machine_label(machine).text);
                code = send_one(app, engine, &service->image, upload);
                if (code != 0 || app_list_add(sent, json_text(upload, "incoming")) < 0)
                        return code ?: app_out_of_memory(app);
        }
        return 0;
}
