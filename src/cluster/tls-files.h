#pragma once
/* The certificates of a command that talks to an https:// address: what it shows of itself, and whom it trusts. */
#include "net/http-client.h"

typedef struct TlsFiles {
        char *cert_file, *key_file; /* as options give them; owned */
        char *ca_file;              /* NULL: the system's authorities */
        TlsContext *context;
} TlsFiles;

/* Makes the context. If no file is named, a machine of a cluster uses its own. Errors come with `error`. */
int tls_files_open(TlsFiles *tls, Error *error);

/* Call it once the loop has ended. */
void tls_files_deinit(TlsFiles *tls);
