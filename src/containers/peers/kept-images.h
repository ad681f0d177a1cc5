#pragma once
/*
 * What the store's records of applications (docs/formats/applications.md) say about images, and which engine fetches one
 * that has too few holders. Pure.
 */
#include <jansson.h>

#include "base/map.h"
#include "storeclient/storeclient.h"

enum { KEPT_HOLDERS = 2, KEPT_HOLDERS_FORMAT = 1 };

/* The image of a service in a kept or pending version. */
typedef struct KeptImage {
        char *tag, *use, *platform;
        StringList services; /* that use it in the current or the pending version */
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

/* The application in a tag that begins with APPLICATION_TAG_PREFIX. For any other name it is empty. */
Slice kept_images_application(const char *name);

/* `holders` has the record of each other engine that serves images, by its machine. */
unsigned kept_images_count_holders(const json_t *holders, const char *tag);

/* Whether that machine, which lacks the image, is one of those that make up for the missing holders. All engines agree
 * on their order. One that has failed to fetch the image is passed over. */
bool kept_images_is_turn_of(const json_t *holders, const char *tag, const char *machine);
