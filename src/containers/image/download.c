#include "containers/image/download.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/str.h"
#include "containers/image/exchange.h"
#include "containers/image/manifest.h"
#include "containers/image/registry-config.h"
#include "os/file.h"
#include "os/libcurl.h"

enum { SILENCE_SECONDS = 600 }; /* a server may make the file before it answers */

typedef struct Download {
        int file;
        uint64_t current, total;
        int (*progress)(void *userdata, uint64_t current, uint64_t total);
        void *userdata;
} Download;

static int on_bytes(Exchange *exchange, Slice bytes, Error *error) {
        Download *download = exchange->userdata;
        int r;

        if (download->current == 0)
                (void)str_parse_u64(slice_from(exchange_header(exchange, "Content-Length", 0)), UINT64_MAX,
                                    &download->total);
        download->current += bytes.length;
        r = download->current > MANIFEST_LAYER_SIZE_MAX ? -EFBIG : file_write_all(download->file, bytes);
        return r < 0 ? error_set_errno(error, r, "cannot keep the file") : 0;
}

static bool is_cancelled(void *userdata) {
        const Download *download = userdata;

        return download->progress(download->userdata, download->current, download->total) < 0;
}

static int fetch(Download *download, const char *url, const StringList *blocklist, Error *error) {
        _cleanup_registry_config_ RegistryConfig config = {0};
        _cleanup_(exchange_client_deinit) ExchangeClient client = {
                .proxies = &config.proxies, .blocklist = blocklist, .cancelled = is_cancelled, .userdata = download};
        Exchange exchange = {.may_downgrade = true,
                             .answer_seconds = SILENCE_SECONDS,
                             .pause_seconds = SILENCE_SECONDS,
                             .take = on_bytes,
                             .userdata = download};
        time_t modified;
        int r;

        (void)registry_config_read(&config, NULL); /* the engine has warned of a damaged file at its start */
        r = exchange_run(&client, &exchange, url, error);
        if (r < 0)
                return error_prefix(error, r, "cannot fetch %s", url);
        if (!exchange_succeeded(&exchange))
                return error_set(error, -ENOENT, "cannot fetch %s: the server answered %ld", url, exchange.status);
        modified = max_of(libcurl.getdate(exchange_header(&exchange, "Last-Modified", 0), NULL), (time_t)0);
        if (futimens(download->file, (const struct timespec[]){{.tv_sec = modified}, {.tv_sec = modified}}) < 0)
                return error_set_errno(error, -errno, "cannot keep %s", url);
        return 0;
}

/* "https://host/a/b.tar?x" is called "b.tar". */
static char *name_of(const char *url) {
        const char *host = strstr(url, "://"), *path = host ? strchr(host + 3, '/') : NULL, *name;
        size_t length = path ? strcspn(path, "?#") : 0;

        for (name = path ? path + length : ""; path && name > path && name[-1] != '/'; name--)
                ;
        length = path ? (size_t)(path + length - name) : 0;
        return length > 0 && length < 256 && strncmp(name, "..", max_of(length, (size_t)2)) != 0 &&
                               !(length == 1 && *name == '.')
                       ? slice_dup((Slice){name, length})
                       : strdup("");
}

int download_file(const char *url, const char *folder, const StringList *blocklist,
                  int (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata, char **ret_name,
                  char **ret_path, Error *error) {
        _cleanup_free_ char *name = name_of(url), *path = str_printf("%s/download-XXXXXX", folder);
        _cleanup_close_ int file = path && name ? mkostemp(path, O_CLOEXEC) : -1;
        Download download = {.file = file, .progress = progress, .userdata = userdata};
        int r;

        if (file < 0)
                return error_set_errno(error, path && name ? -errno : -ENOMEM, "cannot make a file in %s", folder);
        r = fetch(&download, url, blocklist, error);
        if (r < 0)
                return r;
        *ret_name = take_ptr(name);
        *ret_path = take_ptr(path);
        return 0;
}
