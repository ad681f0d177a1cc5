#pragma once
/* Sending an image to its registry: its parts as they are here, those that the registry has already left out. */
#include "containers/image/image-job.h"
#include "containers/image/registry.h"

typedef struct PushOptions {
        const char *name;            /* as people write it; its host is where it goes. Without a tag: all its tags */
        RegistryOptions credentials; /* username, password and tokens; the rest is ignored */
} PushOptions;

/* Progress and end come through `events`; the last line is docker's "TAG: digest: … size: …". -EINVAL: not a name. That there is no such
 * image is said by `events`. */
int image_push_start(ImageStore *store, const PushOptions *options, const ImageJobEvents *events, void *userdata,
                     ImageJob **ret, Error *error);

/* The two below give their answer as the status of one `progress` event: Docker's JSON. */

typedef enum ImageQuestion {
        IMAGE_ASK_ALL,
        IMAGE_ASK_DIGEST, /* the answer for a tag may have nothing else, and then costs no pull at Docker Hub */
} ImageQuestion;

/* What a registry has under a name: its descriptor and platforms. */
int image_describe_start(ImageStore *store, const char *name, ImageQuestion question,
                         const RegistryOptions *credentials, const ImageJobEvents *events, void *userdata,
                         ImageJob **ret, Error *error);

/* Asks a registry whether it knows the user: docker login. `server`: a host, or an address such as "https://index.docker.io/v1/". */
int image_login_start(ImageStore *store, const char *server, const RegistryOptions *credentials,
                      const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error);
