#pragma once
/* What a deploy with a key asks of the engine that builds and pulls for it. Functions return 0 or UI_FAILED. */
#include "app/deploy/images.h"

/* All is borrowed. */
typedef struct ConfinedImages {
        const App *app;
        const ImageWishes *wishes;
        DockerClient *engine;
        const char *machine; /* the engine's */
} ConfinedImages;

typedef enum ConfinedAccess {
        CONFINED_REFUSED, /* an ID, or a tag of another application */
        CONFINED_USUAL,   /* the application's own tag, or an image of an allowed repository */
        CONFINED_PUBLIC,  /* it must come from confined_images_pull() */
} ConfinedAccess;

/* Fails if the engine is too old to confine anything. */
int confined_images_judge(const ConfinedImages *images, const char *name, ConfinedAccess *ret);

/* Pulls the image without any log-in, and gives it no name but `tag`. */
int confined_images_pull(const ConfinedImages *images, const char *name, const char *platform, const char *tag);

/* Adds to the wishes' refusals that a service (in Compose's model) cannot have its image, and how that is allowed. */
int confined_images_refuse(const ConfinedImages *images, const json_t *service, const char *why);

/* Appends the options that confine "docker build". `aliases` has names and their tags in turn. -ENOMEM. */
int confined_images_add_options(const ImageWishes *wishes, const StringList *aliases, const json_t *variables,
                                StringList *words);
