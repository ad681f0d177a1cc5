#pragma once
/* Explains what an image of another architecture means for this machine. */
#include "containers/image/image-store.h"

/* The configuration of the image with that ID if this machine's processor cannot run it, otherwise NULL. */
const ImageConfig *foreign_image_find(ImageStore *store, const char *id);

/* A sentence on why its programs fail, which the caller frees. NULL if the image is not foreign, or an emulator is registered. */
char *foreign_image_explain(ImageStore *store, const char *id);
