#pragma once
/* What "faering app allow" and "disallow" do beyond the usual for a key whose application is a pattern. */
#include "cli/app/change.h"

#define WISH_NOT_GIVEN UINT64_MAX

/* The options that only such a key takes. */
typedef struct PreviewWishes {
        StringList publish;
        uint64_t most;
        Usec lifetime; /* these two may be WISH_NOT_GIVEN */
} PreviewWishes;

/* For any key, once it has its other settings. A new one for previews gets the default limits. -EINVAL with `error`, -ENOMEM. */
int preview_rules_apply(const PreviewWishes *wishes, const DeployBounds *given, DeployKey *key, Error *error);

/* Once the key is stored: prints its rules, and settles where the certificates come from. 0, or the exit code. */
int preview_rules_announce(App *app, const DeployKey *key);

/* Once it is removed: names the previews that it leaves. Likewise. */
int preview_rules_name_rest(App *app, const DeployKey *key);
