#pragma once
/*
 * Tells where the image under a name came from. A build gives its image the service's "image" as a name, and all applications
 * share the names of a machine. Functions return 0 or UI_FAILED.
 */
#include "app/deploy/app.h"
#include "client/docker/client.h"

typedef enum ImageSource {
        IMAGE_FROM_REGISTRY,
        IMAGE_FROM_PERSON, /* someone has loaded, built or tagged it */
        IMAGE_FROM_OWN_DEPLOY,
        IMAGE_FROM_OTHER_DEPLOY,
} ImageSource;

typedef struct ImageOrigin {
        ImageSource source;
        AppName builder; /* the application; empty if no kept version has built the image */
} ImageOrigin;

static inline bool image_origin_is_deploy(const ImageOrigin *origin) {
        return origin->source == IMAGE_FROM_OWN_DEPLOY || origin->source == IMAGE_FROM_OTHER_DEPLOY;
}

/* Gets the engine's description of an image, which the other functions take as `found`. The status may be 404. */
int image_origin_inspect(DockerClient *engine, const char *name, JsonAnswer *ret);

/* The image's digest in the repository of `name`, or NULL. Borrowed. */
const char *image_origin_digest(const json_t *found, const char *name);

int image_origin_of_name(const App *app, const json_t *found, const char *name, ImageOrigin *ret);

/* The same for an image that a version has, in the form of service_write_image(). Only the kept versions are asked. */
int image_origin_of_kept(const App *app, const json_t *image, ImageOrigin *ret);

/* Warns if another application has built the image that this one is about to use. */
void image_origin_warn(const App *app, const ImageOrigin *origin, const char *name);
