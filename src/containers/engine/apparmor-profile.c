/* The profile has no file in /etc/apparmor.d, so AppArmor's own tools never load it, and some take it for a leftover. */
#include "containers/engine/apparmor-profile.h"

#include <errno.h>

#include "containers/runtime/apparmor.h"
#include "os/file.h"
#include "os/run-program.h"

enum { PROFILES_MAX = 16 << 20 };

static int load(Error *error) {
        static const char *const argv[] = {"apparmor_parser", "--replace", "--skip-cache", NULL};

        return run_program(argv, slice_from(apparmor_profile), error);
}

/* A list that cannot be read says nothing. The runtime then reports a missing profile. */
static bool is_unloaded(void) {
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        Slice rest, line, name;

        if (file_read("/sys/kernel/security/apparmor/profiles", PROFILES_MAX, &list, NULL) < 0)
                return false;
        rest = buffer_slice(&list);
        while (slice_split(&rest, '\n', &line))
                if (slice_split(&line, ' ', &name) && slice_equals(name, slice_from(APPARMOR_PROFILE_NAME)))
                        return false;
        return true;
}

void apparmor_profile_install(Engine *engine) {
        _cleanup_buffer_ Buffer enabled = BUFFER_INIT;
        Error error = ERROR_NONE;
        int r;

        if (file_read("/sys/module/apparmor/parameters/enabled", 16, &enabled, NULL) < 0 ||
            !str_starts_with(buffer_string(&enabled) ?: "", "Y"))
                return;
        r = load(&error);
        if (r >= 0) {
                engine->host.apparmor = APPARMOR_PROFILE_NAME;
        } else if (r == -ENOENT) {
                engine->settings->note("containers run without an AppArmor profile: install the package apparmor");
        } else {
                (void)error_prefix(&error, r,
                                   "containers run without an AppArmor profile: apparmor_parser could not load it");
                engine->settings->note(error.text);
        }
}

int apparmor_profile_ensure(const Container *container, bool is_privileged, Error *error) {
        const Engine *engine = container->engine;
        const char *profile = bundle_apparmor_profile(&engine->host, &container->spec, is_privileged);
        int r;

        if (!profile || !str_equals(profile, APPARMOR_PROFILE_NAME) || !is_unloaded())
                return 0;
        r = load(error);
        if (r < 0) /* not -ENOENT, which would blame the container's command */
                return error_prefix(error, -EIO,
                                    "the AppArmor profile " APPARMOR_PROFILE_NAME " was unloaded, and cannot be loaded "
                                    "again. Install the package apparmor, or go on without the profile after "
                                    "\"systemctl reload faering-containers\"");
        engine->settings->note("the AppArmor profile " APPARMOR_PROFILE_NAME " was unloaded, and is loaded again. "
                               "Containers that ran meanwhile are without it until you restart them");
        return 0;
}
