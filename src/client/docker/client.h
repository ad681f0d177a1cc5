#pragma once
/*
 * The client of Docker's API, for our engine and for dockerd. The verbs of "faering containers", the deploy and the units
 * of applications use it. Unless a function has an Error, it tells its Ui why it has failed, as the docker command would.
 */
#include <stdio.h>

#include "base/json.h"
#include "base/ui.h"
#include "cluster/tls-files.h"
#include "net/json-call.h"

#define DOCKER_ENDPOINT_DEFAULT "unix:///run/faering/containers.sock"

enum { DOCKER_PAUSE_MSEC = 200 }; /* between two looks whether the engine is back */

typedef struct DockerClient {
        const Ui *ui;
        uv_loop_t loop;
        HttpClient *http;
        Url endpoint;
        char *endpoint_text; /* owned; NULL: this machine's engine */
        TlsFiles tls;
        bool uses_tls;   /* for an address at tcp:// */
        bool asks_again; /* an engine that cannot be reached is not reported */
        bool lends;      /* what it pulls goes with the last application that uses it */
        bool waited;     /* the Ui was told that this client waits for the engine */
} DockerClient;

/* Borrows `ui`. Returns a negative errno if there is no loop. */
int docker_client_init(DockerClient *client, const Ui *ui);
void docker_client_deinit(DockerClient *client);

/* Makes the client for the address that was given, or for this machine's engine. Errors with `error`. */
int docker_connect(DockerClient *client, Error *error);

/* 0 with an answer below 400; else UI_FAILED, after what went wrong was said. `body`: JSON, or NULL. */
int docker_request(DockerClient *client, const char *method, const char *target, json_t *body, JsonAnswer *ret);

/* As above, but says nothing: the caller does with docker_complain(). -errno: nobody answered. */
int docker_ask(DockerClient *client, const char *method, const char *target, json_t *body, JsonAnswer *ret,
               Error *error);

/*
 * Whether a service manager has started this program as a part of a unit that is to run. Then an engine that is away for a
 * moment, as for an update, is waited for: a unit that failed meanwhile would soon be one that is not started any more.
 */
bool docker_in_unit(void);

/* Runs the loop for that long. */
void docker_pause(DockerClient *client, unsigned milliseconds);

/* "PROGRAM: Error response from daemon: …". Returns UI_FAILED. */
int docker_complain(const DockerClient *client, const JsonAnswer *answer);
int docker_complain_unreachable(const DockerClient *client, const Error *error);

/* "/containers/NAME/ACTION", encoded; the caller frees. NULL without memory. */
char *docker_target(const char *kind, const char *name, const char *action);

/* A request for such a target, whose answer replaces the one in `ret`. The statuses 404 and 409 are left to the caller. 0 or UI_FAILED. */
int docker_ask_about(DockerClient *client, const char *method, const char *kind, const char *name, const char *action,
                     json_t *body, JsonAnswer *ret);

/* "&NAME=VALUE"; nothing when `value` is NULL. */
void docker_add_query(Buffer *target, const char *name, const char *value);

/* A label of a container, network or volume, as listed or as inspected; "" when it has none of that name. Borrowed. */
static inline const char *docker_label(const json_t *thing, const char *label) {
        return json_text(json_object_get(json_object_get(thing, "Config") ?: thing, "Labels"), label);
}

/* ---- transfer.c ---- */

/* Gets an image; its progress goes to `out`. 0 or UI_FAILED. */
int docker_pull(DockerClient *client, const char *name, const char *platform, bool all_tags, bool quiet, FILE *out);

/* The image of a service, as its version names it (docs/formats/applications.md). No text is NULL. */
typedef struct DockerKeptImage {
        const char *use, *tag, *platform;
        bool is_spare; /* the machine only keeps it, and so must not fill its disk with it */
} DockerKeptImage;

/* Sets *ret if the engine has the image. It then also gets its tag, unless that is empty. 0 or UI_FAILED. */
int docker_find_kept(DockerClient *client, const DockerKeptImage *image, bool *ret);

/* Pulls it, from other machines if they have it, and gives it its tag. 0, UI_FAILED or APPLICATION_IMAGE_NO_ROOM. */
int docker_pull_kept(DockerClient *client, const DockerKeptImage *image, bool quiet, FILE *out);

/* Lets the engine ask the registry for the digest that a tag has now, which the caller frees. Errors with `error`. */
int docker_look_up(DockerClient *client, const char *name, char **ret_digest, Error *error);

/* Writes a file or folder as an archive. `name`: what the topmost one is called there; NULL: what is in the folder comes alone. 0 or UI_FAILED. */
int docker_pack(const DockerClient *client, const char *path, const char *name, bool follow, int file);

/* Writes the files that `names` lists, each with a zero byte after it, as an archive. It needs libarchive_load(). -EIO. */
int docker_pack_names(FILE *names, int file);

/* Sends an archive. 0 or UI_FAILED. */
int docker_upload(DockerClient *client, const char *method, const char *target, int file);

/* Posts a pull or a push, with the log-in for the registry of `image`. The progress goes to `out`. 0 or UI_FAILED. */
int docker_run_job(DockerClient *client, const char *target, const char *image, bool quiet, FILE *out);

/* Where the tag or the digest of an image's name begins, or NULL. */
const char *docker_find_version(const char *name);
