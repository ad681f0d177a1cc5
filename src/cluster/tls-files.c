/* Falls back to the machine's certificate, and loads the files. */
#include "cluster/tls-files.h"

#include <errno.h>

#include "cluster/rules/paths.h"
#include "os/user-file.h"

/* A machine of a cluster shows its certificate where nothing else was said. */
static int take_machine(TlsFiles *tls) {
        const struct {
                char **target;
                const char *file;
        } files[] = {{&tls->cert_file, MACHINE_CERTIFICATE},
                     {&tls->key_file, MACHINE_KEY},
                     {&tls->ca_file, MACHINE_AUTHORITY}};

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if ((*files[i].target && **files[i].target) || access(files[i].file, R_OK) < 0)
                        return 0;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                free(*files[i].target);
                *files[i].target = strdup(files[i].file);
                if (!*files[i].target)
                        return -ENOMEM;
        }
        return 0;
}

static int settle_files(TlsFiles *tls, Error *error) {
        char **const paths[] = {&tls->cert_file, &tls->key_file, &tls->ca_file};

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
                const int r = user_file_settle(paths[i], FILE_SMALL_MAX, error);

                if (r < 0)
                        return r;
        }
        return take_machine(tls);
}

int tls_files_open(TlsFiles *tls, Error *error) {
        int r = settle_files(tls, error);
        const TlsSettings settings = {
                .cert_file = tls->cert_file,
                .key_file = tls->key_file,
                .ca_file = tls->ca_file,
                .ca_option = "--ca-file",
        };

        return r < 0 ? r : tls_context_new(&settings, &tls->context, error);
}

void tls_files_deinit(TlsFiles *tls) {
        tls->context = tls_context_free(tls->context);
        free(tls->cert_file);
        free(tls->key_file);
        free(tls->ca_file);
}
