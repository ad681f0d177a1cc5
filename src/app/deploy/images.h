#pragma once
/* Builds the images of a draft, and fixes what each tag means. Functions return 0 or UI_FAILED. */
#include "app/deploy-key/refusals.h"
#include "app/deploy/app.h"
#include "app/deploy/editions.h"
#include "app/draft/draft.h"
#include "base/app-labels.h"
#include "client/docker/client.h"

/* Each image of an application has the tag "APP.ID" in this repository. */
#define APP_REPOSITORY APPLICATION_REGISTRY "/app"

/* Runs "docker WORDS…", a build, with that engine. The command line has it, since Compose's settings become its options. */
typedef int AppBuilder(const Ui *ui, DockerClient *engine, const StringList *words);

typedef struct ImageWishes {
        bool pull, no_cache;
        const StringList *only; /* the services to build and pull for; NULL: all */
        AppBuilder *builder;    /* NULL: nothing is built, pulled or tagged */
        /* NULL with full access. For a deploy key, the images whose repositories it may use with the cluster's log-ins, or as the machines have them. */
        const StringList *confined;
        const ComposeProject *project; /* for its folder, and for the lines in refusals */
        const Editions *editions;      /* for the builds whose context is shipped; may be NULL */
        /* Needed with `confined`, and gets each image that the key may not use. Once it has any entry, nothing is built or kept. */
        KeyRefusals *refusals;
} ImageWishes;

/* Sets the image of each service. A name keeps the meaning that it has in the current version, unless `pull` is set.
 * An image that is neither at hand nor fetched is left without a "use". If there are refusals, it fails without saying them. */
int app_resolve_images(App *app, AppDraft *draft, const ImageWishes *wishes);

/* Pulls the image's tag, and returns what that means now in the form of service_write_image(). The caller releases it. */
int app_pull_again(App *app, const ServiceImage *image, json_t **ret);

/* Builds the image that `wanted` of a service's work describes, and returns it in the same form. */
int app_build_again(App *app, const ImageWishes *wishes, Service *service, const json_t *wanted, json_t **ret);

/* Makes sure that the engine has an image of a version. */
int app_provide_image(DockerClient *engine, const ServiceImage *image);
