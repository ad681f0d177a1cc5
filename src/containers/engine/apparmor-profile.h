#pragma once
/* Keeps the containers' AppArmor profile in the kernel. */
#include "containers/engine/engine.h"

/* Loads the profile where the kernel has AppArmor, and sets engine->host.apparmor. Without it the engine goes on, and says so. */
void apparmor_profile_install(Engine *engine);

/* To be called before the runtime starts a process in the container. It loads the profile again if the process needs it, and
 * somebody has unloaded it, as aa-remove-unknown and aa-teardown do. That blocks for as long as apparmor_parser runs. */
int apparmor_profile_ensure(const Container *container, bool is_privileged, Error *error);
