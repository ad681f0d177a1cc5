#pragma once
/*
 * Decides the modes with which a build's context is packed.
 *
 * git gives files the modes 664 and 775 under the umask 002, and 644 and 755 under 022. COPY keeps modes, so the same commit
 * would give two images. A service therefore notes the mode of its context's top folder, which stands for the umask. A
 * checkout of the other kind is packed as if it had that umask. The checkout that has given the modes always brings its own.
 */
#include "app/deploy/app.h"

typedef struct BuildModes {
        unsigned own;    /* of the top folder; 0: the context is at a URL, or cannot be read */
        unsigned packed; /* `own`, or that of the other umask */
        bool may_differ; /* another checkout has built the running image, and has not noted its modes */
        char *checkout;  /* HOST:/PATH of the project */
} BuildModes;

void build_modes_deinit(BuildModes *modes);

/* `old` is the running service if its modes shall count, and otherwise NULL. -ENOMEM. */
int build_modes_choose(const App *app, const Service *old, const char *project, const char *context, BuildModes *ret);

/* Changes `packed` to the mode of the other umask. Only while `may_differ`. */
void build_modes_swap(BuildModes *modes);

/* The option of "docker build" that packs the context so, or NULL. */
const char *build_modes_option(const BuildModes *modes);

/* After the build: notes the modes in the service, and tells the user if they are not the checkout's own. -ENOMEM. */
int build_modes_note(const App *app, const BuildModes *modes, const Service *old, Service *service);
