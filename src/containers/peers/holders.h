#pragma once
/* Decides which engines fetch a kept image, and which may give one up, from their records (docs/formats/images.md). Pure. */
#include "containers/peers/kept-images.h"

enum { HOLDERS_WANTED = 2, HOLDERS_FORMAT = 1 };

/* The cluster as one engine sees it. */
typedef struct Holders {
        json_t *others;                     /* machine → the record of another engine that serves images */
        const char *machine, *architecture; /* this engine's */
} Holders;

/* What a machine has under an image's tag. */
typedef enum Holding {
        HOLDING_NONE,
        HOLDING_FOREIGN, /* another architecture's image of a list of platforms */
        HOLDING_RIGHT,
} Holding;

/* The member of a record that has the image's entry. Release 0.4.0 knows only that of the images in no registry. */
const char *holders_section(const KeptImage *image);

/* The other machines that have the image, for whichever architecture. */
unsigned holders_count_all(const Holders *holders, const KeptImage *image);

/* Those of them whose copy can stand in for this machine's. */
unsigned holders_count_alike(const Holders *holders, const KeptImage *image);

/* Whether the image has too few holders, and this machine could become one. */
bool holders_lack(const Holders *holders, const KeptImage *image, Holding own);

/* Whether this machine is one of those that make up for the missing holders. All engines agree on their order. One that
 * has failed to fetch the image is passed over. */
bool holders_is_own_turn(const Holders *holders, const KeptImage *image);

/* What is left if this machine gives the image up. The later a value stands, the less that costs. */
typedef enum Fallback {
        FALLBACK_NONE, /* it must stay */
        FALLBACK_REGISTRY,
        FALLBACK_MACHINE,
} Fallback;

Fallback holders_fallback(const Holders *holders, const KeptImage *image);
