#pragma once
/*
 * This machine as a System. A Host is opened for one piece of work and closed after it, so that changed settings,
 * renewed certificates and a cluster that was joined meanwhile need no restart.
 */
#include "host/update/settings.h"
#include "store/client/http-storeclient.h"

typedef struct Host {
        System system;
        UpdateSettings settings;
        uv_loop_t loop;
        TlsContext *tls;
        StoreClient *store; /* made at the first request */
} Host;

/* `host` is zeroed, stays where it is, and needs host_close() also after an error. */
int host_open(Host *host, int argc, char **argv, Error *error);
void host_close(Host *host);
#define _cleanup_host_ _cleanup_(host_close)

/* *ret: a new object with the value of each key below `folder`, by its whole name. */
int host_list_keys(Host *host, const char *folder, json_t **ret, Error *error);
