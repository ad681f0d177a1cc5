#pragma once
/* What the store's records of applications (docs/formats/applications.md) say about images. Pure. */
#include <jansson.h>

#include "base/map.h"
#include "store/client/storeclient.h"

/* The image of a service in a kept or pending version. */
typedef struct KeptImage {
        char *tag, *use, *platform;
        StringList services; /* that use it in the current or the pending version */
        unsigned age;        /* how many kept versions are newer than its newest one */
        bool is_previous;    /* a plain rollback needs it */
} KeptImage;

/* Zeroed is empty. */
typedef struct KeptImages {
        Map by_tag; /* → KeptImage */
        StringList
                locked; /* applications that a command is changing. It tags its images long before their version exists */
        StringList unreadable; /* those with a record that is missing, damaged, or of a later release */
        StringList removed;    /* those that have no version any more */
} KeptImages;

void kept_images_deinit(KeptImages *kept);
#define _cleanup_kept_images_ _cleanup_(kept_images_deinit)

/* `records` is the directory APPLICATION_RECORDS with all below it, or NULL. Fills a zeroed `ret`. -ENOMEM. */
int kept_images_read(const StoreNode *records, KeptImages *ret);

static inline bool kept_image_is_in_no_registry(const KeptImage *image) {
        return str_equals(image->tag, image->use);
}

static inline bool kept_image_is_in_use(const KeptImage *image) {
        return image->services.length > 0;
}

/* The application in a tag that begins with APPLICATION_TAG_PREFIX. For any other name it is empty. */
Slice kept_images_application(const char *name);
