#pragma once
/* Asks the registries whether the tags of a version still mean its images. Nothing is pulled. */
#include "cli/app/change.h"

typedef enum ImageAge { IMAGE_CURRENT, IMAGE_NEWER, IMAGE_UNKNOWN, IMAGE_BUILT, IMAGE_LOADED, IMAGE_DIGEST } ImageAge;

/* Zeroed is ready. It asks for each name once. */
typedef struct TagLookups {
        DockerClient *engine;
        Pairs digests, failures; /* by the image's name */
} TagLookups;

void tag_lookups_deinit(TagLookups *lookups);

/* *ret_why says why the image cannot be updated, or is "". It lasts until the next call. */
ImageAge app_judge_image(const App *app, TagLookups *lookups, const ServiceImage *image, const char **ret_why);

/* "app update --check". `words` has an application and some of its services, or nothing for all. The exit code. */
int app_list_outdated(FleetGroup *group, const StringList *words, bool as_json);
