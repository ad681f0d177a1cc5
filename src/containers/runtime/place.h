#pragma once
/* Makes a missing folder or file in a container's root, for a mount or a working directory. No link leads out of the root. */

typedef enum PlaceFlags {
        PLACE_FOLDER = 0,
        PLACE_FILE = 1 << 0,
        PLACE_ONLY_BEHIND_LINKS = 1 << 1, /* makes only what a dangling link points to; the runtime makes the rest */
} PlaceFlags;

/* Makes what is missing of `path`. A dangling link stays, and its target is made. Returns 0 or a negative errno. */
int place_make(int root, const char *path, unsigned flags);
