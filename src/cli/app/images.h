#pragma once
/* Builds the images of a draft, and fixes what each tag means. Functions return 0 or the exit code. */
#include "app/draft.h"
#include "base/app-labels.h"
#include "cli/app/app.h"
#include "dockerclient/client.h"

/* Each image of an application has the tag "APP.ID" in this repository. */
#define APP_REPOSITORY APPLICATION_REGISTRY "/app"

/* Sets the image of each service. A name keeps the meaning that it has in the current version, unless `pull` is set. */
int app_resolve_images(App *app, AppDraft *draft, bool pull);

/* Makes sure that the engine has an image of a version. */
int app_provide_image(DockerClient *engine, const json_t *image);
