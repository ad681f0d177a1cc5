#pragma once
/*
 * Looks after the images of applications on this machine. It removes those of applications that were removed, and those of
 * earlier versions when room is short. On a machine that serves images, it also keeps all of them on two such machines
 * (docs/formats/images.md).
 */
#include "containers/image/image-pull.h"
#include "containers/peers/peers.h"

typedef struct Custodian Custodian;

typedef struct CustodianOptions {
        ImageStore *images;
        Peers *peers;
        PeerCertificates certificates;
        const char *machine; /* its ID; NULL: this engine serves no images */
        void (*note)(const char *text);
} CustodianOptions;

/* Borrows all that the options point to. NULL without memory. */
Custodian *custodian_new(uv_loop_t *loop, const CustodianOptions *options);

/* Before the peers are freed. Its memory goes once the loop has run. NULL is allowed; returns NULL. */
Custodian *custodian_free(Custodian *custodian);
