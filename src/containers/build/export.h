#pragma once
/* The image at the end of a build by BuildKit's rules. The same steps with the same times give the same image id. */
#include "containers/build/stage.h"
#include "containers/image/image-job.h"

typedef struct Export {
        const json_t *base;        /* the whole configuration of the image that it began with; NULL: none */
        const char *base_manifest; /* of that image */
        const Stage *stage;
        const json_t *history; /* what the build has added; see export_add_history() */
        const StringList *diff_ids;
        const char *platform; /* of platform_parse(); "": that of the base, or of this machine */
        WallUsec epoch;       /* SOURCE_DATE_EPOCH; below zero: none */
} Export;

/* `created` 0: the step has no time of its own, and gets that of the one before. Pure. */
int export_add_history(json_t *history, const char *note, WallUsec created, bool has_layer);

/* The image's whole configuration; NULL without memory. Pure. */
json_t *export_configuration(const Export *export);

/* On a job's thread: writes the configuration and the manifest, and has the image registered. */
int build_export_write(ImageJob *job, const Export *export, Error *error);
