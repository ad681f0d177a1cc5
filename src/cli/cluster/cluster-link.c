#include "cli/cluster/cluster-link.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#include "os/file.h"

static int memory_file_make(MemoryFile *file, Slice text) {
        file->fd = memfd_create("faering", MFD_CLOEXEC);
        if (file->fd < 0)
                return -errno;
        (void)snprintf(file->path, sizeof(file->path), "/proc/self/fd/%d", file->fd);
        return file_write_all(file->fd, text);
}

void cluster_link_close(ClusterLink *link) {
        http_link_close(&link->http);
        store_link_close(&link->store);
        (void)tls_context_free(link->tls);
        cleanup_close(&link->authority.fd);
        cleanup_close(&link->certificate.fd);
        cleanup_close(&link->key.fd);
}

/* `certificate` without data: none is shown. */
static int make_tls(ClusterLink *link, Slice authority, Slice certificate, Slice key, Error *error) {
        TlsSettings settings = {.ca_file = link->authority.path};
        int r = memory_file_make(&link->authority, authority);

        if (r >= 0 && certificate.data) {
                settings.cert_file = link->certificate.path;
                settings.key_file = link->key.path;
                r = memory_file_make(&link->certificate, certificate);
                if (r >= 0)
                        r = memory_file_make(&link->key, key);
        }
        if (r < 0)
                return error_set_errno(error, r, "cannot keep the certificates in memory");
        return tls_context_new(&settings, &link->tls, error);
}

int cluster_link_open(ClusterLink *link, const Url *voter, Slice authority, Error *error) {
        const Slice none = {NULL, 0};
        char text[URL_TEXT_MAX];
        int r = make_tls(link, authority, none, none, error);

        url_format(voter, text);
        return r < 0 ? r : http_link_open(&link->http, text, link->tls, error);
}

int cluster_link_open_store(ClusterLink *link, const Url *voter, Slice authority, Slice certificate, Slice key,
                            Error *error) {
        char text[URL_TEXT_MAX];
        int r = make_tls(link, authority, certificate, key, error);

        url_format(voter, text);
        return r < 0 ? r : store_link_open(&link->store, text, link->tls, error);
}
