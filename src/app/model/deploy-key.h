#pragma once
/* A deploy key: a public ssh key that opens one application, or the previews whose names fit a pattern (docs/formats/deploy-keys.md). Pure. */
#include <jansson.h>

#include "app/model/pairs.h"
#include "base/error.h"
#include "base/str.h"

enum {
        DEPLOY_KEY_FORMAT = 1,
        DEPLOY_KEY_ID_TEXT = 65,
        DEPLOY_KEY_FINGERPRINT_TEXT = 51,
};

/* What an administrator lets a key raise. 0: no more than the last deploy with full access had. */
typedef struct DeployBounds {
        uint64_t instances; /* of the whole application */
        uint64_t memory;    /* bytes for each instance */
        uint64_t millicpus; /* likewise */
} DeployBounds;

/* What a key for previews may create. Its bounds are the limits of each. */
typedef struct PreviewRules {
        Pairs publish;     /* "*.DOMAIN[/PATH]" → its target as in app/draft/publish.h. All have the same domain */
        uint64_t most;     /* previews at a time */
        uint64_t lifetime; /* seconds after the last push */
} PreviewRules;

/* Zeroed is empty. It owns its texts. */
typedef struct DeployKey {
        char id[DEPLOY_KEY_ID_TEXT]; /* the SHA-256 of the public key, in hexadecimal digits */
        char *public_key;            /* "TYPE BASE64", without options or a comment */
        char *application;           /* or a pattern, such as "shop-pr-*" */
        char *name;
        char *by; /* who has allowed it */
        int64_t time;
        bool is_read_only;
        bool amounts_to_root; /* the administrator accepts that */
        DeployBounds bounds;
        StringList images;     /* further repositories that it may use */
        PreviewRules previews; /* only with a pattern */
} DeployKey;

void deploy_key_deinit(DeployKey *key);
#define _cleanup_deploy_key_ _cleanup_(deploy_key_deinit)

/* Whether the word is meant as a pattern, and not as the name of an application. */
static inline bool preview_is_pattern(const char *word) {
        return strchr(word, '*') != NULL;
}

/* -EINVAL with `error`. */
int preview_pattern_check(const char *pattern, Error *error);

/* `key` may be NULL. */
static inline bool deploy_key_is_for_previews(const DeployKey *key) {
        return key && preview_is_pattern(key->application);
}

/* Whether it may name the application. That of a pattern must also be its own preview, which only the head says. */
bool deploy_key_opens(const DeployKey *key, const char *application);

/* The host name of that preview, which the caller frees. NULL without memory. */
char *deploy_key_preview_host(const DeployKey *key, const char *application);

/* Sets the preview's names in `given`, as app_publish_read_option() does. -ENOMEM. */
int deploy_key_preview_names(const DeployKey *key, const char *application, json_t *given);

/* Sets `public_key` and `id` from the line of a .pub file. -EINVAL with `error`, -ENOMEM. */
int deploy_key_set_public(DeployKey *key, Slice line, Error *error);

/* -EINVAL with `error`. */
int deploy_key_check_name(const char *name, Error *error);

bool deploy_key_is_id(const char *text);

/* These convert between an ID and "SHA256:BASE64", as ssh-keygen and sshd write it. -EINVAL, -ENOMEM. */
int deploy_key_fingerprint(const DeployKey *key, char ret[static DEPLOY_KEY_FINGERPRINT_TEXT]);
int deploy_key_id_of(const char *fingerprint, char ret[static DEPLOY_KEY_ID_TEXT]);

/* Fills the zeroed `key`. With `error`: -ENOTSUP for a newer format, and -EINVAL for a record that is not valid. */
int deploy_key_read(const json_t *record, DeployKey *key, Error *error);

/* NULL without memory. */
json_t *deploy_key_write(const DeployKey *key);
