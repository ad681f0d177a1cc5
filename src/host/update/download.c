#include "host/update/download.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/utsname.h>

#include "base/version.h"
#include "os/file.h"
#include "os/libcurl.h"

#define KEYS "/usr/share/faering/update-keys"

enum { REDIRECTS_MAX = 10, CONNECT_SECONDS = 30, SLOW_SECONDS = 60, SLOW_BYTES_PER_SECOND = 1024 };

CLEANUP_DEFINE(EVP_MD_CTX, EVP_MD_CTX_free)

/* Where the bytes go: to `text`, or else to `file` and `digest`. */
typedef struct Sink {
        uint64_t room;
        Buffer *text;
        int file;
        EVP_MD_CTX *digest;
        int failure;
} Sink;

static size_t on_bytes(char *bytes, size_t size, size_t count, void *userdata) {
        size_t length = size * count;
        Sink *sink = userdata;

        if (length > sink->room)
                sink->failure = -EMSGSIZE;
        else if (sink->text)
                sink->failure = buffer_append(sink->text, bytes, length);
        else if (EVP_DigestUpdate(sink->digest, bytes, length) != 1)
                sink->failure = -EIO;
        else
                sink->failure = file_write_all(sink->file, (Slice){bytes, length});
        if (sink->failure < 0)
                return 0;
        sink->room -= length;
        return length;
}

static int fetch(const UpdateSettings *settings, const char *url, Sink *sink, Error *error) {
        const int r = libcurl_load(error);
        CURL *curl = r < 0 ? NULL : libcurl.easy_init();
        char reason[CURL_ERROR_SIZE] = "";
        CURLcode code;

        if (r < 0)
                return r;
        if (!curl)
                return error_set_errno(error, -ENOMEM, "cannot fetch %s", url);
        (void)libcurl.easy_setopt(curl, CURLOPT_URL, url);
        (void)libcurl.easy_setopt(curl, CURLOPT_USERAGENT, "faering/" FAERING_VERSION);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
        (void)libcurl.easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
        (void)libcurl.easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR,
                                  str_starts_with(url, "http:") ? "http,https" : "https");
        (void)libcurl.easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_SECONDS);
        (void)libcurl.easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, (long)SLOW_BYTES_PER_SECOND);
        (void)libcurl.easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)SLOW_SECONDS);
        (void)libcurl.easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_ERRORBUFFER, reason);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEDATA, sink);
        (void)libcurl.easy_setopt(curl, CURLOPT_PROXY, settings->proxy);
        if (settings->ca_file)
                (void)libcurl.easy_setopt(curl, CURLOPT_CAINFO, settings->ca_file);
        code = libcurl.easy_perform(curl);
        libcurl.easy_cleanup(curl);
        if (sink->failure == -EMSGSIZE)
                return error_set(error, -EBADMSG, "%s is larger than it may be; publish it again", url);
        if (sink->failure < 0)
                return error_set_errno(error, sink->failure, "cannot save %s", url);
        if (code != CURLE_OK)
                return error_set(error, -EHOSTUNREACH, "cannot fetch %s: %s; %s", url,
                                 reason[0] ? reason : libcurl.easy_strerror(code),
                                 code == CURLE_PEER_FAILED_VERIFICATION ? "FAERING_UPDATE_CA_FILE names a private CA"
                                                                        : "check the network and coreos.update");
        return 0;
}

static char *url_of(const UpdateSettings *settings, const char *name) {
        const char *channel = settings->channel && !str_equals(settings->channel, "stable") ? settings->channel : "";
        struct utsname kernel = {0};

        (void)uname(&kernel);
        return str_printf("%s%s%s%s%s/%s", settings->server, str_ends_with(settings->server, "/") ? "" : "/", channel,
                          *channel ? "/" : "", kernel.machine, name);
}

/* Other files are passed over: one wrong key must not end all updates of an image. */
static int read_keys(ManifestKeys *keys, Error *error) {
        _cleanup_(globfree) glob_t files = {0};

        (void)glob(KEYS "/*.pem", 0, NULL, &files);
        for (size_t i = 0; i < files.gl_pathc && keys->length < MANIFEST_KEYS_MAX; i++) {
                BIO *file = BIO_new_file(files.gl_pathv[i], "r");
                EVP_PKEY *key = file ? PEM_read_bio_PUBKEY(file, NULL, NULL, NULL) : NULL;
                size_t length = MANIFEST_KEY_BYTES;

                if (key && EVP_PKEY_is_a(key, "ED25519") &&
                    EVP_PKEY_get_raw_public_key(key, keys->items[keys->length], &length) == 1)
                        keys->length++;
                EVP_PKEY_free(key);
                BIO_free(file);
        }
        ERR_clear_error();
        return keys->length > 0
                       ? 0
                       : error_set(
                                 error, -ENOKEY,
                                 KEYS
                                 " has no public Ed25519 key, so no update can be verified; build the image with one");
}

int download_manifest(const UpdateSettings *settings, uint64_t version, Manifest *ret, Error *error) {
        _cleanup_free_ char *name = version ? str_printf("faering_%" PRIu64 ".manifest", version) : strdup("manifest");
        _cleanup_free_ char *url = name ? url_of(settings, name) : NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        struct utsname kernel = {0};
        ManifestKeys keys = {0};
        Slice body;
        int r;

        if (!url)
                return error_set_errno(error, -ENOMEM, "cannot fetch the manifest");
        r = read_keys(&keys, error);
        if (r >= 0)
                r = fetch(settings, url, &(Sink){.room = MANIFEST_BYTES_MAX, .text = &text}, error);
        if (r < 0)
                return r;
        r = update_manifest_verify(buffer_slice(&text), &keys, &body, error);
        if (r >= 0)
                r = update_manifest_parse(body, ret, error);
        (void)uname(&kernel);
        if (r >= 0 && (!str_equals(ret->architecture, kernel.machine) || (version && ret->version != version)))
                r = error_set(error, -EBADMSG,
                              "it describes version %" PRIu64 " for %s, which does not belong there; publish it again",
                              ret->version, ret->architecture);
        return r < 0 ? error_prefix(error, r, "%s is refused", url) : 0;
}

int download_image_file(const UpdateSettings *settings, const ManifestFile *file, const char *folder, Error *error) {
        _cleanup_free_ char *url = url_of(settings, file->name), *path = str_printf("%s/%s", folder, file->name);
        _cleanup_(EVP_MD_CTX_freep) EVP_MD_CTX *digest = EVP_MD_CTX_new();
        _cleanup_close_ int fd = open(folder, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
        Sink sink = {.room = file->size, .file = fd, .digest = digest};
        uint8_t sum[EVP_MAX_MD_SIZE];
        char unnamed[32];
        int r;

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot make a file in %s", folder);
        if (!url || !path || !digest || EVP_DigestInit(digest, EVP_sha256()) != 1)
                return error_set_errno(error, -ENOMEM, "cannot fetch %s", file->name);
        r = fetch(settings, url, &sink, error);
        if (r < 0)
                return r;
        if (sink.room > 0 || EVP_DigestFinal(digest, sum, NULL) != 1 || memcmp(sum, file->sum, sizeof(file->sum)) != 0)
                return error_set(error, -EBADMSG,
                                 "%s is damaged: its size or SHA-256 sum is not the manifest's; publish it again", url);
        (void)snprintf(unnamed, sizeof(unnamed), "/proc/self/fd/%d", fd);
        if (linkat(AT_FDCWD, unnamed, AT_FDCWD, path, AT_SYMLINK_FOLLOW) < 0)
                return error_set_errno(error, -errno, "cannot save %s", path);
        return 0;
}
