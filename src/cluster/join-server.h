#pragma once
/* The port that answers strangers: it passes their requests to cluster/rules/port.h, one after the other. */
#include <uv.h>

#include "base/options.h"
#include "net/url.h"

typedef struct JoinServer JoinServer;

typedef struct JoinSettings {
        char *listen; /* URL; https */
        char *store;
        char *ca_file, *ca_key_file, *cert_file, *key_file;
        bool help, version;
} JoinSettings;

int join_settings_parse(int argc, char *const *argv, JoinSettings *ret, Error *error);
void join_settings_deinit(JoinSettings *settings);
int join_settings_format_help(Buffer *buffer);

/* `settings` is borrowed until the end. */
int join_server_new(uv_loop_t *loop, const JoinSettings *settings, JoinServer **ret, Error *error);

/* Stops listening; who is being admitted is admitted to the end, and then the loop ends. */
void join_server_stop(JoinServer *server);

/* After the loop has ended. NULL is allowed; returns NULL. */
JoinServer *join_server_free(JoinServer *server);
