#pragma once
/*
 * The names under which the entrance serves an application. A name is HOST, HOST/PATH or :PORT, in the form that fleet
 * compares. Its target is "SERVICE:PORT" with any options as further words, or ">HOST" for a redirect. The file gives some,
 * and the head remembers the options that add to them or take one back. A version has the result in each service. Pure.
 */
#include "app/draft/draft.h"
#include "app/model/head.h"

#define APP_HTTP3_PORT "443/udp" /* among a service's replaced ports */

typedef enum PublishWish {
        WISH_PUBLISH,   /* SERVICE:PORT=NAME [OPTION…] */
        WISH_REDIRECT,  /* HOST=TARGET */
        WISH_UNPUBLISH, /* NAME */
        PUBLISH_WISHES,
} PublishWish;

/* Checks the value of an option, and sets its name in the object `given` to its target, or to "" if it is taken back.
 * -EINVAL with `error`, which names the option. */
int app_publish_read_option(PublishWish wish, const char *text, json_t *given, Error *error);

/* Reads the first word of `text` as a name, into a heap string. -EINVAL with `error`, -ENOMEM. */
int app_publish_read_name(const char *text, char **ret, Error *error);

static inline bool app_publish_is_tcp(const char *name) {
        return name[0] == ':';
}

/* Whether the words of a target, or of a service's `publish_options`, have passthrough. */
bool app_publish_passes_through(const char *words);

/* Together, these two show a name to people: "https://shop.example.org", or "TCP port 2222". */
static inline const char *app_publish_prefix(const char *name) {
        return app_publish_is_tcp(name) ? "TCP port " : "https://";
}

static inline const char *app_publish_shown(const char *name) {
        return app_publish_is_tcp(name) ? name + 1 : name;
}

/*
 * Notes the `given` options in the head's `options`. Each holds until the file's own target for that name changes, or its service is
 * gone; the head forgets the others, with a warning in the project. -EINVAL with `error`.
 */
int app_publish_remember(ComposeProject *project, const json_t *given, AppOptions *options, Error *error);

/* Sets each name of the version's services, also those of redirects, in `names`, with its service. `version` may be NULL. -ENOMEM. */
int app_publish_list(const Version *version, Pairs *names);

/* Appends the arguments for --publish that match the service's labels for Traefik. `service` is from Compose's model. -ENOMEM. */
int app_publish_suggest(const char *name, const json_t *service, json_t *arguments);

/* The first of the service's Port= that is 80, 443 or a TCP port among the keys of `names`, which may be NULL. Borrowed, or NULL. */
const char *app_port_of_entrance(const Service *service, const Pairs *names);
