#pragma once
/* Answers for a draft's paths that lie in the edition of a shipped project, as a disk does for the others. Pure. */
#include "app/draft/draft.h"
#include "app/model/edition.h"

/* "member/start" for "/faering:NAME/member/start", and "" for the project's folder. NULL: it is no path of this edition. */
const char *shipped_path_inside(const Edition *edition, const char *path);

/* As ComposeDisk.read() and AppInput.look(), for a path inside of the edition. */
int shipped_read(const Edition *edition, const char *inside, Buffer *content);
AppSource shipped_look(const Edition *edition, const char *inside);

/* `wanted` is the "image" of a service's work. The context of its build, or "" if it has no build. */
const char *app_build_context(const json_t *wanted);

/* That context inside of the edition. NULL: it is not built from there. */
const char *shipped_context(const Edition *edition, const json_t *wanted);

/*
 * Whether the edition and the options are all that the build takes from the project, and the image is all that it gives.
 * Such a build need not be repeated while both stay the same. `work` is that of all services.
 */
bool shipped_build_is_closed(const Edition *edition, const json_t *wanted, json_t *work);

/* A digest of both. The options may have secrets, so it belongs in a sealed file. -ENOMEM. */
int shipped_digest_build(const Edition *edition, const json_t *wanted, char ret[static APP_DIGEST_TEXT]);
