#pragma once
/*
 * Fetching an image. Its registry says what a tag means; layers come from the engines of peer machines first. When no
 * registry answers, an image that is here stays, and else a peer's is taken.
 */
#include "containers/image/image-job.h"
#include "containers/image/registry.h"

#define PULL_PEERS_MAX 64

/* For peers at https://; files, read for each image. All may be NULL; they outlive the pull. */
typedef struct PeerCertificates {
        const char *ca_file;              /* whom we believe; NULL: the system's authorities */
        const char *cert_file, *key_file; /* what we show */
} PeerCertificates;

/*
 * An application holds the image of a digest under a tag of its own. That tag finds the image where its list of platforms
 * is missing: release 0.4.0 kept no lists, and an off-site archive has none.
 */
typedef struct PullPin {
        const char *tag;     /* in full; the image gets it, too. NULL: no application asks */
        bool skips_registry;
        bool takes_foreign;  /* as a last resort, the tag alone goes to the image of another architecture */
} PullPin;

typedef struct PullOptions {
        const char *name;                /* as people write it */
        const char *platform;            /* "linux/arm64"; NULL: this machine's */
        bool all_tags;                   /* if the name has none */
        bool lends;                      /* it is a deploy's: see image_store_lend() */
        PullPin pin;
        DiskMargin margin;               /* for an image that is only kept, and not about to run */
        const StringList *peers;         /* base URLs of engines that serve images; may be empty */
        bool peers_are_outdated;         /* the store could not say which there are now */
        PeerCertificates certificates;
        RegistryOptions credentials; /* username, password and tokens; the rest is ignored */
        /*
         * For a deploy key; NULL otherwise. The registry must then serve all of the image without a log-in, from outside
         * of the blocklist, and the image gets only this tag, which is given in full. There must be no peers or credentials.
         */
        const char *only_tag;
        const StringList *blocklist;
} PullOptions;

/* Copies the options. Progress and end come through `events`: the last lines are docker's "Digest: …" and "Status: …". -EINVAL: not a name. */
int image_pull_start(ImageStore *store, const PullOptions *options, const ImageJobEvents *events, void *userdata,
                     ImageJob **ret, Error *error);
