#include "cluster/assemble/cluster-link.h"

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
        (void)tls_context_free(link->tls);
        cleanup_close(&link->authority.fd);
}

int cluster_link_open(ClusterLink *link, const Url *voter, Slice authority, Error *error) {
        char text[URL_TEXT_MAX];
        int r = memory_file_make(&link->authority, authority);

        if (r < 0)
                return error_set_errno(error, r, "cannot keep the certificates in memory");
        r = tls_context_new(&(TlsSettings){.ca_file = link->authority.path}, &link->tls, error);
        url_format(voter, text);
        return r < 0 ? r : http_link_open(&link->http, text, link->tls, error);
}
