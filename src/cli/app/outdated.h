#pragma once
/* Asks the registries whether the tags of a version still mean its images. Nothing is pulled. */
#include "app/model/edition.h"
#include "cli/app/change.h"

typedef enum ImageAge { IMAGE_CURRENT, IMAGE_NEWER, IMAGE_UNKNOWN, IMAGE_BUILT, IMAGE_LOADED, IMAGE_DIGEST } ImageAge;

/* Zeroed is ready. It asks for each name once. */
typedef struct TagLookups {
        DockerClient *engine;
        Pairs digests, failures; /* by the image's name */
} TagLookups;

void tag_lookups_deinit(TagLookups *lookups);

typedef struct ServiceAge {
        ImageAge image;       /* one that is built from shipped files is current */
        ImageAge whole;       /* the same, but it is also newer with a newer edition */
        const Edition *newer; /* the first such edition, or NULL; borrowed */
        Error why;            /* what is newer, or why it cannot be updated; may be "" */
} ServiceAge;

ServiceAge app_judge_service(const App *app, TagLookups *lookups, const Service *service);

/* "app update --check". `words` has an application and some of its services, or nothing for all. The exit code. */
int app_list_outdated(FleetGroup *group, const StringList *words, bool as_json);
