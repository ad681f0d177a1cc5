#pragma once
/*
 * Looks after the images of applications on this machine. It removes those of applications that were removed, and those of
 * earlier versions when room is short. On a machine that serves images, it also keeps all of them on two such machines
 * (docs/formats/images.md).
 */
#include "containers/image/image-pull.h"
#include "containers/peers/peers.h"

typedef struct ImageReplication ImageReplication;

typedef struct ImageReplicationOptions {
        ImageStore *images;
        Peers *peers;
        PeerCertificates certificates;
        const char *machine; /* its ID; NULL: this engine serves no images */
        void (*note)(const char *text);
} ImageReplicationOptions;

/* Borrows all that the options point to. NULL without memory. */
ImageReplication *image_replication_new(uv_loop_t *loop, const ImageReplicationOptions *options);

/* Before the peers are freed. Its memory goes once the loop has run. NULL is allowed; returns NULL. */
ImageReplication *image_replication_free(ImageReplication *replication);
