#pragma once
/* Decides by its name how a deploy key may use an image (docs/containers.md). Pure. */
#include "containers/image/reference.h"

typedef enum ImageAccess {
        IMAGE_ACCESS_NONE,   /* an ID, a tag of another application, or no name at all */
        IMAGE_ACCESS_OWN,    /* a tag of the key's application */
        IMAGE_ACCESS_LISTED, /* an administrator has allowed its repository */
        IMAGE_ACCESS_PUBLIC, /* only as its registry serves it to anybody */
} ImageAccess;

/* `allowed` has names of images, of which only the repositories count. */
ImageAccess image_access_judge(const char *application, const StringList *allowed, const char *name);

/* What an administrator would have to allow for that name. It is a placeholder if no repository would do. */
void image_access_repository(const char *name, char ret[static REFERENCE_TEXT_MAX]);

/* Whether `name` is an image of that repository. */
bool image_access_is_in(const char *name, const Reference *repository);
