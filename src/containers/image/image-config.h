#pragma once
/*
 * What an image says of the containers made of it: the "config" of an OCI or Docker image configuration (OCI image-spec,
 * config.md). Owns its strings. Lists with length 0 are absent.
 */
#include <jansson.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

typedef struct ImageConfig {
        WallUsec created;
        char *architecture, *os;
        StringList entrypoint, command;
        bool has_entrypoint;    /* an empty list also takes away */
        StringList environment; /* "NAME=value" */
        char *user;             /* "name", "uid:gid", …; NULL: root */
        char *directory;        /* NULL: / */
        char *stop_signal;      /* "SIGTERM"; NULL: none given */
        char *health;           /* its "Healthcheck" as JSON; NULL: none */
        StringList ports;       /* exposed: "80/tcp" */
        StringList volumes;
        StringList labels;   /* "name=value" */
        StringList diff_ids; /* of its layers, lowest first: "sha256:…" */
        size_t json_values;  /* in its text */
} ImageConfig;

#define IMAGE_LAYERS_MAX 192 /* their directories are one mount option of at most a page; Docker takes 125 */
#define IMAGE_CONFIG_VALUES_MAX ((size_t)140000) /* enough to expose all ports of TCP and UDP */

void image_config_deinit(ImageConfig *config);
#define _cleanup_image_config_ _cleanup_(image_config_deinit)

/* Reads a configuration. -EBADMSG with `error`: not one, and what is wrong where. Limits: IMAGE_LAYERS_MAX, IMAGE_CONFIG_VALUES_MAX. */
int image_config_parse(Slice json, ImageConfig *ret, Error *error);

#define IMAGE_TIME_TEXT_MAX 64

/* Reads such a time of a configuration; 0: there is none. */
WallUsec image_time_read(const json_t *object, const char *key);

/* As configurations have it: "2026-11-22T06:37:35.775985Z". */
void image_time_format(WallUsec at, char text[static IMAGE_TIME_TEXT_MAX]);
